// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.member;

import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.output.Printable;
import dev.stele.client.Fact;
import dev.stele.client.Keys;
import dev.stele.client.MemberInfo;
import dev.stele.client.StoreClient;
import dev.stele.client.error.Reason;
import dev.stele.client.kind.Member;
import java.util.function.Function;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code stele member show}. */
@Command(
    name = "show",
    header = "Show a member.",
    description = "Exits with code 1 if the member does not exist. A lost member is shown.",
    footer = {"  stele member show rack1/node7", "  stele member show rack1/node7 -o json"})
public final class MemberShowCommand extends StoreCommand {
  @Parameters(paramLabel = "NAME", description = "The member's name, without member/.")
  private String name = "";

  @Override
  protected int run(StoreClient client) throws Exception {
    Fact<Member> fact =
        await(client.facts().get(Keys.member(name)))
            .fact()
            .orElseThrow(() ->
                new CliException(Reason.NOT_FOUND, "member/" + name + " does not exist", "name"));
    if (isJson()) {
      print(MemberView.json(new MemberInfo(name, fact.body(), fact.modRevision(), fact.lease())));
      return ExitCode.OK;
    }
    Member member = fact.body();
    print("member/" + Printable.of(name));
    print("  address      " + Printable.of(member.address()));
    print("  health       " + MemberView.health(member));
    print("  incarnation  " + Long.toUnsignedString(member.incarnation()));
    print("  capacity     " + shown(member.capacity(), Long::toUnsignedString));
    print("  labels       " + shown(member.labels(), Function.identity()));
    print("  lease        " + fact.lease().map(l -> l.name() + ":" + l.token()).orElse("-"));
    print("  revision     " + fact.modRevision());
    return ExitCode.OK;
  }

  private static <T> String shown(java.util.Map<String, T> map, Function<T, String> text) {
    return Printable.of(MemberView.pairs(map, text));
  }
}
