// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import dev.stele.client.error.ErrorCause;
import dev.stele.client.error.Reason;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;

final class AdviceTest {
  private static final Pattern QUOTED_COMMAND = Pattern.compile("'stele ([^']*)'");

  private static String advice(String command, Reason reason, @Nullable ErrorCause cause) {
    String field = command.contains("register") ? "member.incarnation" : null;
    return Advice.after(List.of(command.split(" ", -1)), reason, cause, field);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          put a/b|FENCED||ended or changed hands|Another holder
          watch --name w|FENCED||watcher name|lease
          member register m|FENCED||higher --incarnation|lease
          member report m|FENCED||stop acting|--incarnation
          claim takeover p/1|LEASE_HELD||claim drain|--wait
          lease acquire l|LEASE_HELD||--wait|claim
          cluster level --raise|COMPARE_FAILED||stele cluster level|stele get
          cluster add n1|ALREADY_EXISTS||unused id|stele get
          cluster remove n9|NOT_FOUND||stele cluster status|PREFIX
          auth token rotate t|NOT_FOUND||stele auth token list|PREFIX
          auth grant backup b|UNSAFE_CHANGE||stele cluster level|voters
          put a/b|STORE_FULL|DISK_LOW|Free disk space|Delete facts
          put a/b|STORE_FULL||Delete facts|disk space
          put a/b|UNKNOWN_KIND||stele kind set|--help
          get a/b|FORBIDDEN|CALLER_DENIED|stele auth allow|stele auth grant
          get a/b|FORBIDDEN|ANONYMOUS_CALLER|--token-file|stele auth grant
          get a/b|FORBIDDEN|MISSING_PERMISSION|stele auth grant|stele auth allow
          hash --endpoints a:1|UNAUTHENTICATED|TLS_REQUIRED|--context NAME|grant
          auth list|FORBIDDEN|ANONYMOUS_CALLER|stele dev --secure|stele auth grant
          get a/b --at 1h|COMPACTED|TIME_UNAVAILABLE|later time|floor
          get a/b|NO_QUORUM||stele get KEY --local|STELE_ENDPOINTS
          get a/b --local|NO_QUORUM||STELE_ENDPOINTS|stele get
          cluster status|NO_QUORUM||STELE_ENDPOINTS|stele cluster
          """)
  void adviceFitsTheCause(
      String command,
      Reason reason,
      @Nullable ErrorCause cause,
      String fitting,
      String misleading) {
    assertThat(advice(command, reason, cause)).contains(fitting).doesNotContain(misleading);
  }

  @Test
  void everySuggestedCommandIsValid() {
    Terminal terminal = Terminal.system();
    CommandLine commands = CommandRunner.equip(terminal, Cli.commands(terminal));
    Set<String> suggested = new TreeSet<>();
    for (String command : commands.getSubcommands().keySet()) {
      for (Reason reason : Reason.values()) {
        for (ErrorCause cause : Arrays.asList(null, ErrorCause.CALLER_DENIED)) {
          QUOTED_COMMAND
              .matcher(advice(command + " register", reason, cause))
              .results()
              .forEach(quote -> suggested.add(quote.group(1)));
        }
      }
    }
    assertThat(suggested).hasSizeGreaterThan(15);
    for (String line : suggested) {
      String[] arguments = line.replaceAll("\\bN\\b", "1").split(" ", -1);
      assertThatCode(() -> commands.parseArgs(arguments)).as(line).doesNotThrowAnyException();
    }
  }

  @Test
  void onlyErrorsThatChangedNothingSaySo() {
    for (Reason reason : Reason.values()) {
      assertThat(Advice.on(reason).startsWith("Nothing was changed."))
          .as(reason.name())
          .isEqualTo(ExitCode.of(reason) != ExitCode.UNKNOWN);
    }
  }
}
