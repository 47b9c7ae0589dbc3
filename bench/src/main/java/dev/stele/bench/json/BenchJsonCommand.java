// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.json;

import com.google.protobuf.ByteString;
import dev.stele.bench.load.ReportLines;
import dev.stele.cli.CliCommand;
import dev.stele.cli.CliException;
import dev.stele.cli.ExitCode;
import dev.stele.proto.v1.DeleteRequest;
import dev.stele.proto.v1.FactsGrpc;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import org.HdrHistogram.Histogram;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code stele bench json}. */
@Command(
    name = "json",
    header = "Compare the latency of the JSON API with that of gRPC.",
    description =
        "One client puts and gets a 256-byte document at one node, without TLS. It alternates"
            + " between the protocols in every round, so other load on the machine affects both"
            + " alike.",
    footer = "  stele bench json --grpc 127.0.0.1:7410 --url http://127.0.0.1:7414")
public final class BenchJsonCommand extends CliCommand {
  private static final int DOCUMENT_BYTES = 256;

  private final Random random = new Random(1);

  @Option(
      names = "--grpc",
      paramLabel = "HOST:PORT",
      description = "The node's api.listen (default: 127.0.0.1:7400).")
  private String address = "127.0.0.1:7400";

  @Option(
      names = "--url",
      paramLabel = "URL",
      description = "The same node's web.listen (default: http://127.0.0.1:7404).")
  private URI url = URI.create("http://127.0.0.1:7404");

  @Option(
      names = "--warm-up",
      paramLabel = "DURATION",
      description = "The time before the measurement (default: 30s).")
  private Duration warmUp = Duration.ofSeconds(30);

  @Option(
      names = {"--duration", "--for"},
      paramLabel = "DURATION",
      description = "The measurement time (default: 30s).")
  private Duration duration = Duration.ofSeconds(30);

  /** The latencies of one protocol, in nanoseconds. */
  private record Side(Caller caller, Histogram puts, Histogram gets) {
    Side(Caller caller) {
      this(caller, new Histogram(3), new Histogram(3));
    }
  }

  @Override
  public Integer call() {
    if (!"http".equals(url.getScheme()) || url.getHost() == null) {
      throw CliException.badInput("--url", "must be http://HOST:PORT, but is " + url);
    }
    ManagedChannel channel =
        NettyChannelBuilder.forTarget(address).usePlaintext().directExecutor().build();
    Caller.Grpc grpc = new Caller.Grpc(FactsGrpc.newBlockingStub(channel));
    Caller json = new Caller.Json(url);
    try {
      String node = sameNode(grpc, json);
      run(grpc, json, warmUp);
      List<Side> sides = run(grpc, json, duration);
      terminal().out().print(report(node, sides.get(0), sides.get(1)));
      terminal().out().flush();
      var unused =
          grpc.timed()
              .delete(
                  DeleteRequest.newBuilder().setKey(ByteString.copyFromUtf8(Caller.KEY)).build());
      return ExitCode.OK;
    } catch (IOException e) {
      throw CliException.unavailable("a call to " + url + " failed: " + e.getMessage());
    } catch (StatusRuntimeException e) {
      throw CliException.unavailable("a call to " + address + " failed: " + e.getMessage());
    } finally {
      channel.shutdownNow();
    }
  }

  private String sameNode(Caller grpc, Caller json) throws IOException {
    String node = grpc.get().node();
    String other = json.get().node();
    if (!node.equals(other)) {
      throw CliException.badInput(
          "--url", "is node " + other + ", but --grpc is node " + node + ": name one node");
    }
    return node;
  }

  /** The order is random, so that neither protocol always follows the other's write. */
  private List<Side> run(Caller grpc, Caller json, Duration time) throws IOException {
    List<Side> sides = List.of(new Side(grpc), new Side(json));
    long end = System.nanoTime() + time.toNanos();
    do {
      int first = random.nextInt(2);
      putAndGet(sides.get(first));
      putAndGet(sides.get(1 - first));
    } while (System.nanoTime() - end < 0);
    return sides;
  }

  private void putAndGet(Side side) throws IOException {
    byte[] document = new byte[DOCUMENT_BYTES];
    random.nextBytes(document);
    long start = System.nanoTime();
    side.caller().put(document);
    long written = System.nanoTime();
    Caller.Read read = side.caller().get();
    side.gets().recordValue(System.nanoTime() - written);
    side.puts().recordValue(written - start);
    if (!read.document().equals(ByteString.copyFrom(document))) {
      throw CliException.unavailable(
          "a get of " + Caller.KEY + " did not return the last put: stop its other writers");
    }
  }

  private static String report(String node, Side grpc, Side json) {
    StringBuilder text = new StringBuilder();
    ReportLines.line(text, "%,d rounds at node %s", grpc.puts().getTotalCount(), node);
    ReportLines.line(text, "%-8s %10s %10s %10s", "", "gRPC", "JSON", "JSON/gRPC");
    for (int percentile : new int[] {50, 99}) {
      text.append(row("put", percentile, grpc.puts(), json.puts()));
      text.append(row("get", percentile, grpc.gets(), json.gets()));
    }
    return text.toString();
  }

  private static String row(String operation, int percentile, Histogram grpc, Histogram json) {
    double base = grpc.getValueAtPercentile(percentile) / 1e6;
    double other = json.getValueAtPercentile(percentile) / 1e6;
    return String.format(
        Locale.ROOT,
        "%s p%d  %7.3f ms %7.3f ms %10.2f\n",
        operation,
        percentile,
        base,
        other,
        other / base);
  }
}
