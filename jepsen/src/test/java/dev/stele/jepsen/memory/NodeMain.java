// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.memory;

import static java.nio.charset.StandardCharsets.UTF_8;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.ConfigLoader;
import dev.stele.server.boot.config.ConfigSources;
import dev.stele.server.memory.Account;
import dev.stele.server.memory.MemoryBudget;
import dev.stele.server.memory.Purpose;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.StateStore;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.BufferedReader;
import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.management.BufferPoolMXBean;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryType;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.ObjectMapper;

/**
 * The process of a {@link MeasuredNode}: a real node that also answers one command per line of its
 * standard input with one line of JSON. It exits when its input ends.
 */
public final class NodeMain {
  /** The gauges whose sum is the accounted memory. */
  private static final Pattern GAUGES = Pattern.compile("stele\\.memory\\.used.*");

  private static final long IDLE_POLL_MILLIS = 25;
  private static final long IDLE_MAX_ALLOCATED_BYTES = 48 << 10;
  private static final int IDLE_MAX_POLLS = 80;
  private static final int HOARD_BYTES = 16 << 20;

  private final AtomicReference<MeterRegistry> meters = new AtomicReference<>();
  private volatile CompletableFuture<Boolean> applying = CompletableFuture.completedFuture(true);
  private final StoreServer node;
  private final List<byte[]> hoarded = new ArrayList<>();
  private @Nullable Account filler;

  private NodeMain(List<String> settings) {
    node =
        StoreServer.start(
            ConfigLoader.load(ConfigSources.none().withOverrides(settings))
                .config()
                .withWholeHeap(),
            StoreServer.Options.embedded().withMeters(meters::set).withApplied(this::pausable));
  }

  /** The arguments are settings, as {@code key=value}. */
  public static void main(String[] settings) {
    PrintStream answers = System.out;
    System.setOut(System.err);
    ((Logger) LoggerFactory.getLogger("ROOT")).setLevel(Level.WARN);
    try (BufferedReader commands = new BufferedReader(new InputStreamReader(System.in, UTF_8))) {
      NodeMain main = new NodeMain(List.of(settings));
      ObjectMapper json = new ObjectMapper();
      for (String line = commands.readLine(); line != null; line = commands.readLine()) {
        answers.println(json.writeValueAsString(main.answer(line)));
      }
    } catch (IOException | InterruptedException | RuntimeException | LinkageError e) {
      e.printStackTrace(System.err);
    }
    Runtime.getRuntime().halt(0);
  }

  private Object answer(String command) throws InterruptedException {
    return switch (command) {
      case "ready" -> node.awaitReady(Duration.ofMinutes(2));
      case "leads" -> node.leadership().role() == Leadership.Role.LEADER;
      case "endpoints" -> Registrations.endpoints(node);
      case "level" -> Registrations.featureLevel(node);
      case "group" -> Registrations.groupId(node);
      case "raftId" -> Registrations.raftId(node);
      case "idle" -> awaitIdle();
      case "hoard" -> hoarded.add(new byte[HOARD_BYTES]);
      case "accounts" -> {
        // The oracle asks this once its clients have left.
        hoarded.clear();
        yield accounts();
      }
      case "evictEvents" -> {
        Registrations.evictEvents(node);
        yield true;
      }
      case "measure" -> measure();
      case "pause" -> {
        applying = new CompletableFuture<>();
        yield true;
      }
      case "paused" -> applying.getNumberOfDependents() > 0;
      case "resume" -> applying.complete(true);
      case "fill" -> {
        MemoryBudget budget = Registrations.budget(node);
        filler = budget.open("filler");
        filler.record(Purpose.RESPONSE, budget.shares().clients() / 8);
        yield filler.record(Purpose.REQUEST, budget.shares().clients() / 4 * 3) != null;
      }
      case "overdraft" -> {
        MemoryBudget budget = Registrations.budget(node);
        yield Registrations.largeBytes(budget) - budget.usageByCaller().getOrDefault("filler", 0L);
      }
      case "unfill" -> {
        Objects.requireNonNull(filler).close();
        yield true;
      }
      default -> throw new IllegalArgumentException("unknown command " + command);
    };
  }

  private StateStore pausable(StateStore store) {
    return (StateStore)
        Proxy.newProxyInstance(
            StateStore.class.getClassLoader(),
            new Class<?>[] {StateStore.class},
            (proxy, method, arguments) -> {
              if (method.getName().startsWith("commit")) {
                applying.join();
              }
              try {
                return method.invoke(store, arguments);
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
            });
  }

  /** Waits until the node allocates almost nothing. Returns false if it stays busy. */
  private static boolean awaitIdle() throws InterruptedException {
    var threads = (com.sun.management.ThreadMXBean) ManagementFactory.getThreadMXBean();
    long[] ids = threads.getAllThreadIds();
    long before = Arrays.stream(threads.getThreadAllocatedBytes(ids)).sum();
    for (int poll = 0; poll < IDLE_MAX_POLLS; poll++) {
      Thread.sleep(IDLE_POLL_MILLIS);
      long now = Arrays.stream(threads.getThreadAllocatedBytes(ids)).sum();
      if (now - before < IDLE_MAX_ALLOCATED_BYTES && !waitsForCpu()) {
        return true;
      }
      before = Arrays.stream(threads.getThreadAllocatedBytes(ids)).sum();
    }
    return false;
  }

  /** Whether Linux has another thread that is ready to run, as happens on a busy machine. */
  private static boolean waitsForCpu() {
    File[] tasks = new File("/proc/self/task").listFiles();
    return tasks != null && Arrays.stream(tasks).filter(NodeMain::isRunnable).count() > 1;
  }

  private static boolean isRunnable(File task) {
    try (InputStream stat = new FileInputStream(task + "/stat")) {
      String start = new String(stat.readNBytes(40), UTF_8);
      return start.contains(") R ") && !start.contains("Compile");
    } catch (IOException ended) {
      return false;
    }
  }

  private Map<String, Long> accounts() {
    Map<String, Long> accounts = new TreeMap<>();
    for (var meter : meters.get().getMeters()) {
      var id = meter.getId();
      if (meter instanceof Gauge gauge && GAUGES.matcher(id.getName()).matches()) {
        String pool = id.getTag("pool");
        String name = pool == null ? id.getName() : pool + "/" + id.getTag("purpose");
        accounts.merge(name, (long) gauge.value(), Long::sum);
      }
    }
    return accounts;
  }

  private Usage measure() {
    Map<String, Long> accounts = accounts();
    System.gc();
    long heap =
        ManagementFactory.getMemoryPoolMXBeans().stream()
            .filter(pool -> pool.getType() == MemoryType.HEAP)
            .mapToLong(pool -> pool.getCollectionUsage().getUsed())
            .sum();
    long direct =
        ManagementFactory.getPlatformMXBeans(BufferPoolMXBean.class).stream()
            .filter(pool -> pool.getName().equals("direct"))
            .mapToLong(BufferPoolMXBean::getMemoryUsed)
            .sum();
    // The node keeps running, so an account may have changed on either side of the collection.
    accounts().forEach((name, bytes) -> accounts.merge(name, bytes, Math::max));
    return new Usage(heap, direct, accounts);
  }
}
