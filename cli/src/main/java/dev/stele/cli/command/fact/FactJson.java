// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import dev.stele.cli.Moment;
import dev.stele.cli.output.BodyFormat;
import dev.stele.cli.output.Json;
import dev.stele.client.Fact;
import dev.stele.client.FactChange;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.OperationResult;
import dev.stele.client.ReadMode;
import dev.stele.client.StoreClient;
import dev.stele.client.TxnResult;
import dev.stele.client.error.SteleException;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.kind.KindPolicy.BodyType;
import dev.stele.server.core.model.KindNames;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.function.Function;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** The JSON format of the store's responses. Field names and their order are a contract. */
public final class FactJson {
  /** The field that says who made a change. */
  public static final String BY = "by";

  /** The field that says when. */
  public static final String TIME = "time";

  /**
   * Marks an etcd value that is itself the JSON {@code {"base64": …}}. Without this field, an
   * import of a listing stores the bytes that such a body stands for.
   */
  static final String LITERAL = "literal";

  /** The exact text of a body that JSON tools would reformat, for 'stele import'. */
  static final String ORIGINAL = "original";

  private final Function<Fact<byte[]>, JsonNode> bodies;

  FactJson(BodyViews bodies) {
    this(bodies::of);
  }

  /** Renders bodies with {@code bodies}. */
  public FactJson(Function<Fact<byte[]>, JsonNode> bodies) {
    this.bodies = bodies;
  }

  /** What 'stele get --value' prints. */
  public static byte[] value(Fact<byte[]> fact) {
    return FactValues.of(fact);
  }

  /** A fact with its body. */
  public ObjectNode fact(Fact<byte[]> fact) {
    return fact(fact, true);
  }

  ObjectNode fact(Fact<byte[]> fact, boolean withBody) {
    return origin(fact.by(), fact.time(), withoutOrigin(fact, withBody));
  }

  /** A fact without its author and time. */
  public ObjectNode withoutOrigin(Fact<byte[]> fact, boolean withBody) {
    String kind = BodyFormat.kindOf(fact.key().text());
    ObjectNode node = Json.object().put("key", fact.key().text()).put("kind", kind);
    if (withBody) {
      JsonNode body = bodies.apply(fact);
      node.set("body", body);
      // Members have long numbers, but an import never writes a bound fact.
      if (!BodyFormat.isBuiltIn(kind) || fact.lease().isEmpty()) {
        BodyFields.original(kind, body, fact.body()).ifPresent(text -> node.put(ORIGINAL, text));
      }
    }
    if (kind.equals(KindNames.ETCD)
        && BodyFields.isWrapped(node.path("body"))
        && !node.get("body").equals(BodyFormat.base64(fact.body()))) {
      node.put(LITERAL, true);
    }
    node.put("createRevision", fact.createRevision())
        .put("modRevision", fact.modRevision())
        .put("version", fact.version());
    fact.lease().ifPresent(lease -> node.set("lease", Json.lease(lease)));
    return node;
  }

  /** Adds the author and the time of a change, each if it is known. */
  static ObjectNode origin(String by, Optional<Instant> time, ObjectNode node) {
    if (!by.isEmpty()) {
      node.put(BY, by);
    }
    return time.isEmpty() ? node : node.put(TIME, Moment.show(time));
  }

  ObjectNode change(FactChange<byte[]> change) {
    ObjectNode node =
        Json.object()
            .put("revision", change.revision())
            .put("type", change.fact().isPresent() ? "PUT" : "DELETE");
    change.fact().ifPresent(fact -> node.set("fact", fact(fact)));
    return origin(
        change.by(), change.time(), node.put("previousRevision", change.previousRevision()));
  }

  ObjectNode txn(TxnResult result, List<Boolean> withBodies) {
    ObjectNode node =
        Json.object().put("revision", result.revision()).put("succeeded", result.succeeded());
    ArrayNode results = node.putArray("results");
    for (int i = 0; i < result.results().size(); i++) {
      results.add(step(result.results().get(i), withBodies.get(i)));
    }
    return node.put("duplicate", result.duplicate());
  }

  private ObjectNode step(OperationResult result, boolean withBodies) {
    ObjectNode step = Json.object();
    switch (result) {
      case OperationResult.Put _ -> step.putObject("put");
      case OperationResult.Delete delete -> step.putObject("delete").put("deleted", delete.count());
      case OperationResult.Get get ->
          step.putObject("get").set("fact", get.fact().map(this::fact).orElse(null));
      case OperationResult.Listed listed -> {
        ObjectNode list = step.putObject("list");
        ArrayNode facts = list.putArray("facts");
        listed.facts().forEach(fact -> facts.add(fact(fact, withBodies)));
        list.put("more", listed.more());
      }
    }
    return step;
  }

  /**
   * Renders bodies for display. The type of a user-defined kind is in its policy, which is fetched
   * once from whichever node responds first. Raw bytes must not be shown as JSON just because they
   * parse as JSON.
   */
  static final class BodyViews {
    private final StoreClient client;
    private final Map<String, Boolean> bytes = new HashMap<>();

    BodyViews(StoreClient client) {
      this.client = client;
    }

    /** The body of {@code fact} as JSON; defined for every body. */
    JsonNode of(Fact<byte[]> fact) {
      String kind = BodyFormat.kindOf(fact.key().text());
      boolean builtIn = BodyFormat.isBuiltIn(kind);
      if (kind.equals(KindNames.ETCD)) {
        return BodyFormat.decode(kind, fact.body());
      }
      return !builtIn && bytes.computeIfAbsent(kind, this::isBytes)
          ? BodyFormat.base64(fact.body())
          : BodyFormat.decode(kind, fact.body());
    }

    /** The body for people: a value that is text is shown without its wrapper and base64. */
    JsonNode readable(Fact<byte[]> fact) {
      return FactValues.text(FactValues.of(fact)).isPresent() ? FactValues.shown(fact) : of(fact);
    }

    /** Without a response, the type is inferred from the body, which is shown in any case. */
    private boolean isBytes(String kind) {
      FactKey<KindPolicy> key = Keys.kind(kind);
      try {
        Optional<Fact<KindPolicy>> policy = client.facts().get(key, ReadMode.local()).join().fact();
        return policy.map(fact -> fact.body().bodyType() == BodyType.BYTES).orElse(false);
      } catch (CompletionException | SteleException unanswered) {
        return false;
      }
    }
  }
}
