// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.Terminal;
import dev.stele.cli.auth.Denials.Denial;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Table.Printable;
import dev.stele.client.CallerName;
import dev.stele.client.StoreClient;
import dev.stele.client.error.Reason;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code stele auth deny} and {@code stele auth allow}. */
public final class DenialCommands {
  private DenialCommands() {}

  /** What the two have in common. */
  private abstract static class Part extends AuthCommand.Part {
    @Parameters(
        paramLabel = Subject.LABEL,
        description =
            "A caller, or a certificate file, which covers every certificate with the same"
                + " key.")
    private String who = "";

    Part(Terminal terminal) {
      super(terminal);
    }

    @Override
    final int work(StoreClient client) throws Exception {
      Optional<Subject> certificate = Subject.ofFile(terminal(), who);
      CallerName caller = await(client.cluster().whoAmI());
      Subject subject =
          change(
              client,
              facts -> {
                Subject found =
                    certificate.orElseGet(
                        () -> Subject.named(new CallerNames(facts, caller.cluster()).whole(who)));
                if (denies() && found.equals(Subject.named(caller.name()))) {
                  throw CliException.badInput(
                      "NAME", "cannot deny " + found.name() + ": it is your own identity");
                }
                change(facts, found);
                return found;
              });
      String line = subject.lines().get(0);
      if (isJson()) {
        print(
            Json.object().put("subject", line).put("denied", denies()).put("name", subject.name()));
      } else {
        String whose =
            subject.isCertificate()
                ? ": the certificate of "
                    + subject.name()
                    + ", and every other certificate with its key"
                : "";
        print(Printable.of(line + (denies() ? " is denied" : " is no longer denied") + whose));
      }
      return ExitCode.OK;
    }

    abstract boolean denies();

    abstract void change(AuthFacts facts, Subject subject);
  }

  /** {@code stele auth deny}. */
  @Command(
      name = "deny",
      header = "Deny a caller all access, in every mode and regardless of its roles.",
      description =
          "Its streams end and its connections are closed. For a stolen key, install a new certificate first, then deny the old one: its owner reconnects.",
      footerHeading = "%nExamples:%n",
      footer = {"  stele auth deny alice", "  stele auth deny stolen.crt"})
  public static final class DenyCommand extends Part {
    /** For this terminal. */
    public DenyCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    boolean denies() {
      return true;
    }

    @Override
    void change(AuthFacts facts, Subject subject) {
      new Denials(facts).add(subject);
      String name = subject.name();
      if (name.startsWith(CallerNames.TOKEN)
          && !facts.has(AuthFacts.TOKEN + name.substring(CallerNames.TOKEN.length()))) {
        warn(name + " does not exist; 'stele auth token list' shows the tokens");
      }
    }
  }

  /** {@code stele auth allow}. */
  @Command(
      name = "allow",
      header = "Undo 'stele auth deny'.",
      description = "The caller's granted roles apply again.",
      footerHeading = "%nExamples:%n",
      footer = {"  stele auth allow alice", "  stele auth allow found.crt"})
  public static final class AllowCommand extends Part {
    /** For this terminal. */
    public AllowCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    boolean denies() {
      return false;
    }

    @Override
    void change(AuthFacts facts, Subject subject) {
      Denials denials = new Denials(facts);
      List<Denial> lifted = denials.of(subject);
      if (lifted.stream().anyMatch(Denial::isOfRemovedNode)) {
        throw CliException.badInput(
            "NAME", subject.name() + " was removed from the cluster, and stays denied permanently");
      }
      lifted.forEach(denial -> facts.put(denial.fact(), List.of()));
      Optional<String> other =
          denials.all().stream()
              .filter(denial -> denial.owner().equals(subject.name()))
              .findFirst()
              .map(
                  denial ->
                      "to lift its other denial, run: stele auth allow '" + denial.subject() + "'");
      if (lifted.isEmpty()) {
        throw new CliException(
            Reason.NOT_FOUND,
            subject.lines().get(0) + " is not denied" + other.map(text -> "; " + text).orElse(""),
            "NAME");
      }
      other.ifPresent(this::warn);
    }
  }
}
