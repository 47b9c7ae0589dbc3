// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.view;

import dev.stele.server.core.auth.Access;
import dev.stele.server.core.auth.CallerLimit;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Rights;
import dev.stele.server.core.auth.Rights.Verdict;
import dev.stele.server.core.kind.Leases;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import java.util.Optional;

/**
 * A permission that a call needed. Unlike the call, it is small enough to keep, so it can be
 * checked again after the permissions have changed. No replicated rule depends on it.
 */
public sealed interface Need {
  /** Whether a caller with {@code rights} has this permission in {@code view}. */
  boolean isMet(View view, Rights rights);

  /** Completes "CALLER may not". */
  String text();

  /** A need for a range of keys that is at least as strict as this one. */
  default Optional<OfRange> asRange() {
    return Optional.empty();
  }

  /** A key or prefix as rules name it. */
  private static String target(Bytes key) {
    Optional<Bytes> etcd =
        key.startsWith(EtcdKeys.ALL.from())
            ? EtcdKeys.tryDecode(Key.trusted(key))
            : Optional.empty();
    return etcd.map(decoded -> "etcd:" + decoded).orElseGet(key::toUtf8);
  }

  /** To read or write one key. */
  record OfKey(Access access, Key key) implements Need {
    @Override
    public boolean isMet(View view, Rights rights) {
      return rights.key(access, key) == Verdict.ALLOWED;
    }

    @Override
    public String text() {
      return access.verb() + target(key.bytes());
    }

    @Override
    public Optional<OfRange> asRange() {
      return Optional.of(new OfRange(access, KeyRange.single(key)));
    }
  }

  /** To get the policy at {@code key}, which the users of its kind may do without a rule. */
  record OfPolicy(Key key) implements Need {
    @Override
    public boolean isMet(View view, Rights rights) {
      return rights.usesKind(key.name()) || rights.key(Access.READ, key) == Verdict.ALLOWED;
    }

    @Override
    public String text() {
      return Access.READ.verb() + key;
    }
  }

  /** To read or write all keys that can be in a range. */
  record OfRange(Access access, KeyRange range) implements Need {
    @Override
    public boolean isMet(View view, Rights rights) {
      return rights.range(access, range) == Verdict.ALLOWED;
    }

    @Override
    public String text() {
      if (range.isSingle() || range.equals(KeyRange.prefix(range.from()))) {
        return access.verb() + (range.from().length() == 0 ? "/" : target(range.from()));
      }
      String end = range.to().map(to -> " to '" + target(to) + "'").orElse("");
      return access.verb() + "the keys from '" + target(range.from()) + "'" + end;
    }

    @Override
    public Optional<OfRange> asRange() {
      return Optional.of(this);
    }
  }

  /** To use an etcd lease that the caller with the name {@code caller} did not grant. */
  record OfEtcdLease(String caller, String lease) implements Need {
    @Override
    public boolean isMet(View view, Rights rights) {
      // Any caller may use a lease that has ended, which says nothing about the next one.
      Verdict verdict =
          view.fact(Leases.key(lease)).isEmpty()
              ? EtcdLeaseRights.ofAnyLease(view, rights)
              : EtcdLeaseRights.of(
                  view, new Principal(caller, Principal.Kind.CLIENT, ""), rights, lease);
      return verdict == Verdict.ALLOWED;
    }

    @Override
    public String text() {
      return "use lease " + lease + ", which it does not own";
    }

    @Override
    public Optional<OfRange> asRange() {
      return Optional.of(new OfRange(Access.WRITE, EtcdKeys.ALL));
    }
  }

  /** To write all that a tenant can own. */
  record OfTenant(String tenant) implements Need {
    @Override
    public boolean isMet(View view, Rights rights) {
      return rights.tenant(Access.WRITE, tenant) == Verdict.ALLOWED;
    }

    @Override
    public String text() {
      return "write tenant:" + tenant;
    }
  }

  /** To read the reports of a named watcher, or to report as it. */
  record OfWatcher(Access access, String name) implements Need {
    @Override
    public boolean isMet(View view, Rights rights) {
      return rights.watcher(access, name) == Verdict.ALLOWED;
    }

    @Override
    public String text() {
      return access.verb() + "watcher:" + name;
    }
  }

  /**
   * To exceed the limit of a grant.
   *
   * @param has the usage before the call; {@link Integer#MAX_VALUE} if it is unknown
   */
  record OfLimit(CallerLimit.Of of, int has) implements Need {
    @Override
    public boolean isMet(View view, Rights rights) {
      return rights.limit(of).map(limit -> has < limit.most()).orElse(true);
    }

    @Override
    public String text() {
      return "exceed its limit of " + of.word();
    }
  }

  /** The needs without a parameter. */
  enum Fixed implements Need {
    ANY_ROLE("call without a role"),
    ADMIN("call without the role admin"),
    READ_CLUSTER("read cluster"),
    WRITE_CLUSTER("write cluster"),
    READ_WATCHERS("read watcher:*"),
    JWT_ISSUER("present a JWT while no issuer is configured"),
    FOREIGN_LEASE("bind a key to the lease of another tenant");

    private final String text;

    Fixed(String text) {
      this.text = text;
    }

    @Override
    public boolean isMet(View view, Rights rights) {
      return switch (this) {
        case ANY_ROLE -> rights.anything() == Verdict.ALLOWED;
        case ADMIN -> rights.isAdmin();
        case READ_CLUSTER -> rights.cluster(Access.READ) == Verdict.ALLOWED;
        case WRITE_CLUSTER -> rights.cluster(Access.WRITE) == Verdict.ALLOWED;
        case READ_WATCHERS -> rights.allWatchers(Access.READ) == Verdict.ALLOWED;
        case JWT_ISSUER -> !view.permissions().ignoresJwts();
        case FOREIGN_LEASE -> false; // No role allows it.
      };
    }

    @Override
    public String text() {
      return text;
    }
  }
}
