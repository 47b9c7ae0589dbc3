// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.auth.AuthFacts.Assignment;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Printable;
import dev.stele.client.StoreClient;
import dev.stele.server.core.auth.Access;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Rules;
import dev.stele.server.core.auth.Typos;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Key;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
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
    Answer answer = answer(new AccessView(facts, Instant.now()), subject);
    if (answer.allowed() && !subject.isCertificate()) {
      new Denials(facts)
          .all().stream()
              .filter(denial -> denial.owner().equals(subject.name()))
              .findFirst()
              .ifPresent(denial ->
                  note(
                      "this does not apply to "
                          + Printable.of(denial.subject())
                          + ", which is denied"));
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

  private Answer answer(AccessView view, Subject subject) {
    String who = subject.name();
    Principal caller = view.principal(subject, groupNames(who));
    String stored = storedRule();
    Optional<String> obstacle =
        view.withoutCredential(who).or(() -> view.permissions.denial(caller));
    if (obstacle.isPresent()) {
      return new Answer(false, obstacle.get());
    }
    if (caller.kind() == Principal.Kind.NODE) {
      return new Answer(true, "as a node");
    }
    for (Assignment each : view.assignments().toList()) {
      if (Stream.concat(Stream.of(who), caller.groups().stream())
              .anyMatch(own -> Grants.matches(each.name(), own))
          && Rules.allows(view.rightsOf(each.role()), stored)) {
        return new Answer(true, "by the role " + each.role() + " of " + each.name());
      }
    }
    boolean mayHaveGroups =
        groups.isEmpty()
            && view.grants.keySet().stream().anyMatch(to -> AccessView.mayBeIn(to, who));
    String hint = mayHaveGroups ? ", unless one of its groups may: specify them with --group" : "";
    return new Answer(false, who + " may not " + rule + hint);
  }

  private List<String> groupNames(String caller) {
    if (!groups.isEmpty() && !caller.startsWith(Principal.JWT)) {
      throw CliException.badInput(
          "--group", "applies only to JWT callers, and " + caller + " is not one");
    }
    return groups.stream()
        .map(group ->
            group.startsWith(Principal.JWT) ? group : AccessView.issuerPrefix(caller) + "@" + group)
        .toList();
  }

  private String storedRule() {
    if (Stream.of(Access.values()).noneMatch(access -> rule.startsWith(access.verb()))) {
      throw CliException.badInput(
          "RULE", "'" + rule + "' is neither 'read TARGET' nor 'write TARGET'");
    }
    String stored = EtcdRules.encode(rule);
    String target = stored.substring(stored.indexOf(' ') + 1);
    Optional<String> wrong = Typos.inTarget(target);
    if (wrong.isEmpty() && !target.matches("cluster|(tenant|watcher):.*|.*/")) {
      wrong = Key.violation(Bytes.utf8(target)).map(why -> "the key '" + target + "' " + why);
    }
    if (wrong.isPresent()) {
      throw CliException.badInput("RULE", wrong.get());
    }
    return stored;
  }
}
