// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.auth.Token.Stored;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Printable;
import dev.stele.client.StoreClient;
import dev.stele.server.core.auth.Access;
import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Rights;
import dev.stele.server.core.auth.Rights.Verdict;
import dev.stele.server.core.auth.Tenant;
import dev.stele.server.core.auth.Typos;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Position;
import dev.stele.tls.CertificateName;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stele auth can}. Uses the same authorization code as the store. */
@Command(
    name = "can",
    header = "Check whether a caller has a permission, and through which role.",
    description =
        "Exits with code 0 for yes and 1 for no. The result is what mode enforce would"
            + " decide.",
    footer = {
      "  stele auth can alice 'write desired/prod/web'",
      "  stele auth can token:ci 'read desired/'",
      "  stele auth can jwt:k8s/bob --group ops 'write desired/'"
    })
public final class CanCommand extends AuthSubcommand {
  private static final String WATCHER = "watcher:";

  @Parameters(
      index = "0",
      paramLabel = Subject.LABEL,
      description = "The caller, such as alice, token:ci, jwt:k8s/bob or bob.crt.")
  private String name = "";

  @Parameters(
      index = "1",
      paramLabel = "RULE",
      description = "'read TARGET' or 'write TARGET', as in 'stele auth role set'.")
  private String rule = "";

  @Option(
      names = "--group",
      paramLabel = "GROUP",
      description = "A group in the caller's JWT. May be repeated.")
  private List<String> groups = List.of();

  @Override
  int work(StoreClient client) throws Exception {
    Optional<Subject> certificate = Subject.ofFile(terminal(), name);
    AuthFacts facts = read(client);
    CallerNames names = new CallerNames(facts, await(client.cluster().whoAmI()).cluster());
    Subject subject = certificate.orElseGet(() -> Subject.named(names.whole(name)));
    Answer answer = answer(facts, principal(facts, subject));
    if (answer.allowed() && !subject.isCertificate()) {
      new Denials(facts)
          .all().stream()
              .filter(denial -> denial.owner().equals(subject.name()))
              .findFirst()
              .ifPresent(
                  denial ->
                      warn("this does not apply to " + denial.subject() + ", which is denied"));
    }
    if (isJson()) {
      print(
          Json.object()
              .put("name", subject.name())
              .put("allowed", answer.allowed())
              .put("reason", answer.why()));
    } else {
      print(Printable.of((answer.allowed() ? "yes, " : "no, ") + answer.why()));
    }
    return answer.allowed() ? ExitCode.OK : ExitCode.REFUSED;
  }

  private record Answer(boolean allowed, String why) {}

  private Answer answer(AuthFacts facts, Principal caller) {
    Permissions none = Permissions.NONE.after(fact(AuthFacts.MODE, List.of("enforce")));
    for (String path :
        List.of(
            AuthFacts.ROLE, AuthFacts.TOKEN, Permissions.ISSUER, AuthFacts.DENIAL, Tenant.PATH)) {
      for (Map.Entry<String, List<String>> fact : facts.below(path).entrySet()) {
        none = none.after(fact(path + fact.getKey(), fact.getValue()));
      }
    }
    if (verdict(none.of(caller)) == Verdict.ALLOWED) {
      return new Answer(true, "as a node");
    }
    Optional<String> unknown = unknown(facts, caller.name());
    if (unknown.isPresent()) {
      return new Answer(false, unknown.get());
    }
    for (Map.Entry<String, SortedSet<String>> granted : new Grants(facts).byName().entrySet()) {
      for (String role : granted.getValue()) {
        List<String> grant = List.of("name " + granted.getKey(), "role " + role);
        Permissions one = none.after(fact(AuthFacts.GRANT + "one", grant));
        if (verdict(one.of(caller).at(facts.featureLevel())) == Verdict.ALLOWED) {
          return new Answer(true, "by the role " + role + " of " + granted.getKey());
        }
      }
    }
    boolean mayHaveGroups =
        caller.name().startsWith(Principal.JWT)
            && groups.isEmpty()
            && new Grants(facts)
                .byName().keySet().stream()
                    .anyMatch(to -> to.startsWith(issuerPrefix(caller.name()) + "@"));
    String hint = mayHaveGroups ? ", unless one of its groups may: specify them with --group" : "";
    return new Answer(false, none.of(caller).explain(caller.name() + " may not " + rule + hint));
  }

  /** Why no caller can authenticate with this name. */
  private static Optional<String> unknown(AuthFacts facts, String caller) {
    if (caller.startsWith(Principal.JWT)) {
      String issuer = caller.substring(Principal.JWT.length()).split("/", -1)[0];
      return facts.has(Permissions.ISSUER + issuer) && caller.contains("/")
          ? Optional.empty()
          : Optional.of(caller + " is not jwt:ISSUER/SUBJECT with a configured issuer");
    }
    return caller.startsWith(CallerNames.TOKEN) && validHash(facts, caller).isEmpty()
        ? Optional.of(caller + " does not exist or has expired")
        : Optional.empty();
  }

  /** {@code jwt:ISSUER/}. */
  private static String issuerPrefix(String caller) {
    return caller.substring(0, caller.indexOf('/') + 1);
  }

  private static Optional<String> validHash(AuthFacts facts, String caller) {
    long now = Instant.now().toEpochMilli();
    return facts.lines(AuthFacts.TOKEN + caller.substring(CallerNames.TOKEN.length())).stream()
        .map(Stored::read)
        .filter(hash -> hash.isValidAt(now))
        .map(Stored::sha256)
        .reduce((older, newer) -> newer);
  }

  private static Fact fact(String name, List<String> lines) {
    return new Fact(
        Key.of(AuthFacts.KIND.name() + "/" + name),
        Bytes.utf8(String.join("\n", lines)),
        1,
        Position.NONE,
        1,
        Optional.empty());
  }

  /** The caller with a credential that is valid now. */
  private Principal principal(AuthFacts facts, Subject subject) {
    String caller = subject.name();
    if (caller.startsWith(Principal.JWT)) {
      List<String> names =
          groups.stream()
              .map(
                  group ->
                      group.startsWith(Principal.JWT) ? group : issuerPrefix(caller) + "@" + group)
              .toList();
      return new Principal(caller, Principal.Kind.CLIENT, "", names, Instant.now().toEpochMilli());
    }
    if (!groups.isEmpty()) {
      throw CliException.badInput(
          "--group", "applies only to JWT callers, and " + caller + " is not one");
    }
    if (caller.equals(CallerNames.ANONYMOUS)) {
      return Principal.ANONYMOUS;
    }
    if (caller.startsWith(CallerNames.TOKEN)) {
      return new Principal(caller, Principal.Kind.CLIENT, validHash(facts, caller).orElse(""));
    }
    boolean isNode = new CertificateName(caller).isNode();
    return new Principal(
            caller, isNode ? Principal.Kind.NODE : Principal.Kind.CLIENT, subject.certificate())
        .withPublicKey(subject.publicKey());
  }

  private Verdict verdict(Rights rights) {
    for (Access access : Access.values()) {
      if (rule.startsWith(access.verb())) {
        return verdict(rights, access, EtcdRules.encode(rule).substring(access.verb().length()));
      }
    }
    throw CliException.badInput(
        "RULE", "'" + rule + "' is neither 'read TARGET' nor 'write TARGET'");
  }

  private static Verdict verdict(Rights rights, Access access, String target) {
    Optional<String> typo = Typos.inTarget(target);
    if (typo.isPresent()) {
      throw CliException.badInput("RULE", typo.get());
    }
    if (target.equals("cluster")) {
      return rights.cluster(access);
    }
    if (target.startsWith(Tenant.TARGET)) {
      return rights.tenant(access, target.substring(Tenant.TARGET.length()));
    }
    if (target.startsWith(WATCHER)) {
      return rights.watcher(access, target.substring(WATCHER.length()));
    }
    Bytes bytes = Bytes.utf8(target);
    if (target.endsWith("/")) {
      return rights.range(access, target.equals("/") ? KeyRange.ALL : KeyRange.prefix(bytes));
    }
    Optional<String> wrong = Key.violation(bytes);
    if (wrong.isPresent()) {
      throw CliException.badInput("RULE", "the key '" + target + "' " + wrong.get());
    }
    return rights.key(access, Key.of(bytes));
  }
}
