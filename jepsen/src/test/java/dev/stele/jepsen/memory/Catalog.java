// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.memory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.Message;
import dev.stele.jepsen.memory.Samples.Sample;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Stores the samples' data in a cluster, and turns samples into shapes by trying each once. */
final class Catalog {
  private static final Pattern IN_BAND_ERROR =
      Pattern.compile("refused\"?:? ?\\{|canceled\"?: ?true|error_response");
  private static final Pattern MALFORMED =
      Pattern.compile(
          "^(INVALID_ARGUMENT|UNIMPLEMENTED|PERMISSION_DENIED|UNAUTHENTICATED|no response)|INVALID_FIELD");
  private static final Pattern TOKEN = Pattern.compile("token: (\\d+)");
  private static final int SETUP_IN_FLIGHT_BYTES = 2 << 20;

  /** The request line is limited to 16 KiB. */
  private static final int TARGET_MAX_CHARS = 15_000;

  private final Clients clients;
  private final List<Endpoint> endpoints;
  private final Samples samples;
  private final String node;
  private final int port;
  private final Map<String, Message> largest = new HashMap<>();
  private final List<String> rejected = new ArrayList<>();
  private final Map<Endpoint, Map<String, Optional<Shape>>> shapes = new HashMap<>();

  /**
   * @param port the first port of a node
   */
  Catalog(Clients clients, List<Endpoint> endpoints, Samples samples, String node, int port) {
    this.node = node;
    this.clients = clients;
    this.endpoints = endpoints;
    this.samples = samples;
    this.port = port;
    samples.define("port", port);
    samples.define("raft", port + 1);
    samples.setup().forEach(this::store);
  }

  private void store(Sample sample) {
    Endpoint endpoint = grpc(sample.subject());
    int count = sample.option("count").map(Integer::parseInt).orElse(1);
    IntFunction<Call.Request> requests = requests(endpoint, sample, Encoding.PLAIN);
    long batch = Math.min(200, SETUP_IN_FLIGHT_BYTES / requests.apply(0).bytes());
    try (Clients.Connection connection = connect(endpoint)) {
      for (int first = 0; first < count; first += (int) batch) {
        List<Call> calls =
            IntStream.range(first, count)
                .limit(batch)
                .mapToObj(requests)
                .map(connection::send)
                .toList();
        for (Call call : calls) {
          assertThat(outcome(call)).as("%s: %s", sample, call.detail()).isEqualTo(Call.OK);
        }
        Matcher token = TOKEN.matcher(calls.get(0).detail());
        sample
            .option("token")
            .filter(name -> token.find())
            .ifPresent(name -> samples.define(name, token.group(1)));
      }
    }
  }

  Endpoint grpc(String rpc) {
    return endpoints.stream()
        .filter(it -> it.grpc() && it.rpc().equals(rpc))
        .findFirst()
        .orElseThrow();
  }

  /** A request in the notation of {@code samples.txt}. */
  Call.Request request(String rpc, String text) {
    return requests(grpc(rpc), new Sample(rpc, "", List.of(), text), Encoding.PLAIN).apply(0);
  }

  List<String> sampleNames(Endpoint endpoint) {
    return samples.of(endpoint).stream()
        .map(Sample::shape)
        .limit(isAlias(endpoint) ? 1 : Long.MAX_VALUE)
        .toList();
  }

  /** The names of the shapes that may be derived from the smallest sample. */
  List<String> generatedNames(Endpoint endpoint) {
    Sample min = samples.of(endpoint).get(0);
    Stream<?> encodings =
        Arrays.stream(Encoding.values())
            .filter(it -> it != Encoding.PLAIN && it.appliesTo(endpoint));
    boolean grows =
        !endpoint.rpc().isEmpty()
            && !endpoint.streamsResponses()
            && !min.has("admin")
            && !min.has("waits");
    return Stream.concat(encodings, Arrays.stream(Growth.values()).filter(it -> grows))
        .filter(any -> !isAlias(endpoint))
        .map(Object::toString)
        .toList();
  }

  /** The shapes of {@code endpoint} that applications send, as opposed to operators and peers. */
  List<Shape> clientShapes(Endpoint endpoint) {
    if (endpoint.rpc().startsWith("stele.peer.") || samples.of(endpoint).get(0).has("admin")) {
      return List.of();
    }
    return Stream.of(sampleNames(endpoint), generatedNames(endpoint))
        .flatMap(List::stream)
        .filter(name -> !name.equals(Encoding.BATCH.toString()))
        .flatMap(name -> shape(endpoint, name).stream())
        .toList();
  }

  /** Whether another route differs only in its path, or also sends the body. */
  private boolean isAlias(Endpoint endpoint) {
    if (endpoint.verb().equals("HEAD")) {
      return true;
    }
    return !endpoint.rpc().isEmpty()
        && endpoints.subList(0, endpoints.indexOf(endpoint)).stream()
            .anyMatch(it ->
                it.rpc().equals(endpoint.rpc())
                    && it.verb().equals(endpoint.verb())
                    && it.listener() == endpoint.listener());
  }

  /** The samples that the node has rejected so far, although they should be valid. */
  List<String> rejected() {
    return List.copyOf(rejected);
  }

  /** Empty if the endpoint has no such request. */
  Optional<Shape> shape(Endpoint endpoint, String name) {
    Map<String, Optional<Shape>> own = shapes.computeIfAbsent(endpoint, any -> new HashMap<>());
    if (!own.containsKey(name)) {
      own.put(name, create(endpoint, name));
    }
    return own.get(name);
  }

  private Optional<Shape> create(Endpoint endpoint, String name) {
    for (Sample sample : samples.of(endpoint)) {
      if (sample.shape().equals(name)) {
        return tried(endpoint, name, sample, requests(endpoint, sample, Encoding.PLAIN), 0);
      }
    }
    Sample min = samples.of(endpoint).get(0);
    String constant = name.toUpperCase(Locale.ROOT).replace('-', '_');
    if (Arrays.stream(Growth.values()).anyMatch(it -> it.name().equals(constant))) {
      return grown(endpoint, min, Growth.valueOf(constant));
    }
    Encoding encoding = Encoding.valueOf(constant);
    return tried(endpoint, name, min, requests(endpoint, min, encoding), encoding.expandedBytes());
  }

  private Optional<Shape> grown(Endpoint endpoint, Sample min, Growth growth) {
    Message smallest = samples.messages(min, endpoint.request(), 0).get(0);
    Message request =
        largest.computeIfAbsent(
            min.subject() + growth, any -> search(grpc(min.subject()), smallest, growth));
    Call.Request encoded = Encoding.PLAIN.encode(node, endpoint, List.of(request));
    return request.equals(smallest)
        ? Optional.empty()
        : tried(endpoint, growth.toString(), min, number -> encoded, 0);
  }

  private Message search(Endpoint endpoint, Message smallest, Growth growth) {
    try (Clients.Connection connection = connect(endpoint)) {
      Function<Message, String> send =
          it -> outcome(connection.send(Encoding.PLAIN.encode(node, endpoint, List.of(it))));
      String usual = send.apply(smallest);
      return growth.grow(smallest, it -> send.apply(it).equals(usual));
    }
  }

  private Optional<Shape> tried(
      Endpoint endpoint,
      String name,
      Sample sample,
      IntFunction<Call.Request> requests,
      long moreBytes) {
    Call.Request request = requests.apply(0);
    if (request.target().length() > TARGET_MAX_CHARS) {
      return Optional.empty();
    }
    try (Clients.Connection connection = connect(endpoint)) {
      Call call = connection.send(request);
      if (sample.has("waits")) {
        // Calls on one connection start in order, so an invalid one ends before this one does.
        outcome(
            connection.send(
                Encoding.PLAIN.encode(
                    node, Endpoint.page(endpoint.listener(), "GET", "/"), List.of())));
      } else if (endpoint.streamsResponses()) {
        await()
            .pollInterval(Duration.ofMillis(2))
            .atMost(Duration.ofSeconds(30))
            .alias(endpoint + " " + name)
            .until(() -> call.outcome.isDone() || call.receivedBytes.get() > 0);
      } else {
        outcome(call);
      }
      String outcome = call.outcome.getNow(Call.OK);
      boolean isValid = outcome.equals(Call.OK) && !IN_BAND_ERROR.matcher(call.detail()).find();
      boolean failsAsIntended =
          sample.has("refused")
              || (sample.has("fails") && !MALFORMED.matcher(outcome + call.detail()).find());
      if (!isValid && !failsAsIntended && name.equals(sample.shape())) {
        rejected.add("%s %s: %s %s".formatted(endpoint, name, outcome, call.detail()));
      }
      long response =
          sample.option("response").map(Long::parseLong).orElse(call.receivedBytes.get());
      return Optional.of(
          new Shape(
              endpoint, name, sample, requests, outcome, request.bytes() + response + moreBytes));
    }
  }

  private IntFunction<Call.Request> requests(Endpoint endpoint, Sample sample, Encoding encoding) {
    IntFunction<Call.Request> encode =
        number ->
            endpoint.rpc().isEmpty()
                ? encoding.encodePage(node, endpoint, Samples.urlAndBody(sample))
                : encoding.encode(
                    node, endpoint, samples.messages(sample, endpoint.request(), number));
    if (sample.text().contains("$n")) {
      Map<Integer, Call.Request> known = new HashMap<>();
      return number -> known.computeIfAbsent(number, encode::apply);
    }
    Call.Request only = encode.apply(0);
    return number -> only;
  }

  private Clients.Connection connect(Endpoint endpoint) {
    return clients.connect(port, endpoint.listener(), false, Behavior.NORMAL);
  }

  static String outcome(Call call) {
    return call.outcome.copy().completeOnTimeout("no response", 30, TimeUnit.SECONDS).join();
  }
}
