// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.auth;

import dev.stele.server.core.auth.AuthRecord.Denial;
import dev.stele.server.core.auth.AuthRecord.Grant;
import dev.stele.server.core.auth.AuthRecord.Issuer;
import dev.stele.server.core.auth.AuthRecord.Mode;
import dev.stele.server.core.auth.AuthRecord.Role;
import dev.stele.server.core.auth.AuthRecord.Token;
import dev.stele.server.core.auth.Principal.Kind;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.MalformedException;
import dev.stele.server.core.model.PersistentMap;
import dev.stele.server.core.model.Row;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The combined content of all facts of kind {@code stele-auth}. Immutable: each changed fact
 * creates a new instance, which costs little more than a lookup. Decisions do not depend on the
 * order of the changes.
 */
public final class Permissions {
  /** A store without such facts: everything is allowed, except for these facts themselves. */
  public static final Permissions NONE =
      new Permissions(
          PersistentMap.empty(),
          RecordIndex.by(Grant::terms),
          RecordIndex.by(token -> token.hashes().stream().map(Token.Hash::sha256).toList()),
          RecordIndex.by(issuer -> List.of(issuer.iss())),
          RecordIndex.by(denial -> List.of(denial.subject())),
          Tenants.NONE,
          Mode.OPEN);

  /** The keys of these facts. Only callers with the role {@link #ADMIN} write them. */
  public static final KeyRange KEYS = KeyRange.prefix(Bytes.utf8(KindNames.AUTH + "/"));

  /** The fact that says what happens to a call that no rule allows. */
  public static final Key MODE = Key.of(KindNames.AUTH + "/mode");

  /** The name prefix of the facts that define JWT issuers. */
  public static final String ISSUER = "issuer/";

  /** The prefix of the lines in such a fact that hold a key. */
  public static final String ISSUER_KEY = Issuer.KEY;

  /** The role that may do everything. It cannot be redefined. */
  public static final String ADMIN = "admin";

  /** The role that may take full backups. A fact that defines a role of this name replaces it. */
  public static final String BACKUP = "backup";

  /** The role that a relay needs. A fact that defines a role of this name replaces it. */
  public static final String RELAY = "relay";

  /** The prefix of a denial of one certificate or token, followed by its SHA-256. */
  public static final String CERTIFICATE = "sha256:";

  /** The prefix of a denial of all certificates for a public key, followed by the key's SHA-256. */
  public static final String PUBLIC_KEY = "key-sha256:";

  private final PersistentMap<CompiledRole> roles;
  private final RecordIndex<Grant> grants;
  private final RecordIndex<Token> tokens;
  private final RecordIndex<Issuer> issuers;
  private final RecordIndex<Denial> denials;
  private final Tenants tenants;
  private final Mode mode;

  /** The rights of a caller without a grant, as on every call to an open store. */
  private final Rights ungranted;

  private Permissions(
      PersistentMap<CompiledRole> roles,
      RecordIndex<Grant> grants,
      RecordIndex<Token> tokens,
      RecordIndex<Issuer> issuers,
      RecordIndex<Denial> denials,
      Tenants tenants,
      Mode mode) {
    this.roles = roles;
    this.grants = grants;
    this.tokens = tokens;
    this.issuers = issuers;
    this.denials = denials;
    this.tenants = tenants;
    this.mode = mode;
    ungranted = Rights.of(mode, false, false, List.of(), Collections.emptyMap(), tenants);
  }

  public Tenants tenants() {
    return tenants;
  }

  /** Whether {@code range} is inside {@link #KEYS}. Every other range leaves these keys out. */
  public static boolean isInside(KeyRange range) {
    return range.from().compareTo(KEYS.from()) >= 0
        && range.to().isPresent()
        && range.to().get().compareTo(KEYS.to().orElseThrow()) <= 0;
  }

  /** The permissions after {@code row}, which belongs to a key of kind {@code stele-auth}. */
  public Permissions after(Row row) {
    Optional<Place> place = Place.of(row.key());
    if (!(row instanceof Fact fact)) {
      // Before the kind had this meaning, users may have deleted anything of this name.
      return place.map(this::without).orElse(this);
    }
    try {
      Place its =
          place.orElseThrow(
              () -> new IllegalStateException(row.key() + " should have been refused"));
      return with(its.name(), its.type().parse(fact.body(), Limits.FEATURE_LEVEL_MAX));
    } catch (MalformedException e) {
      throw new IllegalStateException(row.key() + " should have been refused", e);
    }
  }

  private Permissions with(String name, AuthRecord record) {
    return switch (record) {
      case Role role ->
          new Permissions(
              roles.with(name, CompiledRole.of(role)),
              grants,
              tokens,
              issuers,
              denials,
              tenants,
              mode);
      case Grant grant ->
          new Permissions(roles, grants.with(name, grant), tokens, issuers, denials, tenants, mode);
      case Token token ->
          new Permissions(roles, grants, tokens.with(name, token), issuers, denials, tenants, mode);
      case Issuer issuer ->
          new Permissions(
              roles, grants, tokens, issuers.with(name, issuer), denials, tenants, mode);
      case Tenant tenant ->
          new Permissions(
              roles, grants, tokens, issuers, denials, tenants.with(name, tenant), mode);
      case Denial denial ->
          new Permissions(
              roles, grants, tokens, issuers, denials.with(name, denial), tenants, mode);
      case Mode newMode ->
          new Permissions(roles, grants, tokens, issuers, denials, tenants, newMode);
    };
  }

  private Permissions without(Place place) {
    String name = place.name();
    return switch (place.type()) {
      case ROLE ->
          new Permissions(roles.without(name), grants, tokens, issuers, denials, tenants, mode);
      case GRANT ->
          new Permissions(roles, grants.without(name), tokens, issuers, denials, tenants, mode);
      case TOKEN ->
          new Permissions(roles, grants, tokens.without(name), issuers, denials, tenants, mode);
      case ISSUER ->
          new Permissions(roles, grants, tokens, issuers.without(name), denials, tenants, mode);
      case DENIAL ->
          new Permissions(roles, grants, tokens, issuers, denials.without(name), tenants, mode);
      case TENANT ->
          new Permissions(roles, grants, tokens, issuers, denials, tenants.without(name), mode);
      case MODE -> new Permissions(roles, grants, tokens, issuers, denials, tenants, Mode.OPEN);
    };
  }

  /**
   * Why {@code body} can't be put at {@code key}, which is of kind {@code stele-auth}. Empty if it
   * can.
   */
  public Optional<Violation> violation(Key key, Bytes body) {
    return violation(key, body, Limits.FEATURE_LEVEL_MAX);
  }

  /** The same by the rules of {@code featureLevel}. */
  public Optional<Violation> violation(Key key, Bytes body, int featureLevel) {
    boolean hasTenants = featureLevel >= FeatureLevels.TENANTS;
    Optional<Place> place =
        Place.of(key).filter(it -> hasTenants || it.type() != Place.Type.TENANT);
    if (place.isEmpty()) {
      return violation(
          "key",
          "is none of role/NAME, grant/NAME, token/NAME, issuer/NAME, deny/NAME"
              + (hasTenants ? ", tenant/NAME" : "")
              + " and mode of its kind");
    }
    try {
      return placeViolation(place.get(), place.get().type().parse(body, featureLevel));
    } catch (MalformedException e) {
      return violation("body", e.getMessage());
    }
  }

  private Optional<Violation> placeViolation(Place place, AuthRecord record) {
    String name = place.name();
    return switch (record) {
      case Role _ ->
          name.equals(ADMIN)
              ? violation("key", "names the role " + ADMIN + ", which is fixed")
              : fullViolation(roles.size(), roles.get(name), Limits.ROLES_MAX, "roles");
      case Grant _ -> fullViolation(grants.size(), grants.get(name), Limits.GRANTS_MAX, "grants");
      case Token token ->
          fullViolation(tokens.size(), tokens.get(name), Limits.TOKENS_MAX, "tokens")
              .or(() -> sharedViolation(name, token));
      case Issuer issuer ->
          fullViolation(issuers.size(), issuers.get(name), Limits.ISSUERS_MAX, "issuers")
              .or(() -> issuerViolation(name, issuer));
      case Tenant tenant -> {
        PersistentMap<Tenant> all = tenants.byName();
        yield Tenant.nameViolation(name)
            .flatMap(why -> violation("key", why))
            .or(() -> fullViolation(all.size(), all.get(name), Limits.TENANTS_MAX, "tenants"))
            .or(() -> tenants.overlap(name, tenant).flatMap(why -> violation("body", why)));
      }
      case Denial _ ->
          fullViolation(denials.size(), denials.get(name), Limits.DENIALS_MAX, "denials");
      case Mode _ -> Optional.empty();
    };
  }

  private static Optional<Violation> fullViolation(
      int size, Optional<?> before, int most, String what) {
    return before.isPresent() || size < most
        ? Optional.empty()
        : violation("key", "would be one more than " + most + " " + what + ", the most");
  }

  /** One token must not stand for two callers. */
  private Optional<Violation> sharedViolation(String name, Token token) {
    for (Token.Hash hash : token.hashes()) {
      if (tokens.containing(hash.sha256()).stream().anyMatch(other -> !other.equals(name))) {
        return violation("body", "has the hash of another token");
      }
    }
    return Optional.empty();
  }

  /** Each caller must have one name. */
  private Optional<Violation> issuerViolation(String name, Issuer issuer) {
    if (name.contains("/")) {
      return violation("key", "has a slash in the issuer's name, which callers' names begin with");
    }
    return issuers.containing(issuer.iss()).stream().allMatch(name::equals)
        ? Optional.empty()
        : violation("body", "has the 'iss' of another issuer");
  }

  private static Optional<Violation> violation(String field, String message) {
    return Optional.of(new Violation(field, message));
  }

  /**
   * What {@code caller} may do at the highest feature level. Call it once for all of a caller's
   * checks at one moment.
   */
  public Rights of(Principal caller) {
    if (caller.kind() == Kind.STORE) {
      return Rights.ofAdmin(mode, tenants);
    }
    Optional<String> denial = denial(caller);
    if (denial.isPresent()) {
      return Rights.ofExcluded(mode, denial.get());
    }
    if (!hasValidCredential(caller)) {
      return Rights.ofExcluded(mode, "the token of " + caller.name() + " is no longer valid");
    }
    if (caller.kind() == Kind.NODE) {
      return Rights.ofAdmin(mode, tenants);
    }
    return granted(caller.name(), caller.groups());
  }

  /** What the grants give to {@code name} without any group, whether or not it can authenticate. */
  public Rights ofName(String name) {
    return granted(name, List.of());
  }

  /** The same for a caller in {@code groups}. */
  public Rights ofName(String name, List<String> groups) {
    return granted(name, groups);
  }

  private Rights granted(String caller, List<String> groups) {
    if (grants.size() == 0) {
      return ungranted;
    }
    boolean admin = false;
    boolean backup = false;
    List<CompiledRole> held = new ArrayList<>();
    Map<CallerLimit.Of, CallerLimit> limits = new EnumMap<>(CallerLimit.Of.class);
    List<String> found = new ArrayList<>(grantsFor(caller));
    groups.forEach(group -> found.addAll(grantsFor(group)));
    for (String name : found) {
      Grant grant = grants.get(name).orElseThrow();
      grant
          .limits()
          .forEach((of, most) ->
              limits.merge(of, new CallerLimit(of, most, name), CallerLimit::orGreater));
      for (String role : grant.roles()) {
        admin |= role.equals(ADMIN);
        backup |= role.equals(BACKUP) && roles.get(role).isEmpty();
        roles.get(role).filter(reach -> !held.contains(reach)).ifPresent(held::add);
        if (role.equals(RELAY) && roles.get(role).isEmpty()) {
          held.add(CompiledRole.RELAY);
        }
      }
    }
    return Rights.of(mode, admin, backup, held, limits, tenants);
  }

  /**
   * What each name in a grant could do with {@code earlier}, and cannot do now. No replicated rule
   * depends on this.
   */
  public SortedMap<String, List<String>> lostSince(Permissions earlier) {
    SortedMap<String, List<String>> lost = new TreeMap<>();
    Stream.concat(earlier.grants.all().stream(), grants.all().stream())
        .flatMap(grant -> grant.names().stream())
        .distinct()
        .forEach(name -> {
          // A wildcard matches itself, except for the bare one.
          String caller = name.equals(Grant.ANY_END) ? "?" : name;
          List<String> rights = ofName(caller).lostSince(earlier.ofName(caller));
          if (!rights.isEmpty()) {
            lost.put(name, rights);
          }
        });
    return lost;
  }

  /** Whether a name in a grant can match a caller that is not shut out. */
  public boolean mayCall(String name) {
    return name.endsWith(Grant.ANY_END) || !isShutOut(name, List.of());
  }

  /** Whether the caller is refused with any credential, and in every mode. */
  public boolean isShutOut(String name, List<String> groups) {
    return (name.startsWith(Principal.TOKEN) && !hasToken(name.substring(Principal.TOKEN.length())))
        || isDenied(new Principal(name, Kind.CLIENT, "", groups, Long.MAX_VALUE));
  }

  /** Whether the enforced rules would prevent {@code caller} from reverting them. */
  public boolean locksOut(Principal caller) {
    return mode == Mode.ENFORCE && !of(caller).isAdmin();
  }

  /** Whether {@code caller} is denied all access, regardless of other permissions. */
  public boolean isDenied(Principal caller) {
    return denial(caller).isPresent();
  }

  /** The denial that applies to {@code caller}, as a sentence. Empty if there is none. */
  public Optional<String> denial(Principal caller) {
    if (denials.size() == 0) {
      return Optional.empty();
    }
    String name = caller.name();
    if (isDenied(caller, name)) {
      return Optional.of(name + " is denied");
    }
    if (isDenied(caller, CERTIFICATE + caller.credential())) {
      boolean isToken = name.startsWith(Principal.TOKEN) || name.startsWith(Principal.JWT);
      return Optional.of((isToken ? "the token of " : "the certificate of ") + name + " is denied");
    }
    if (!caller.publicKey().isEmpty() && isDenied(caller, PUBLIC_KEY + caller.publicKey())) {
      return Optional.of("the key of the certificate of " + name + " is denied");
    }
    return caller.groups().stream()
        .filter(group -> isDenied(caller, group))
        .findFirst()
        .map(group -> "the group " + group + " of " + name + " is denied");
  }

  private boolean isDenied(Principal caller, String subject) {
    return denials.containing(subject).stream()
        .map(name -> denials.get(name).orElseThrow().issuedBeforeMillis())
        .anyMatch(before -> before == Long.MAX_VALUE || caller.issuedAtMillis() < before);
  }

  /**
   * Whether {@code caller} presents a token that still exists, a JWT of an issuer that still
   * exists, or has a name that needs neither.
   */
  private boolean hasValidCredential(Principal caller) {
    if (caller.name().startsWith(Principal.JWT)) {
      int slash = caller.name().indexOf('/');
      return slash > 0
          && caller.issuedAtMillis() > 0
          && issuers.get(caller.name().substring(Principal.JWT.length(), slash)).isPresent();
    }
    if (!caller.name().startsWith(Principal.TOKEN)) {
      return true;
    }
    String name = caller.name().substring(Principal.TOKEN.length());
    return tokens.get(name).filter(token -> token.has(caller.credential())).isPresent();
  }

  /** The holder of the token with this SHA-256, in hexadecimal. Empty if there is none. */
  public Optional<TokenHolder> holder(String sha256) {
    return tokens.containing(sha256).stream()
        .findFirst()
        .map(name -> new TokenHolder(Principal.TOKEN + name, expiry(name, sha256)));
  }

  /** Whether the token or etcd user {@code name} exists. */
  public boolean hasToken(String name) {
    return tokens.get(name).isPresent();
  }

  /** Whether the mode is {@code open}, in which no rule is checked. */
  public boolean isOpen() {
    return mode == Mode.OPEN;
  }

  /** Whether the mode is {@code enforce}. */
  public boolean isEnforced() {
    return mode == Mode.ENFORCE;
  }

  /** Whether JWTs are ignored and anonymous callers are served. */
  public boolean ignoresJwts() {
    return issuers.size() == 0 && mode != Mode.ENFORCE;
  }

  /** The issuer whose JWTs carry this {@code iss}. Empty if there is none. */
  public Optional<JwtIssuer> issuer(String iss) {
    return issuers.containing(iss).stream()
        .findFirst()
        .map(name -> {
          Issuer issuer = issuers.get(name).orElseThrow();
          return new JwtIssuer(name, issuer.audience(), issuer.groupsClaim(), issuer.keys());
        });
  }

  private long expiry(String name, String sha256) {
    return tokens.get(name).orElseThrow().hashes().stream()
        .filter(hash -> hash.sha256().equals(sha256))
        .mapToLong(hash -> hash.expiresAtMillis() == 0 ? Long.MAX_VALUE : hash.expiresAtMillis())
        .max()
        .orElseThrow();
  }

  /** The grants that contain {@code name}, or a prefix of it with a trailing {@code *}. */
  private List<String> grantsFor(String name) {
    if (name.startsWith(Grant.ANY_END)) {
      // Otherwise the name would be mistaken for a term of a grant.
      return List.of();
    }
    List<String> found = grants.containing(name);
    if (name.equals(Principal.ANONYMOUS.name())) {
      return found;
    }
    // The longest matching prefix of a text is either the greatest term before the text, or shares
    // more of the text with that term than any other prefix does. So each step shortens the text.
    String at = Grant.ANY_END + name;
    while (!at.isEmpty()) {
      String term = grants.floorTerm(at);
      if (term == null) {
        return found;
      }
      int shared = sharedLength(at, term);
      if (shared == term.length()) {
        found = new ArrayList<>(found);
        found.addAll(grants.containing(term));
        shared--;
      }
      at = at.substring(0, shared);
    }
    return found;
  }

  private static int sharedLength(String left, String right) {
    int most = Math.min(left.length(), right.length());
    int shared = 0;
    while (shared < most && left.charAt(shared) == right.charAt(shared)) {
      shared++;
    }
    return shared;
  }

  /**
   * The location of a fact of kind {@code stele-auth}.
   *
   * @param name of the record, which is part of the key
   */
  private record Place(Place.Type type, String name) {
    static Optional<Place> of(Key key) {
      String name = key.name();
      for (Type type : Type.values()) {
        boolean whole = type == Type.MODE;
        if (whole ? name.equals(type.path) : name.startsWith(type.path)) {
          return Optional.of(new Place(type, name.substring(type.path.length())));
        }
      }
      return Optional.empty();
    }

    private enum Type {
      ROLE("role/"),
      GRANT("grant/"),
      TOKEN("token/"),
      ISSUER(Permissions.ISSUER),
      DENIAL("deny/"),
      TENANT(Tenant.PATH),
      MODE("mode");

      private final String path;

      Type(String path) {
        this.path = path;
      }

      AuthRecord parse(Bytes body, int featureLevel) throws MalformedException {
        return switch (this) {
          case ROLE -> Role.parse(body, featureLevel);
          case TENANT -> Tenant.parse(body);
          case GRANT -> Grant.parse(body);
          case TOKEN -> Token.parse(body);
          case ISSUER -> Issuer.parse(body);
          case DENIAL -> Denial.parse(body);
          case MODE -> Mode.parse(body);
        };
      }
    }
  }

  /**
   * The holder of a token.
   *
   * @param name of the caller
   * @param expiresAtMillis since 1970; {@link Long#MAX_VALUE} for never
   */
  public record TokenHolder(String name, long expiresAtMillis) {}

  /**
   * An issuer whose JWTs authenticate callers.
   *
   * @param name of its fact
   * @param audience required in its JWTs
   * @param groupsClaim the JWT claim with a caller's groups; empty if there is none
   * @param keys its public keys, each a JWK
   */
  public record JwtIssuer(String name, String audience, String groupsClaim, List<String> keys) {}

  /**
   * Why a fact can't be put.
   *
   * @param field {@code key} or {@code body}
   * @param message text that follows the field's name
   */
  public record Violation(String field, String message) {}
}
