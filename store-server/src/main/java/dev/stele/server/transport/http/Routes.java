// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/** The route table of a listener. It must not change once the listener has started. */
public final class Routes {
  private final Map<String, SortedMap<String, Route>> byPath = new HashMap<>();
  private final List<String> directories = new ArrayList<>();

  public Routes post(String path, Route route) {
    return add("POST", path, route);
  }

  /** The route also answers HEAD. */
  public Routes get(String path, Route route) {
    return add("HEAD", path, route).add("GET", path, route);
  }

  /** Serves {@code directory}, and each path that starts with it and has no route of its own. */
  public Routes under(String directory, Route route, String... methods) {
    directories.add(directory);
    for (String method : methods) {
      add(method, directory, route);
    }
    return this;
  }

  private Routes add(String method, String path, Route route) {
    if (byPath.computeIfAbsent(path, any -> new TreeMap<>()).putIfAbsent(method, route) != null) {
      throw new IllegalArgumentException(method + " " + path + " has two routes");
    }
    return this;
  }

  public Optional<Route> find(String method, String path) {
    return Optional.ofNullable(at(path).get(method));
  }

  /** The HTTP methods that {@code path} has routes for. */
  public SortedSet<String> methods(String path) {
    return new TreeSet<>(at(path).keySet());
  }

  private SortedMap<String, Route> at(String path) {
    SortedMap<String, Route> own = byPath.get(path);
    return own != null
        ? own
        : directories.stream()
            .filter(path::startsWith)
            .findFirst()
            .map(byPath::get)
            .orElse(Collections.emptySortedMap());
  }
}
