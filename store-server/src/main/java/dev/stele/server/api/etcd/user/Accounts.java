// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.user;

import com.google.protobuf.ByteString;
import dev.stele.proto.etcd.Permission;
import dev.stele.server.api.etcd.EtcdError;
import dev.stele.server.api.etcd.EtcdErrors;
import dev.stele.server.api.etcd.KeyValues;
import dev.stele.server.core.auth.Access;
import dev.stele.server.core.auth.EtcdRange;
import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Rights;
import dev.stele.server.core.command.Txn;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.view.View;
import dev.stele.server.request.RefusedException;
import dev.stele.tls.EtcdTls;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * etcd's users and roles in one version of the {@code stele-auth} facts, and one call's changes to
 * them. Not thread-safe.
 *
 * <p>The user NAME is {@code token/NAME}, and its roles are in {@code grant/etcd/NAME}. The role R
 * is {@code role/etcd/R}, so that it cannot replace a built-in one, but {@code root} is granted as
 * {@code admin}.
 */
final class Accounts {
  static final String ROOT = "root";
  private static final String MODE = "mode";
  private static final String USERS = "token/";
  private static final String GRANTS = "grant/etcd/";
  private static final String ROLES = "role/etcd/";
  private static final String GRANTED = "role etcd/";
  private static final String GRANTED_ROOT = "role " + Permissions.ADMIN;
  private static final String LEASES = "write " + KindNames.LEASE + "/" + EtcdKeys.LEASE_PREFIX;

  /** Deleting a role changes all its grants in one transaction. */
  private static final int MAX_HOLDERS = 120;

  /** A {@code *} in a grant would match other callers. */
  private static final Pattern NAME = Pattern.compile("[^\\p{C}\\p{Z}*,/]{1,128}");

  private final SortedMap<String, Fact> facts = new TreeMap<>();

  /** The new lines of each changed fact; empty for a deletion. */
  private final Map<String, Optional<List<String>>> changes = new LinkedHashMap<>();

  private final Principal caller;
  private final boolean isEnabled;
  private final boolean isAdmin;
  private final boolean isAdmitted;

  /**
   * @param opensToAll whether any caller may manage users in mode {@code open}, as in etcd
   */
  Accounts(View view, Principal caller, boolean opensToAll) {
    view.scan(
        Permissions.KEYS,
        row -> {
          if (row instanceof Fact fact) {
            facts.put(fact.key().name(), fact);
          }
          return true;
        });
    this.caller = caller;
    isEnabled = !view.permissions().isOpen();
    isAdmin = view.rights(caller).key(Access.WRITE, Permissions.MODE) == Rights.Verdict.ALLOWED;
    isAdmitted = isAdmin || (opensToAll && !isEnabled);
  }

  /** The grant and the token of the user root, by the names of their facts. */
  static Map<String, String> root(String sha256) {
    return Map.of(
        GRANTS + ROOT,
        String.join("\n", grant(ROOT, List.of(ROOT))),
        USERS + ROOT,
        "sha256 " + sha256);
  }

  static boolean isName(String name) {
    return NAME.matcher(name).matches();
  }

  static void requireName(String name, EtcdError ifEmpty) {
    if (!isName(name)) {
      throw name.isEmpty()
          ? ifEmpty.exception()
          : EtcdErrors.invalid(
              "a name has at most 128 characters, and no space, comma, slash or *");
    }
  }

  /** Every method but the two that let a user read its own roles begins with this. */
  Accounts asAdmin() {
    if (!isAdmitted) {
      throw new RefusedException(Reason.FORBIDDEN, "", caller.name() + " lacks the role admin");
    }
    return this;
  }

  void enable() {
    require(facts.containsKey(USERS + ROOT), EtcdError.ROOT_USER_MISSING);
    require(rolesOf(ROOT).contains(ROOT), EtcdError.ROOT_ROLE_MISSING);
    put(MODE, List.of("enforce"));
  }

  void disable() {
    if (isEnabled) {
      put(MODE, List.of("open"));
    }
  }

  List<String> users() {
    return below(USERS);
  }

  void addUser(String user, String sha256) {
    requireName(user, EtcdError.USER_EMPTY);
    require(!facts.containsKey(USERS + user), EtcdError.USER_EXISTS);
    put(USERS + user, List.of("sha256 " + sha256));
    // `stele auth token delete` leaves the grant, which the new user must not inherit.
    setRoles(user, List.of());
  }

  void setPassword(String user, String sha256) {
    requireUser(user);
    put(USERS + user, List.of("sha256 " + sha256));
  }

  /**
   * Gives a user from below {@code FeatureLevels.LOGIN_TOKENS} the hash of its login key.
   *
   * @param untilMillis until then, clients can use the token of an earlier login
   * @return whether the user has that hash now
   */
  boolean adoptKey(String user, String tokenSha256, String keySha256, long untilMillis) {
    String token = "sha256 " + tokenSha256;
    String key = "sha256 " + keySha256;
    if (!lines(USERS + user).equals(List.of(token))) {
      // Another login was faster, or an operator has rotated the token.
      return lines(USERS + user).contains(key);
    }
    put(USERS + user, List.of(token + " until " + untilMillis, key));
    return true;
  }

  void deleteUser(String user) {
    require(!isEnabled || !user.equals(ROOT), EtcdError.INVALID_AUTH_MANAGEMENT);
    requireUser(user);
    delete(USERS + user);
    setRoles(user, List.of());
  }

  List<String> user(String user) {
    if (!user.equals(ownUser())) {
      asAdmin();
    }
    requireUser(user);
    return rolesOf(user);
  }

  void grantRole(String user, String role) {
    requireUser(user);
    requireName(user, EtcdError.USER_EMPTY);
    if (!role.equals(ROOT)) {
      requireRole(role);
    }
    setRoles(user, Stream.concat(rolesOf(user).stream(), Stream.of(role)).distinct().toList());
  }

  void revokeRole(String user, String role) {
    require(
        !isEnabled || !user.equals(ROOT) || !role.equals(ROOT), EtcdError.INVALID_AUTH_MANAGEMENT);
    requireUser(user);
    require(rolesOf(user).contains(role), EtcdError.ROLE_NOT_GRANTED);
    removeRole(user, role);
  }

  List<String> roles() {
    return below(ROLES);
  }

  void addRole(String role) {
    requireName(role, EtcdError.ROLE_EMPTY);
    require(!facts.containsKey(ROLES + role), EtcdError.ROLE_EXISTS);
    put(ROLES + role, List.of());
  }

  void deleteRole(String role) {
    require(!isEnabled || !role.equals(ROOT), EtcdError.INVALID_AUTH_MANAGEMENT);
    requireRole(role);
    List<String> holders = below(GRANTS).stream().filter(it -> rolesOf(it).contains(role)).toList();
    if (holders.size() > MAX_HOLDERS) {
      throw EtcdErrors.invalid(
          "more than " + MAX_HOLDERS + " users have this role: revoke it from some first");
    }
    holders.forEach(user -> removeRole(user, role));
    delete(ROLES + role);
  }

  List<Permission> role(String role) {
    if (!rolesOf(ownUser()).contains(role)) {
      asAdmin();
    }
    requireRole(role);
    List<String> rules = lines(ROLES + role);
    return rules.stream()
        .flatMap(rule -> EtcdRange.parse(rule.substring(rule.indexOf(' ') + 1)).stream())
        .distinct()
        .sorted(Comparator.comparing(EtcdRange::key))
        .map(range -> permission(range, rules))
        .toList();
  }

  private static Permission permission(EtcdRange range, List<String> rules) {
    Permission.Type writing =
        rules.contains(rule(Access.READ, range))
            ? Permission.Type.READWRITE
            : Permission.Type.WRITE;
    return Permission.newBuilder()
        .setPermType(rules.contains(rule(Access.WRITE, range)) ? writing : Permission.Type.READ)
        .setKey(KeyValues.wire(range.key()))
        .setRangeEnd(KeyValues.wire(range.end()))
        .build();
  }

  /** Replaces the role's permission for the same range. */
  void grantPermission(String role, Permission permission) {
    requireRole(role);
    EtcdRange range = range(permission.getKey(), permission.getRangeEnd());
    Permission.Type type = permission.getPermType();
    require(
        range.isValid() && type != Permission.Type.UNRECOGNIZED, EtcdError.INVALID_AUTH_MANAGEMENT);
    List<String> rules = without(role, range);
    if (type != Permission.Type.WRITE) {
      rules.add(rule(Access.READ, range));
    }
    if (type != Permission.Type.READ) {
      rules.add(rule(Access.WRITE, range));
    }
    setRules(role, rules);
  }

  void revokePermission(String role, ByteString key, ByteString end) {
    requireRole(role);
    List<String> rules = without(role, range(key, end));
    require(rules.size() < lines(ROLES + role).size(), EtcdError.PERMISSION_NOT_GRANTED);
    setRules(role, rules);
  }

  private static EtcdRange range(ByteString key, ByteString end) {
    return new EtcdRange(KeyValues.bytes(key), KeyValues.bytes(end));
  }

  private static String rule(Access access, EtcdRange range) {
    return access.verb() + range.target();
  }

  private List<String> without(String role, EtcdRange range) {
    List<String> rules = new ArrayList<>(lines(ROLES + role));
    rules.removeAll(List.of(rule(Access.READ, range), rule(Access.WRITE, range)));
    return rules;
  }

  /** A role that writes keys may also use leases. */
  private void setRules(String role, List<String> rules) {
    rules.remove(LEASES);
    if (rules.stream().anyMatch(rule -> rule.startsWith(Access.WRITE.verb()))) {
      rules.add(LEASES);
    }
    put(ROLES + role, rules);
  }

  private String ownUser() {
    return caller.name().matches("(token|cn):.*") ? caller.name().split(":", 2)[1] : "";
  }

  private List<String> rolesOf(String user) {
    return lines(GRANTS + user).stream()
        .map(line -> line.equals(GRANTED_ROOT) ? GRANTED + ROOT : line)
        .filter(line -> line.startsWith(GRANTED))
        .map(line -> line.substring(GRANTED.length()))
        .sorted()
        .toList();
  }

  private void removeRole(String user, String role) {
    setRoles(user, rolesOf(user).stream().filter(other -> !other.equals(role)).toList());
  }

  private void setRoles(String user, List<String> roles) {
    if (roles.isEmpty()) {
      delete(GRANTS + user);
    } else {
      put(GRANTS + user, grant(user, roles));
    }
  }

  private static List<String> grant(String user, List<String> roles) {
    List<String> lines =
        new ArrayList<>(List.of("name " + Principal.TOKEN + user, "name " + EtcdTls.SCHEME + user));
    roles.forEach(role -> lines.add(role.equals(ROOT) ? GRANTED_ROOT : GRANTED + role));
    return lines;
  }

  private void requireUser(String user) {
    require(facts.containsKey(USERS + user), EtcdError.USER_NOT_FOUND);
  }

  private void requireRole(String role) {
    require(facts.containsKey(ROLES + role), EtcdError.ROLE_NOT_FOUND);
  }

  private static void require(boolean condition, EtcdError otherwise) {
    if (!condition) {
      throw otherwise.exception();
    }
  }

  private List<String> below(String path) {
    return facts.keySet().stream()
        .filter(name -> name.startsWith(path))
        .map(name -> name.substring(path.length()))
        .toList();
  }

  private List<String> lines(String name) {
    Fact fact = facts.get(name);
    return fact == null ? List.of() : fact.body().toUtf8().lines().toList();
  }

  private void put(String name, List<String> lines) {
    changes.put(name, Optional.of(lines));
  }

  private void delete(String name) {
    if (facts.containsKey(name)) {
      changes.put(name, Optional.empty());
    }
  }

  /**
   * Whether the log would refuse the changes from the caller itself: it is no admin yet, or they
   * replace the token that it has used.
   */
  boolean needsNode() {
    return !isAdmin || changes.containsKey(USERS + ownUser());
  }

  /** The changes, on the condition that neither their facts nor the mode has changed. */
  Optional<Txn> transaction() {
    List<Txn.Compare> compares = new ArrayList<>(List.of(unchanged(MODE)));
    List<Txn.Operation> writes = new ArrayList<>();
    changes.forEach((name, lines) -> {
      compares.add(unchanged(name));
      writes.add(
          lines.isEmpty()
              ? new Txn.Operation.DeleteFacts(KeyRange.single(key(name)))
              : new Txn.Operation.PutFact(
                  key(name), Bytes.utf8(String.join("\n", lines.get())), Optional.empty()));
    });
    return writes.isEmpty()
        ? Optional.empty()
        : Optional.of(new Txn(compares, writes, List.of(), List.of()));
  }

  private Txn.Compare unchanged(String name) {
    Fact fact = facts.get(name);
    return new Txn.Compare(
        key(name),
        Txn.Compare.Relation.EQUAL,
        new Txn.Compare.ModRevision(fact == null ? 0 : fact.modRevision()));
  }

  private static Key key(String name) {
    return Key.of(KindNames.AUTH + "/" + name);
  }
}
