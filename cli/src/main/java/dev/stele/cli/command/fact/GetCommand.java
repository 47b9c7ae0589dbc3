// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import dev.stele.cli.CliException;
import dev.stele.cli.Durations;
import dev.stele.cli.ExitCode;
import dev.stele.cli.Moment;
import dev.stele.cli.Require;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.command.fact.FactJson.BodyViews;
import dev.stele.cli.output.BodyFormat;
import dev.stele.cli.output.Printable;
import dev.stele.client.Fact;
import dev.stele.client.Got;
import dev.stele.client.ReadMode;
import dev.stele.client.ResponseInfo;
import dev.stele.client.StoreClient;
import dev.stele.client.error.Reason;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele get}. */
@Command(
    name = "get",
    header = "Read a fact.",
    description = {
      "The read is linearizable by default: it reflects every write that was"
          + " acknowledged before it.",
      "Exits with code 1 if the fact does not exist, 5 if access is denied, and 3 if no quorum confirms"
          + " the read in time."
    },
    footer = {
      "  stele get desired/prod/web",
      "  stele get desired/prod/web -o json",
      "  stele get config/web --value > web.json",
      "  stele get desired/prod/web --at 10m",
      "  stele get blobs/logo --raw > logo.png",
      "  stele get desired/prod/web --local"
    })
public final class GetCommand extends StoreCommand {
  private static final int PREVIEW_CHARS = 80;

  @Parameters(paramLabel = "KEY", description = EtcdOption.KEY)
  private String key = "";

  @Mixin private EtcdOption etcd = new EtcdOption();

  @Mixin private ReadOptions read = new ReadOptions();

  @Option(
      names = "--raw",
      description = "Write the body's bytes as they are stored, and nothing else.")
  private boolean raw;

  @Option(
      names = "--value",
      description = "Write only the value, as 'put' took it: for a config, its document.")
  private boolean value;

  @Override
  protected void prepare() {
    Require.notBoth("--raw", "-o json", raw && isJson());
    Require.notBoth("--value", "-o json", value && isJson());
    Require.notBoth("--value", "--raw", value && raw);
  }

  @Override
  protected int run(StoreClient client) throws Exception {
    ReadMode mode = read.mode(client, terminal());
    Got<byte[]> got = await(client.facts().raw().get(etcd.key(key), mode));
    ResponseInfo info = got.info();
    Fact<byte[]> fact =
        got.fact()
            .orElseThrow(() ->
                new CliException(
                    Reason.NOT_FOUND,
                    Printable.key(key)
                        + " does not exist at "
                        + (mode instanceof ReadMode.At at
                            ? "revision " + at.revision()
                            : place(info)),
                    "key"));
    if (raw || value) {
      byte[] bytes = raw ? fact.body() : FactValues.of(fact);
      FactValues.text(bytes)
          .filter(text -> value && terminal().showsOutput())
          .ifPresentOrElse(
              text -> terminal().out().print(Printable.document(text)),
              () -> terminal().out().writeBytes(bytes));
      return ExitCode.OK;
    }
    FactJson json = new FactJson(new BodyViews(client));
    if (isJson()) {
      ObjectNode node = json.fact(fact);
      if (read.isLocal()) {
        node.putObject("local")
            .put("node", info.member())
            .put("revision", info.revision())
            .put("ageMillis", info.leaderContactAge().toMillis());
      }
      print(node);
    } else {
      JsonNode body = json.fact(fact).get("body");
      print(body);
      print(about(fact));
      if (read.isLocal()) {
        print("as of " + place(info));
      }
      noteValue(fact, body);
    }
    return ExitCode.OK;
  }

  /** Scripts parse the base64 on standard output, so the help for people goes to standard error. */
  private void noteValue(Fact<byte[]> fact, JsonNode body) {
    boolean isConfig = BodyFormat.kindOf(fact.key().text()).equals(FactValues.CONFIG);
    String text =
        isConfig || BodyFields.isWrapped(body)
            ? FactValues.text(FactValues.of(fact)).orElse("").strip()
            : "";
    if (text.isEmpty()) {
      return;
    }
    terminal().out().flush();
    // etcd's clients store passwords, which must stay out of a script's log.
    boolean isShown = text.length() <= PREVIEW_CHARS && (isConfig || terminal().interactive());
    note(
        "add --value to print the value without base64"
            + (isShown ? ": " + Printable.of(text) : ""));
  }

  private static String about(Fact<byte[]> fact) {
    String lease =
        fact.lease()
            .map(held -> ", bound to " + Printable.of(held.name()) + ":" + held.token())
            .orElse("");
    return "revision "
        + fact.modRevision()
        + ", version "
        + fact.version()
        + ", created at "
        + fact.createRevision()
        + lease
        + ", time "
        + Moment.show(fact.time())
        + (fact.by().isEmpty() ? "" : ", by " + Printable.of(fact.by()));
  }

  private String place(ResponseInfo info) {
    String revision = "revision " + info.revision();
    if (!read.isLocal()) {
      return revision;
    }
    return String.format(
        "%s of node %s, which %s",
        revision, info.member(), Durations.staleness(info.leaderContactAge()));
  }
}
