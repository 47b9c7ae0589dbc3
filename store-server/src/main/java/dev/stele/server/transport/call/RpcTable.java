// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.server.common.Lazy;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The RPCs of a listener. A service's rows are built on first use, because they load the classes of
 * all its messages. Thread-safe once all services are added.
 */
public final class RpcTable {
  private final Map<String, Lazy<List<Rpc>>> services = new LinkedHashMap<>();
  private final Map<String, Rpc> byPath = new ConcurrentHashMap<>();

  /** A table of rows that are already built. */
  public static RpcTable of(List<Rpc> rpcs) {
    RpcTable table = new RpcTable().add("", () -> rpcs);
    for (Rpc rpc : rpcs) {
      table.byPath.put("/" + rpc.name(), rpc);
    }
    return table;
  }

  /**
   * @param service its full name
   * @param rows may run on an event loop. It must not register metrics, which exist from the start
   */
  public RpcTable add(String service, Supplier<List<Rpc>> rows) {
    services.put(service, new Lazy<>(rows));
    return this;
  }

  /** The rows of {@code service}; none if it was not added. */
  public List<Rpc> load(String service) {
    Lazy<List<Rpc>> rows = services.get(service);
    return rows == null ? List.of() : rows.get();
  }

  /** All rows. */
  public List<Rpc> loadAll() {
    return services.values().stream().flatMap(rows -> rows.get().stream()).toList();
  }

  /**
   * @param path as in gRPC: {@code /SERVICE/METHOD}
   */
  public @Nullable Rpc find(String path) {
    Rpc found = byPath.get(path);
    if (found != null || path.lastIndexOf('/') < 1) {
      return found;
    }
    for (Rpc rpc : load(path.substring(1, path.lastIndexOf('/')))) {
      byPath.put("/" + rpc.name(), rpc);
    }
    return byPath.get(path);
  }
}
