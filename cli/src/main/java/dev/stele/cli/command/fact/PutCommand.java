// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import com.fasterxml.jackson.databind.JsonNode;
import dev.stele.cli.CliException;
import dev.stele.cli.LeaseArgument;
import dev.stele.cli.PlainArguments;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.command.Inputs;
import dev.stele.cli.output.BadBodyException;
import dev.stele.cli.output.BodyFormat;
import dev.stele.cli.output.Json;
import dev.stele.client.Expect;
import dev.stele.client.Fact;
import dev.stele.client.Keys;
import dev.stele.client.LeaseRef;
import dev.stele.client.PutOptions;
import dev.stele.client.ReadMode;
import dev.stele.client.StoreClient;
import dev.stele.client.Written;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.kind.KindPolicy.BodyType;
import dev.stele.server.boot.config.SavedText;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stele put}. */
@Command(
    name = "put",
    header = "Write a fact.",
    description = {
      "Writes a fact and prints the revision of the write.",
      "",
      "KEY is kind/name. The body of a built-in kind (claim, config, desired,"
          + " endpoint, failover, member, pool, rollout) is checked against its type. The"
          + " body of your own kind is stored as given; see 'stele kind'."
    },
    footer = {
      "  stele put desired/prod/web --replicas 3",
      "  stele put desired/prod/web --json '{\"replicas\":5,\"paused\":true}' --if-revision 1",
      "  stele put config/web --file web.json --if-absent",
      "  stele put deploys/web --json '{\"image\":\"web:7\"}'",
      "  stele put desired/prod/web --replicas 5 --guard controllers/scheduler:41"
    })
public final class PutCommand extends StoreCommand {
  @Parameters(paramLabel = "KEY", description = "kind/name")
  private String key = "";

  @ArgGroup(multiplicity = "1")
  private Body body = new Body();

  @ArgGroup private @Nullable Condition condition;

  @Option(
      names = "--guard",
      paramLabel = "LEASE:TOKEN",
      converter = LeaseArgument.class,
      description = "Fail unless this lease is held with this fencing token. May be repeated.")
  private List<LeaseRef> guards = new ArrayList<>();

  @Option(
      names = "--lease",
      paramLabel = "LEASE:TOKEN",
      converter = LeaseArgument.class,
      description = "Bind the fact to this lease.")
  private @Nullable LeaseRef lease;

  private byte[] bytes = new byte[0];

  /** Where the body comes from. */
  static final class Body {
    @Option(names = "--json", paramLabel = "JSON", description = "The body, - for standard input.")
    private @Nullable String json;

    @Option(
        names = "--file",
        paramLabel = "FILE",
        description =
            "A file with the body, or - for standard input: JSON, or whatever the type of"
                + " your own kind allows.")
    private @Nullable String file;

    @Option(
        names = "--replicas",
        paramLabel = "N",
        description = "The body {\"replicas\":N}, for keys of kind desired.")
    private @Nullable Integer replicas;
  }

  /** The precondition of the write. */
  static final class Condition {
    @Option(
        names = "--if-revision",
        paramLabel = "R",
        description = "Only if the fact has this mod revision.")
    private @Nullable Long revision;

    @Option(names = "--if-absent", description = "Only if the fact does not exist.")
    private boolean absent;
  }

  @Override
  protected void take(PlainArguments given) {
    super.take(given);
    key = given.word();
    body.json = given.value("--json");
    body.file = given.value("--file");
    Long replicas = given.number("--replicas");
    body.replicas = replicas == null ? null : replicas.intValue();
    // picocli requires exactly one of them.
    given.only(Stream.of(body.json, body.file, replicas).filter(Objects::nonNull).count() == 1);
    Condition only = new Condition();
    only.revision = given.number("--if-revision");
    only.absent = given.flag("--if-absent");
    given.only(only.revision == null || !only.absent);
    condition = only.revision == null && !only.absent ? null : only;
  }

  @Override
  protected void prepare() {
    String kind = BodyFormat.kindOf(key);
    if (body.replicas != null) {
      if (!kind.equals("desired")) {
        throw CliException.badInput("--replicas", "only facts of kind desired have replicas");
      }
      if (body.replicas < 0) {
        throw CliException.badInput("--replicas", "must not be negative, but is " + body.replicas);
      }
      bytes = BodyFormat.replicas(body.replicas);
      return;
    }
    if (body.file != null && kind.equals(BodyFormat.PERMISSIONS)) {
      // The store rejects empty lines and carriage returns, which editors may leave.
      String lines = Inputs.read(terminal(), "--file", body.file).replaceAll("\r\n?", "\n");
      bytes = lines.replaceAll("(?m)^[ \t]*(\n|\\z)", "").getBytes(StandardCharsets.UTF_8);
      return;
    }
    if (body.file != null && !BodyFormat.isBuiltIn(kind)) {
      bytes = Inputs.readBytes(terminal(), "--file", body.file);
      return;
    }
    String option = body.json != null ? "--json" : "--file";
    String source = body.json != null ? body.json : String.valueOf(body.file);
    boolean isText = body.json != null && !source.equals("-");
    try {
      bytes = BodyFormat.encode(kind, isText ? source : Inputs.read(terminal(), option, source));
    } catch (BadBodyException bad) {
      throw CliException.badInput(option, String.valueOf(bad.getMessage()));
    }
  }

  /**
   * For a user-defined kind, a file is stored unchanged if it is valid JSON or the kind does not
   * require JSON. The type is in the policy, which is fetched only if an editor's marks or another
   * encoding matter.
   */
  private byte[] stored(StoreClient client) throws Exception {
    String kind = BodyFormat.kindOf(key);
    if (body.json != null && !BodyFormat.isBuiltIn(kind)) {
      // The form in which 'get' prints bytes is decoded back to those bytes.
      JsonNode given = Json.read(new String(bytes, StandardCharsets.UTF_8));
      return BodyFields.isWrapped(given) && new KindPolicies(client).isBytes(kind)
          ? BodyFields.bytes(kind, new JsonPath("--json", "body", given), any -> true)
          : bytes;
    }
    if (body.file == null || BodyFormat.isBuiltIn(kind) || SavedText.isPlain(bytes)) {
      return bytes;
    }
    Optional<Fact<KindPolicy>> policy =
        await(client.facts().get(Keys.kind(kind), ReadMode.local())).fact();
    boolean json = policy.map(fact -> fact.body().bodyType() == BodyType.JSON).orElse(false);
    return json ? Inputs.text(bytes, "--file", body.file).getBytes(StandardCharsets.UTF_8) : bytes;
  }

  @Override
  protected int run(StoreClient client) throws Exception {
    PutOptions options = new PutOptions(expect(), Optional.ofNullable(lease), guards);
    Written written = await(client.facts().raw().put(Keys.raw(key), stored(client), options));
    return show(
        Json.object()
            .put("revision", written.revision())
            .put("key", key)
            .put("duplicate", written.duplicate()),
        "revision " + written.revision());
  }

  private Expect expect() {
    if (condition != null && condition.revision != null) {
      return Expect.revision(condition.revision);
    }
    return condition != null && condition.absent ? Expect.absent() : Expect.anything();
  }
}
