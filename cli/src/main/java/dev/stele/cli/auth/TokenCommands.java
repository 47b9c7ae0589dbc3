// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.FileArguments;
import dev.stele.cli.Terminal;
import dev.stele.cli.auth.Token.Stored;
import dev.stele.cli.output.Json;
import dev.stele.client.StoreClient;
import dev.stele.client.error.Reason;
import dev.stele.snapshot.FileAccess;
import dev.stele.snapshot.WholeFile;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stele auth token}. */
@Command(
    name = "token",
    header = "Manage access tokens, for callers without a certificate.",
    description =
        "The caller with the token NAME has the identity token:NAME. The store keeps only"
            + " a token's hash, so replace a lost token with 'rotate'.",
    synopsisSubcommandLabel = "COMMAND")
public final class TokenCommands {
  /** What the commands have in common. */
  private abstract static class Part extends AuthCommand.Part {
    @Parameters(paramLabel = "NAME", description = "The token's name, such as ci.")
    private String given = "";

    Part(Terminal terminal) {
      super(terminal);
    }

    /** Without what its caller's name begins with. */
    final String name() {
      return given.startsWith(CallerNames.TOKEN)
          ? given.substring(CallerNames.TOKEN.length())
          : given;
    }

    final String caller() {
      return CallerNames.TOKEN + name();
    }

    final void require(AuthFacts facts) {
      if (!facts.has(AuthFacts.TOKEN + name())) {
        throw new CliException(Reason.NOT_FOUND, "the token " + name() + " does not exist", "NAME");
      }
    }
  }

  /** What makes a new token. */
  private abstract static class DrawCommand extends Part {
    @Option(
        names = "--for",
        paramLabel = "DURATION",
        description = "How long the token is valid, such as 30d (default: until it is deleted).")
    private @Nullable Duration life;

    @Option(
        names = "--out",
        paramLabel = "FILE",
        description =
            "Write the token to this file instead of printing it. A new file is readable only"
                + " by you.")
    private @Nullable Path out;

    DrawCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    protected final void prepare() {
      if (life != null && life.isZero()) {
        throw CliException.badInput("--for", "must be greater than 0");
      }
    }

    final boolean hasEnd() {
      return life != null;
    }

    @Override
    final int work(StoreClient client) throws Exception {
      Token token = Token.draw();
      Instant now = Instant.now().truncatedTo(ChronoUnit.SECONDS);
      Optional<Instant> until = Optional.ofNullable(life).map(now::plus);
      Stored stored = token.stored(until.map(Instant::toEpochMilli));
      if (out == null || FileArguments.isStandardOutput(out)) {
        store(client, stored, now);
        printToken(token, until);
        return ExitCode.OK;
      }
      Path file = terminal().resolve(out);
      storeAndWrite(client, stored, now, token, file);
      if (isJson()) {
        print(json(until).put("file", file.toString()));
      } else {
        print("wrote the token for " + caller() + " to " + file + ", valid " + end(until));
      }
      return ExitCode.OK;
    }

    /** The file is opened before the store knows the token, and replaced only afterwards. */
    private void storeAndWrite(
        StoreClient client, Stored stored, Instant now, Token token, Path file) throws Exception {
      try {
        Token unused =
            WholeFile.write(
                file,
                Optional.of(FileAccess.OWNER_ONLY),
                content -> {
                  try {
                    store(client, stored, now);
                  } catch (Exception refused) {
                    throw new StoreFailure(refused);
                  }
                  content.write((token.text() + "\n").getBytes(StandardCharsets.UTF_8));
                  return token;
                });
      } catch (StoreFailure failure) {
        throw failure.cause;
      } catch (IOException failure) {
        throw CliException.file(file, failure);
      }
    }

    /** Carries a failure of the store through the writing of the file. */
    private static final class StoreFailure extends RuntimeException {
      private static final long serialVersionUID = 1L;

      private final Exception cause;

      StoreFailure(Exception cause) {
        super(cause);
        this.cause = cause;
      }
    }

    private void store(StoreClient client, Stored stored, Instant now) throws Exception {
      boolean unused =
          change(
              client,
              facts -> {
                String name = AuthFacts.TOKEN + name();
                List<String> before = facts.lines(name);
                List<Stored> all =
                    new ArrayList<>(kept(facts, before.stream().map(Stored::read).toList(), now));
                all.add(stored);
                facts.put(name, all.stream().map(Stored::line).toList());
                return true;
              });
    }

    /** Those of the token's hashes that stay. */
    abstract List<Stored> kept(AuthFacts facts, List<Stored> before, Instant now);

    private void printToken(Token token, Optional<Instant> until) {
      if (isJson()) {
        print(json(until).put("token", token.text()));
        return;
      }
      print(token.text());
      terminal().out().flush();
      terminal()
          .err()
          .println(
              "stele: this token is shown only once; it identifies "
                  + caller()
                  + ", valid "
                  + end(until));
    }

    private ObjectNode json(Optional<Instant> until) {
      ObjectNode node = Json.object().put("name", caller());
      until.ifPresent(end -> node.put("until", end.toString()));
      return node;
    }

    private static String end(Optional<Instant> until) {
      return until.map(end -> "until " + end).orElse("until it is deleted");
    }
  }

  /** {@code stele auth token create}. */
  @Command(
      name = "create",
      header = "Create a token.",
      description =
          "A new token has no permissions. Grant some with 'stele auth grant ROLE"
              + " token:NAME'.",
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele auth token create ci --for 30d",
        "  stele auth token create ci --out ci.token"
      })
  public static final class TokenCreateCommand extends DrawCommand {
    /** For this terminal. */
    public TokenCreateCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    List<Stored> kept(AuthFacts facts, List<Stored> before, Instant now) {
      if (!before.isEmpty()) {
        throw new CliException(
            Reason.ALREADY_EXISTS,
            "the token " + name() + " already exists; replace it with 'stele auth token rotate'",
            "NAME");
      }
      return before;
    }
  }

  /** {@code stele auth token rotate}. */
  @Command(
      name = "rotate",
      header = "Replace a token with a new one.",
      description =
          "The old token stays valid for a grace period, so that programs can switch over.",
      footerHeading = "%nExamples:%n",
      footer = {
        "  stele auth token rotate ci --for 30d --out ci.token",
        "  stele auth token rotate ci --keep 0s"
      })
  public static final class TokenRotateCommand extends DrawCommand {
    @Option(
        names = "--keep",
        paramLabel = "DURATION",
        description = "How long the old token stays valid (default: 1d).")
    private Duration keep = Duration.ofDays(1);

    /** For this terminal. */
    public TokenRotateCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    List<Stored> kept(AuthFacts facts, List<Stored> before, Instant now) {
      require(facts);
      Stored last = before.get(before.size() - 1);
      if (last.untilMillis().isPresent() && !hasEnd()) {
        throw CliException.badInput(
            "--for",
            "--for is required: the current token expires at "
                + Instant.ofEpochMilli(last.untilMillis().get())
                + ", so the new one needs an expiry too");
      }
      Stored ending = last.endingBy(now.plus(keep).toEpochMilli());
      return ending.isValidAt(now.toEpochMilli()) ? List.of(ending) : List.of();
    }
  }

  /** {@code stele auth token delete}. */
  @Command(
      name = "delete",
      header = "Delete a token, and revoke its roles.",
      footerHeading = "%nExample:%n",
      footer = "  stele auth token delete ci")
  public static final class TokenDeleteCommand extends Part {
    /** For this terminal. */
    public TokenDeleteCommand(Terminal terminal) {
      super(terminal);
    }

    @Override
    int work(StoreClient client) throws Exception {
      SortedSet<String> roles =
          change(
              client,
              facts -> {
                require(facts);
                facts.put(AuthFacts.TOKEN + name(), List.of());
                // Else the next token of this name would have them.
                Grants grants = new Grants(facts);
                SortedSet<String> had = grants.byName().getOrDefault(caller(), new TreeSet<>());
                grants.dropName(caller());
                return had;
              });
      if (isJson()) {
        print(Json.object().put("name", caller()));
      } else {
        print(
            caller()
                + " is deleted"
                + (roles.isEmpty() ? "" : ", with its roles: " + String.join(", ", roles)));
      }
      return ExitCode.OK;
    }
  }
}
