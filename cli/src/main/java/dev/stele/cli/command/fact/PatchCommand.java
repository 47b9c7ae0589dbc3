// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.stele.cli.CliException;
import dev.stele.cli.StoreCommand;
import dev.stele.cli.command.Inputs;
import dev.stele.cli.output.Json;
import dev.stele.client.FactKey;
import dev.stele.client.StoreClient;
import dev.stele.server.api.text.KeyText;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code stele patch}. */
@Command(
    name = "patch",
    header = "Change some fields of a JSON value.",
    description =
        "Applies a merge patch (RFC 7386): objects are merged, null removes a field, and anything else replaces it. The write is a compare-and-swap that is retried after a conflict. A fact stays bound to its lease.",
    footer = "  stele patch desired/prod/web '{\"replicas\":5}'")
public final class PatchCommand extends StoreCommand {
  @Parameters(index = "0", paramLabel = "KEY", description = EtcdOption.KEY)
  private String key = "";

  @Parameters(index = "1", paramLabel = "JSON", description = "An object, or - for standard input.")
  private String text = "";

  @Mixin private EtcdOption etcd = new EtcdOption();

  private JsonNode patch = Json.object();

  @Override
  protected void prepare() {
    try {
      patch = Json.read(text.equals("-") ? Inputs.read(terminal(), "JSON", text) : text);
    } catch (JacksonException notJson) {
      throw CliException.badInput("JSON", Json.problem(notJson));
    }
    if (!patch.isObject()) {
      throw CliException.badInput(
          "JSON", "must be an object with the fields to change, such as {\"replicas\":5}");
    }
  }

  @Override
  protected int run(StoreClient client) throws Exception {
    FactKey<byte[]> target = etcd.key(key);
    long revision =
        await(
                client
                    .facts()
                    .update(
                        target,
                        old ->
                            patched(
                                target.text(), old.orElseThrow(() -> FactValues.notFound(key)))))
            .modRevision();
    return show(Json.object().put("revision", revision).put("key", key), "revision " + revision);
  }

  private byte[] patched(String stored, byte[] body) {
    byte[] value = FactValues.of(stored, body);
    JsonNode old =
        FactValues.json(value)
            .filter(JsonNode::isObject)
            .orElseThrow(() ->
                CliException.badInput("KEY", "the value of " + key + " is not a JSON object")
                    .withAdvice(
                        "Nothing was changed. Try: " + commandLine("edit", KeyText.shown(stored))));
    JsonNode merged =
        merge(old.deepCopy(), FactValues.isMessage(stored) ? withPrintedNames() : patch);
    if (merged.equals(old)) {
      return body;
    }
    boolean isIndented = new String(value, UTF_8).strip().contains("\n");
    String next =
        isIndented
            ? Json.pretty(merged)
            : Json.write(merged) + (value[value.length - 1] == '\n' ? "\n" : "");
    return FactValues.replace(stored, body, next.getBytes(UTF_8), "JSON");
  }

  /** A message takes spec_digest for specDigest. Nested names may be a map's keys, and stay. */
  private JsonNode withPrintedNames() {
    ObjectNode renamed = Json.object();
    for (Map.Entry<String, JsonNode> field : patch.properties()) {
      String name =
          Pattern.compile("_([a-z])")
              .matcher(field.getKey())
              .replaceAll(letter -> letter.group(1).toUpperCase(Locale.ROOT));
      renamed.set(name, field.getValue());
    }
    return renamed;
  }

  private static JsonNode merge(JsonNode target, JsonNode patch) {
    if (!patch.isObject()) {
      return patch;
    }
    ObjectNode merged = target instanceof ObjectNode object ? object : Json.object();
    for (Map.Entry<String, JsonNode> field : patch.properties()) {
      if (field.getValue().isNull()) {
        merged.remove(field.getKey());
      } else {
        merged.set(field.getKey(), merge(merged.path(field.getKey()), field.getValue()));
      }
    }
    return merged;
  }
}
