// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.diagnostics;

import dev.stele.proto.v1.DumpFile;
import dev.stele.server.common.WorkerThread;
import dev.stele.server.request.SupportInfo;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadInfo;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/** A node's files for a support bundle. None is made from the store's facts or from credentials. */
final class NodeDump {
  static final int FILE_MAX_CHARS = 1 << 20;
  private static final int FRAMES_MAX = 64;

  private NodeDump() {}

  /** Uses a thread of its own: a thread dump matters most when the readers are stuck. */
  static CompletableFuture<List<DumpFile>> collect(MeterRegistry meters, SupportInfo support) {
    return CompletableFuture.supplyAsync(
        () -> files(meters, support),
        task -> WorkerThread.named("stele-dump").newThread(task).start());
  }

  private static List<DumpFile> files(MeterRegistry meters, SupportInfo support) {
    StringBuilder lines = new StringBuilder();
    support
        .settings()
        .forEach((key, value) -> lines.append(key).append(" = ").append(value).append('\n'));
    String metrics = meters instanceof PrometheusMeterRegistry registry ? registry.scrape() : "";
    List<String> log = support.logLines().map(Supplier::get).orElse(List.of());
    return List.of(
        file("settings.txt", lines.toString()),
        file("system.txt", system()),
        file("metrics.txt", metrics),
        file("threads.txt", threads()),
        file("log.txt", log.stream().map(line -> line + "\n").collect(Collectors.joining())));
  }

  static DumpFile file(String name, String text) {
    DumpFile.Builder file = DumpFile.newBuilder().setName(name).setText(text);
    if (text.isEmpty()) {
      file.setProblem("the node has recorded none, or is embedded in an application");
    } else if (text.length() > FILE_MAX_CHARS) {
      file.setText(text.substring(0, FILE_MAX_CHARS))
          .setProblem("truncated from " + text.length() + " characters");
    }
    return file.build();
  }

  /** Omits the JVM's arguments and environment, which may contain secrets. */
  private static String system() {
    StringBuilder text = new StringBuilder();
    for (String key : List.of("java.version", "java.vendor", "os.name", "os.version", "os.arch")) {
      text.append(key).append(" = ").append(System.getProperty(key)).append('\n');
    }
    return text.toString();
  }

  private static String threads() {
    StringBuilder text = new StringBuilder();
    for (ThreadInfo thread :
        ManagementFactory.getThreadMXBean().dumpAllThreads(false, false, FRAMES_MAX)) {
      text.append(thread.getThreadName()).append(": ").append(thread.getThreadState());
      if (thread.getLockOwnerName() != null) {
        text.append(" on ").append(thread.getLockName());
        text.append(", held by ").append(thread.getLockOwnerName());
      }
      for (StackTraceElement frame : thread.getStackTrace()) {
        text.append("\n\tat ").append(frame);
      }
      text.append("\n\n");
    }
    return text.toString();
  }
}
