// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import dev.stele.client.error.Reason;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;

final class AdviceTest {
  private static final Pattern QUOTED_COMMAND = Pattern.compile("'stele ([^']*)'");

  private static String advice(String command, Reason reason, String message) {
    return Advice.after(List.of(command.split(" ", -1)), reason, message);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          put a/b|FENCED|lease l has ended|ended or changed hands|Another holder
          watch --name w|FENCED|incarnation 2 of watcher w|watcher name|lease
          member register m|FENCED|incarnation 3 is too low|higher --incarnation|lease
          member report m|FENCED|lease member/m has ended|stop acting|--incarnation
          claim takeover p/1|LEASE_HELD|claim/p/1 is owned|claim drain|--wait
          lease acquire l|LEASE_HELD|lease l is held|--wait|claim
          cluster level --raise|COMPARE_FAILED|n2 is down|stele cluster level|stele get
          cluster add n1|ALREADY_EXISTS|n1 is a voter|unused id|stele get
          cluster remove n9|NOT_FOUND|n9|stele cluster status|PREFIX
          auth token rotate t|NOT_FOUND|t|stele auth token list|PREFIX
          auth grant backup b|UNSAFE_CHANGE|feature level 3|stele cluster level|voters
          put a/b|STORE_FULL|DISK_LOW: no space|Free disk space|Delete facts
          put a/b|STORE_FULL|the store would hold too much|Delete facts|disk space
          put a/b|UNKNOWN_KIND|a|stele kind set|--help
          get a/b|FORBIDDEN|alice is denied|stele auth allow|stele auth grant
          get a/b|FORBIDDEN|anonymous may not read|--token-file|stele auth grant
          get a/b|FORBIDDEN|alice may not read|stele auth grant|stele auth allow
          hash --endpoints a:1|UNAUTHENTICATED|this node accepts TLS only|--context NAME|grant
          get a/b|NO_QUORUM|no leader|stele get KEY --local|STELE_ENDPOINTS
          get a/b --local|NO_QUORUM|unreachable|STELE_ENDPOINTS|stele get
          cluster status|NO_QUORUM|unreachable|STELE_ENDPOINTS|stele cluster
          """)
  void adviceFitsTheCause(
      String command, Reason reason, String message, String fitting, String misleading) {
    assertThat(advice(command, reason, message)).contains(fitting).doesNotContain(misleading);
  }

  @Test
  void everySuggestedCommandIsValid() {
    Terminal terminal = Terminal.system();
    CommandLine commands = CommandRunner.equip(terminal, Cli.commands(terminal));
    Set<String> suggested = new TreeSet<>();
    for (String command : commands.getSubcommands().keySet()) {
      for (Reason reason : Reason.values()) {
        for (String message : List.of("", "x is denied", "incarnation 1")) {
          QUOTED_COMMAND
              .matcher(advice(command + " register", reason, message))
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
