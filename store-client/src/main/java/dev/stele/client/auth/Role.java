// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.auth;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.stele.client.FactKey;
import dev.stele.client.kind.FactKind;
import java.util.HexFormat;
import java.util.List;

/**
 * What the holders of a role may do. Reading and writing do not imply each other. The server
 * validates the rules, and needs at least one.
 *
 * <pre>{@code
 * facts.put(Role.key("deploy"), Role.empty().read("desired/").write("desired/prod/"));
 * }</pre>
 *
 * @param rules as they are stored, such as {@code read desired/}
 */
public record Role(List<String> rules) {
  private static final FactKind<Role> KIND =
      Lines.kind(role -> role.rules().stream(), Role::new, "read ", "write ");

  private static final String ETCD = "etcd:";

  public Role {
    rules = Lines.checked(rules);
  }

  /** The key of the role with this name. */
  public static FactKey<Role> key(String name) {
    return FactKey.of(KIND, "role/" + name);
  }

  /** A role without rules. */
  public static Role empty() {
    return new Role(List.of());
  }

  /**
   * Returns a copy that may also read {@code target}.
   *
   * @param target as for {@code stele auth role set}: a key, a prefix that ends with a slash,
   *     {@code /KEY} or {@code etcd:KEY} (without escapes), {@code tenant:NAME}, {@code
   *     watcher:NAME} or {@code cluster}
   */
  public Role read(String target) {
    return new Role(Lines.with(rules, "read " + stored(target)));
  }

  /** Returns a copy that may also write {@code target}; see {@link #read}. */
  public Role write(String target) {
    return new Role(Lines.with(rules, "write " + stored(target)));
  }

  /** Returns a copy that may also read and write {@code target}. */
  public Role readWrite(String target) {
    return read(target).write(target);
  }

  /** Returns a copy that may also read and write the keys and leases of a tenant. */
  public Role tenant(String name) {
    return readWrite("tenant:" + name);
  }

  /** An etcd key is stored under the name of its fact. */
  private static String stored(String target) {
    // A slash alone is every key of the store.
    if (target.startsWith("/") && target.length() > 1) {
      return stored(ETCD + target);
    }
    if (!target.startsWith(ETCD)) {
      return target;
    }
    String key = target.substring(ETCD.length());
    if (key.contains("*")) {
      // The server cannot find this mistake in the encoded name.
      throw new IllegalArgumentException(
          "'" + target + "' has a *, which is no wildcard: end a prefix with a slash");
    }
    StringBuilder name = new StringBuilder("stele-etcd/=");
    for (byte each : key.getBytes(UTF_8)) {
      int value = each & 0xff;
      if (value <= '!' || value >= '~') {
        name.append(value <= '!' ? '!' : '~').append(HexFormat.of().toHexDigits(each));
      } else {
        name.append((char) value).append(value == '/' ? "=" : "");
      }
    }
    return key.isEmpty() || key.endsWith("/")
        ? name.substring(0, name.length() - 1)
        : name.toString();
  }
}
