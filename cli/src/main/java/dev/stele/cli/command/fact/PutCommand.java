// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import dev.stele.cli.CliException;
import dev.stele.cli.LeaseArgument;
import dev.stele.cli.Require;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.auth.AccessWarnings;
import dev.stele.cli.auth.PermissionEdits;
import dev.stele.cli.command.Inputs;
import dev.stele.cli.output.BodyFormat;
import dev.stele.cli.output.Json;
import dev.stele.cli.output.Printable;
import dev.stele.client.Expect;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Facts;
import dev.stele.client.Got;
import dev.stele.client.Keys;
import dev.stele.client.LeaseRef;
import dev.stele.client.Operation;
import dev.stele.client.PutOptions;
import dev.stele.client.ReadMode;
import dev.stele.client.StoreClient;
import dev.stele.client.Written;
import dev.stele.client.error.AlreadyExistsException;
import dev.stele.client.error.CompareFailedException;
import dev.stele.client.error.ForbiddenException;
import dev.stele.client.error.Reason;
import dev.stele.client.internal.facts.Bindings;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.kind.KindPolicy.BodyType;
import dev.stele.server.boot.config.SavedText;
import dev.stele.server.core.model.KindNames;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele put}. */
@Command(
    name = "put",
    header = "Write a fact.",
    description = {
      "Writes a fact and prints the revision of the write.",
      "",
      "A config, an etcd key and a fact of your own kind (see 'stele kind') keep the value byte for byte. The value of another built-in kind (claim, desired, endpoint, failover, member, pool, rollout) is JSON, which is checked against its type.",
      "",
      "An existing fact stays bound to its lease. A config keeps its content type, unless --json or the extension of --file names another format. Both need the permission to read the fact."
    },
    footer = {
      "  stele put config/motd 'hello, world'",
      "  stele put desired/prod/web --replicas 3",
      "  stele put desired/prod/web --json '{\"replicas\":5,\"paused\":true}' --if-revision 1",
      "  stele put config/web --file web.json --if-absent",
      "  stele put deploys/web --json '{\"image\":\"web:7\"}'",
      "  stele put desired/prod/web --replicas 5 --guard controllers/scheduler:41"
    })
public final class PutCommand extends StoreCommand {
  /** After this many conflicts, a put that keeps nothing stops competing with other writers. */
  private static final int CONDITIONAL_TRIES = 10;

  @Parameters(index = "0", paramLabel = "KEY", description = EtcdOption.KEY)
  private String key = "";

  @Parameters(
      index = "1",
      arity = "0..1",
      paramLabel = "VALUE",
      description = "The value, or - for standard input.")
  private @Nullable String value;

  @Mixin private AccessWarnings access = new AccessWarnings();

  @Mixin private EtcdOption etcd = new EtcdOption();

  @ArgGroup private Body body = new Body();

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

  @Option(names = "--no-lease", description = "Unbind the fact from its lease.")
  private boolean noLease;

  private boolean isWholeBody;
  private byte[] bytes = new byte[0];
  private @Nullable String wrapperWarning;

  /** Where the body comes from. */
  static final class Body {
    @Option(names = "--json", paramLabel = "JSON", description = "The body, - for standard input.")
    private @Nullable String json;

    @Option(
        names = "--file",
        paramLabel = "FILE",
        description =
            "A file with the value, or - for standard input. For a config, a wrapper with contentType and a base64 document, as 'get' prints it, is unwrapped.")
    private @Nullable String file;

    @Option(
        names = "--replicas",
        paramLabel = "N",
        description = "Set the replicas of a fact of kind desired, and keep its other fields.")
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

  private boolean hasOneValue() {
    return Stream.of(value, body.json, body.file, body.replicas).filter(Objects::nonNull).count()
        == 1;
  }

  @Override
  protected void prepare() {
    if (!hasOneValue()) {
      throw CliException.badInput(
          "VALUE", "give exactly one of VALUE, --file, --json and --replicas");
    }
    Require.notBoth("--no-lease", "--lease", noLease && lease != null);
    String stored = etcd.key(key).text();
    String kind = BodyFormat.kindOf(stored);
    if (body.replicas != null) {
      if (!kind.equals("desired")) {
        throw CliException.badInput("--replicas", "only facts of kind desired have replicas");
      }
      if (body.replicas < 0) {
        throw CliException.badInput("--replicas", "must not be negative, but is " + body.replicas);
      }
      bytes = BodyFormat.replicas(body.replicas);
    } else if (value != null) {
      bytes = FactValues.toBody(stored, readValue(value), "VALUE", "-");
    } else if (body.file != null) {
      bytes =
          bodyOf(stored, Inputs.readBytes(terminal(), "--file", body.file), "--file", body.file);
    } else {
      bytes = bodyOf(stored, readJson(kind, String.valueOf(body.json)), "--json", "-");
    }
  }

  private byte[] readValue(String given) {
    // Consul and curl would read the file, so storing its name is almost certainly a mistake.
    if (given.startsWith("@")
        && Files.isRegularFile(terminal().directory().resolve(given.substring(1)))) {
      throw CliException.badInput(
          "VALUE",
          given + " names a file; to store this text itself, pipe it to 'stele put KEY -'");
    }
    return given.equals("-")
        ? Inputs.readBytes(terminal(), "VALUE", given)
        : given.getBytes(StandardCharsets.UTF_8);
  }

  private byte[] readJson(String kind, String given) {
    String text = given.equals("-") ? Inputs.read(terminal(), "--json", given) : given;
    try {
      JsonNode json = Json.read(text);
      if (json.isMissingNode()) {
        throw CliException.badInput("--json", "the body is empty: expected JSON");
      }
      boolean isLines = kind.equals(BodyFormat.PERMISSIONS) && json.isString();
      return (isLines ? json.stringValue() : text).getBytes(StandardCharsets.UTF_8);
    } catch (JacksonException notJson) {
      throw CliException.badInput("--json", Json.problem(notJson));
    }
  }

  /** These options take a config's wrapper as well as its document. */
  private byte[] bodyOf(String stored, byte[] given, String option, String file) {
    Optional<byte[]> wrapper =
        BodyFormat.kindOf(stored).equals(FactValues.CONFIG)
            ? FactValues.json(given)
                .flatMap(json -> ConfigWrapper.body(json, option, this::warnOfWrapper))
            : Optional.empty();
    isWholeBody =
        wrapper.isPresent()
            && FactValues.json(given)
                .filter(json -> json.has("contentType") || json.has("content_type"))
                .isPresent();
    return wrapper.orElseGet(() -> FactValues.toBody(stored, given, option, file));
  }

  private void warnOfWrapper(String warning) {
    warnInText(warning);
    wrapperWarning = warning;
  }

  /**
   * For a user-defined kind, a file is stored unchanged if it is valid JSON or the kind does not
   * require JSON. The type is in the policy, which is fetched only if an editor's marks or another
   * encoding matter.
   */
  private byte[] stored(StoreClient client, String stored) throws Exception {
    String kind = BodyFormat.kindOf(stored);
    if (BodyFormat.isBuiltIn(kind) || kind.equals(BodyFormat.PERMISSIONS)) {
      return bytes;
    }
    if (body.json != null) {
      // The form in which 'get' prints bytes is decoded back to those bytes.
      JsonNode given = Json.read(new String(bytes, StandardCharsets.UTF_8));
      return BodyFields.isWrapped(given)
              && (etcd.prefix(key).isEtcd()
                  || new KindPolicies(client, this::warnInText).isBytes(kind))
          ? BodyFields.bytes(stored, new JsonPath("--json", "body", given), any -> true)
          : bytes;
    }
    if (body.file == null || kind.equals(KindNames.ETCD) || SavedText.isPlain(bytes)) {
      return bytes;
    }
    Optional<Fact<KindPolicy>> policy =
        await(client.facts().get(Keys.kind(kind), ReadMode.local())).fact();
    boolean json = policy.map(fact -> fact.body().bodyType() == BodyType.JSON).orElse(false);
    return json ? Inputs.text(bytes, "--file", body.file).getBytes(StandardCharsets.UTF_8) : bytes;
  }

  @Override
  protected int run(StoreClient client) throws Exception {
    FactKey<byte[]> target = etcd.key(key);
    byte[] stored = stored(client, target.text());
    access.check(
        PermissionEdits.warnings(client, storeOptions(), List.of(Operation.put(target, stored))));
    Written written = write(client.facts(), target, stored);
    ObjectNode result =
        Json.object()
            .put("revision", written.revision())
            .put("key", key)
            .put("duplicate", written.duplicate());
    if (wrapperWarning != null) {
      result.putArray("warnings").add(wrapperWarning);
    }
    show(access.report(terminal(), result), "revision " + written.revision());
    return access.exitCode();
  }

  /** Reads what the write keeps, and starts again if the fact changes before it is written. */
  private Written write(Facts facts, FactKey<byte[]> target, byte[] given) throws Exception {
    long deadlineNanos = System.nanoTime() + timeout().toNanos();
    for (int tries = 1; ; tries++) {
      Optional<Got<byte[]>> got = read(facts, target);
      Optional<Fact<byte[]>> old = got.isPresent() ? got.get().fact() : Optional.empty();
      byte[] next = old.isPresent() ? over(old.get(), given) : given;
      Optional<LeaseRef> kept =
          old.isEmpty() || noLease || lease != null ? Optional.empty() : old.get().lease();
      boolean keepsNothing = kept.isEmpty() && Arrays.equals(next, given);
      boolean isRetried =
          condition == null && got.isPresent() && !(keepsNothing && tries > CONDITIONAL_TRIES);
      // Without the old fields, --replicas can only create a fact.
      boolean isBlind =
          got.isEmpty() && body.replicas != null && !(expect() instanceof Expect.Absent);
      if (isBlind && condition != null) {
        throw mayNotRead();
      }
      Expect expect =
          isRetried ? Expect.unchanged(got.get()) : isBlind ? Expect.absent() : expect();
      try {
        return await(
            kept.isEmpty()
                ? facts
                    .raw()
                    .put(
                        target,
                        next,
                        new PutOptions(expect, Optional.ofNullable(lease), guards, noLease))
                : Bindings.put(
                    facts::get,
                    expect,
                    kept,
                    options -> facts.raw().put(target, next, options.guardedBy(guards))));
      } catch (CompareFailedException | AlreadyExistsException conflict) {
        if (!isRetried) {
          throw isBlind ? mayNotRead() : conflict;
        }
        if (System.nanoTime() - deadlineNanos > 0) {
          throw new CliException(
              Reason.OVERLOADED,
              "other writes to " + Printable.key(key) + " kept coming first",
              null);
        }
      } catch (ForbiddenException denied) {
        throw kept.isPresent() && denied.field().orElse("").startsWith("lease")
            ? mayNotBind(denied)
            : denied;
      }
    }
  }

  /** Empty if no fact can be replaced, or if the caller may not read it. */
  private Optional<Got<byte[]>> read(Facts facts, FactKey<byte[]> target) throws Exception {
    return condition != null && condition.absent
        ? Optional.empty()
        : await(Overwrite.read(facts, target));
  }

  private CliException mayNotRead() {
    return new CliException(
            Reason.FORBIDDEN,
            "--replicas needs the permission to read "
                + Printable.key(key)
                + ", to keep its other fields",
            null)
        .withAdvice(
            "Nothing was changed. Ask an admin for that permission, or replace the whole body with --json.");
  }

  private static CliException mayNotBind(ForbiddenException denied) {
    return new CliException(
            Reason.FORBIDDEN, "the fact is bound to a lease: " + denied.getMessage(), null)
        .withAdvice(
            "Nothing was changed. Ask an admin for that permission, or unbind the fact with --no-lease.");
  }

  private byte[] over(Fact<byte[]> old, byte[] given) {
    if (body.replicas != null) {
      return Overwrite.replicas(old, body.replicas);
    }
    return BodyFormat.kindOf(old.key().text()).equals(FactValues.CONFIG) && !isWholeBody
        ? Overwrite.config(old, given, namedFormat(given))
        : given;
  }

  /** A format that is only guessed from the value does not replace a stored content type. */
  private String namedFormat(byte[] given) {
    String file = Objects.requireNonNullElse(body.file, "");
    if (file.endsWith(".yaml") || file.endsWith(".yml")) {
      return "yaml";
    }
    if (file.endsWith(".properties")) {
      return "properties";
    }
    boolean isJson =
        BodyFormat.decode(FactValues.CONFIG, given)
            .path("contentType")
            .asString("")
            .contains("json");
    return isJson && (body.json != null || file.endsWith(".json")) ? "json" : "";
  }

  private Expect expect() {
    if (condition != null && condition.revision != null) {
      return Expect.revision(condition.revision);
    }
    return condition != null && condition.absent ? Expect.absent() : Expect.anything();
  }
}
