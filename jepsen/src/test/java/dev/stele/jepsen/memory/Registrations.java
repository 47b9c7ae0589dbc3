// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.memory;

import com.google.protobuf.Descriptors.MethodDescriptor;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.memory.MemoryBudget;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.PeerQueries;
import dev.stele.server.port.StateStore;
import dev.stele.server.transport.call.RpcTable;
import io.grpc.protobuf.ProtoMethodDescriptorSupplier;
import io.netty.channel.Channel;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.net.InetSocketAddress;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Finds what a running node serves by walking its objects, so that no list of methods needs to be
 * maintained. It matches the server's internal classes by name.
 */
final class Registrations {
  private Registrations() {}

  /** Every method and route of every listener. */
  static List<Endpoint> endpoints(StoreServer node) {
    int firstPort = node.apiAddress().port();
    List<Endpoint> all = new ArrayList<>();
    for (Object listener : reachable(node, named("SiteListener"))) {
      Channel channel = (Channel) field(listener, "listener");
      int port = ((InetSocketAddress) channel.localAddress()).getPort();
      addSite(
          Endpoint.Listener.at(port - firstPort), reachable(channel, named("Site")).get(0), all);
    }
    return all;
  }

  static int featureLevel(StoreServer node) {
    return ((StateStore) reachable(node, StateStore.class::isInstance).get(0))
        .meta()
        .featureLevel();
  }

  static MemoryBudget budget(StoreServer node) {
    return (MemoryBudget) field(reachable(node, named("RequestLayer")).get(0), "memory");
  }

  /** What the clients' pool holds in large messages. */
  static long largeBytes(MemoryBudget budget) {
    synchronized (budget) {
      Object pool = field(budget, "clients");
      return (Long) field(field(pool, "requests"), "used")
          + (Long) field(field(pool, "responses"), "used");
    }
  }

  /** Empties the buffer of recent events, in the way that its readers may evict a revision. */
  static void evictEvents(StoreServer node) {
    Object buffer = field(reachable(node, named("WatchFeed")).get(0), "buffer");
    AtomicReferenceArray<?> slots = (AtomicReferenceArray<?>) field(buffer, "slots");
    for (int i = 0; i < slots.length(); i++) {
      Object revision = slots.getAndSet(i, null);
      if (revision != null) {
        call(field(revision, "weight"), "release");
      }
    }
  }

  static String raftId(StoreServer node) {
    return ((PeerIdentity) reachable(node, PeerIdentity.class::isInstance).get(0)).raftId();
  }

  static String groupId(StoreServer node) {
    return ((PeerQueries) reachable(node, PeerQueries.class::isInstance).get(0)).groupId();
  }

  private static void addSite(Endpoint.Listener listener, Object site, List<Endpoint> all) {
    if ((Boolean) field(site, "servesGrpc")) {
      for (Object rpc : ((RpcTable) field(site, "rpcs")).loadAll()) {
        all.add(grpc(listener, (io.grpc.MethodDescriptor<?, ?>) field(rpc, "method")));
      }
    }
    Map<?, ?> byPath = (Map<?, ?>) field(field(site, "routes"), "byPath");
    for (Map.Entry<?, ?> path : byPath.entrySet()) {
      for (Map.Entry<?, ?> route : ((Map<?, ?>) path.getValue()).entrySet()) {
        String verb = (String) route.getKey();
        String name = (String) path.getKey();
        all.add(
            named("Rpc").test(route.getValue())
                ? Endpoint.of(listener, verb, name, schema(field(route.getValue(), "method")))
                : Endpoint.page(listener, verb, name));
      }
    }
  }

  private static Endpoint grpc(Endpoint.Listener listener, io.grpc.MethodDescriptor<?, ?> method) {
    return Endpoint.of(listener, Endpoint.GRPC, "/" + method.getFullMethodName(), schema(method));
  }

  private static MethodDescriptor schema(Object method) {
    Object schema = ((io.grpc.MethodDescriptor<?, ?>) method).getSchemaDescriptor();
    return ((ProtoMethodDescriptorSupplier) schema).getMethodDescriptor();
  }

  private static Predicate<Object> named(String simpleName) {
    return object -> object.getClass().getSimpleName().equals(simpleName);
  }

  /** The matching objects, nearest first. */
  private static List<Object> reachable(Object root, Predicate<Object> matches) {
    List<Object> found = new ArrayList<>();
    Set<Object> seen = Collections.newSetFromMap(new IdentityHashMap<>());
    Deque<Object> queue = new ArrayDeque<>(List.of(root));
    while (!queue.isEmpty()) {
      Object next = queue.remove();
      if (matches.test(next)) {
        found.add(next);
      } else {
        references(next).stream().filter(it -> it != null && seen.add(it)).forEach(queue::add);
      }
    }
    return found;
  }

  private static List<?> references(Object object) {
    if (object instanceof CopyOnWriteArrayList<?> list) {
      return List.copyOf(list);
    }
    if (object instanceof Optional<?> optional) {
      return optional.stream().toList();
    }
    List<@Nullable Object> values = new ArrayList<>();
    // An event loop leads to the channels of other listeners.
    for (Class<?> type = object.getClass();
        !(object instanceof Executor)
            && type.getName().matches("(dev\\.stele|io\\.grpc|io\\.netty)\\..*");
        type = type.getSuperclass()) {
      for (Field field : type.getDeclaredFields()) {
        if (!Modifier.isStatic(field.getModifiers()) && !field.getType().isPrimitive()) {
          values.add(read(field, object));
        }
      }
    }
    return Collections.unmodifiableList(values);
  }

  private static Object field(Object object, String name) {
    try {
      return Objects.requireNonNull(read(object.getClass().getDeclaredField(name), object));
    } catch (NoSuchFieldException e) {
      throw new LinkageError(object.getClass() + " no longer has the field " + name, e);
    }
  }

  private static void call(Object object, String name) {
    try {
      Method method = object.getClass().getDeclaredMethod(name);
      method.setAccessible(true);
      method.invoke(object);
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("cannot call " + name + " of " + object.getClass(), e);
    }
  }

  private static @Nullable Object read(Field field, Object object) {
    try {
      field.setAccessible(true);
      return field.get(object);
    } catch (IllegalAccessException e) {
      throw new LinkageError("cannot read " + field, e);
    }
  }
}
