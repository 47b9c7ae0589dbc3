// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.patch;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.Optional;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.util.AwaitForSignal;
import org.jspecify.annotations.Nullable;

/**
 * The only class that uses private members of Ratis. It looks all of them up at once, so that an
 * incompatible Ratis fails at startup instead of during an election. Thread-safe.
 */
public final class RatisInternals {
  /** The patches rely on the locking of this version, which no lookup can check. */
  static final String VERSION = "3.3.0";

  /** Not a literal, because stele-testing relocates Ratis. */
  private static final String RATIS =
      RaftServer.class.getPackageName().replaceFirst("\\.server$", "");

  private static @Nullable RatisInternals verified;

  private final Method getRole;
  private final Method getState;
  private final Method startAsPeer;
  private final Field serverExecutor;
  private final Method transitionRole;
  private final Method getFollowerState;
  private final Method shutdownFollowerState;
  private final Field outstandingOp;
  private final Field configurationManager;
  private final Method addConfiguration;
  private final Method getUpdater;
  private final Field awaitForSignal;

  private RatisInternals(ClassLoader loader) throws ReflectiveOperationException {
    Class<?> division = type(loader, "RaftServerImpl");
    Class<?> role = type(loader, "RoleInfo");
    Class<?> state = type(loader, "ServerState");
    Class<?> manager = type(loader, "ConfigurationManager");
    Class<?> configuration = type(loader, "RaftConfigurationImpl");
    Class<?> updater = type(loader, "StateMachineUpdater");
    getRole = method(division, role, "getRole");
    getState = method(division, state, "getState");
    startAsPeer = method(division, void.class, "startAsPeer", RaftPeerRole.class);
    serverExecutor = field(division, ExecutorService.class, "serverExecutor");
    transitionRole = method(role, void.class, "transitionRole", RaftPeerRole.class);
    getFollowerState = method(role, Optional.class, "getFollowerState");
    shutdownFollowerState = method(role, CompletableFuture.class, "shutdownFollowerState");
    outstandingOp = field(type(loader, "FollowerState"), AtomicInteger.class, "outstandingOp");
    configurationManager = field(state, manager, "configurationManager");
    addConfiguration =
        method(manager, void.class, "addRaftConfigurationImpl", long.class, configuration);
    getUpdater = method(state, updater, "getStateMachineUpdater");
    awaitForSignal = field(updater, AwaitForSignal.class, "awaitForSignal");
  }

  /**
   * Verifies Ratis at the first call.
   *
   * @throws IllegalStateException if the Ratis on the class path is not the supported one
   */
  public static synchronized RatisInternals get() {
    if (verified == null) {
      verified = verify(RaftServer.class.getClassLoader());
    }
    return verified;
  }

  static RatisInternals verify(ClassLoader loader) {
    // Repackaging can drop the version. Then only the members are checked.
    String version = version(loader).orElse(VERSION);
    if (!version.equals(VERSION)) {
      throw unsupported("the class path has Ratis " + version, null);
    }
    try {
      return new RatisInternals(loader);
    } catch (ReflectiveOperationException | LinkageError e) {
      throw unsupported("the Ratis on the class path is incompatible (" + e + ")", e);
    }
  }

  private static IllegalStateException unsupported(String found, @Nullable Throwable cause) {
    return new IllegalStateException(
        ("Stele requires Apache Ratis %s, but %s. Use version %s of ratis-server and its"
                + " dependencies. See docs/internals/ratis-patches.md")
            .formatted(VERSION, found, VERSION),
        cause);
  }

  /** Not from the manifest, which is the application's in a merged jar. */
  static Optional<String> version(ClassLoader loader) {
    String resource = "META-INF/maven/" + RATIS + "/ratis-server/pom.properties";
    try (InputStream in = loader.getResourceAsStream(resource)) {
      Properties properties = new Properties();
      if (in != null) {
        properties.load(in);
      }
      return Optional.ofNullable(properties.getProperty("version"));
    } catch (IOException e) {
      throw new UncheckedIOException("cannot read " + resource, e);
    }
  }

  /** Starts a division that Ratis has left in the state STARTING. */
  public void start(Division division, RaftPeerRole role) throws IOException {
    call(startAsPeer, division, role);
  }

  /**
   * Changes only the role, and leaves its threads running. The caller holds the division's lock.
   */
  public void setRole(Division division, RaftPeerRole role) throws IOException {
    call(transitionRole, call(getRole, division), role);
  }

  /**
   * Counts the requests that a follower or learner is handling. It starts no election while the
   * count is above zero. Empty if the division has no follower thread.
   */
  public Optional<AtomicInteger> followerOperations(Division division) throws IOException {
    Optional<?> follower = (Optional<?>) call(getFollowerState, call(getRole, division));
    return follower.map(state -> (AtomicInteger) read(outstandingOp, state));
  }

  /** Stops the follower thread, if there is one. The caller holds the division's lock. */
  public void stopFollowerThread(Division division) throws IOException {
    call(shutdownFollowerState, call(getRole, division));
  }

  /** Replaces the current configuration in memory, if {@code update} returns a new one. */
  public void updateConfiguration(
      Division division, Function<RaftConfiguration, Optional<RaftConfiguration>> update)
      throws IOException {
    Object manager = read(configurationManager, call(getState, division));
    // Ratis changes configurations under this lock.
    synchronized (manager) {
      RaftConfiguration current = division.getRaftConf();
      Optional<RaftConfiguration> updated = update.apply(current);
      if (updated.isPresent()) {
        call(addConfiguration, manager, current.getLogEntryIndex(), updated.get());
      }
    }
  }

  /** Replaces the signal that wakes the apply thread of a started division. */
  public void setCommitSignal(Division division, AwaitForSignal signal) throws IOException {
    write(awaitForSignal, call(getUpdater, call(getState, division)), signal);
  }

  /** Wraps the executor in which the division completes requests from peers. */
  public void wrapExecutor(Division division, UnaryOperator<ExecutorService> wrap) {
    write(serverExecutor, division, wrap.apply((ExecutorService) read(serverExecutor, division)));
  }

  private static Class<?> type(ClassLoader loader, String name) throws ClassNotFoundException {
    return Class.forName(RATIS + ".server.impl." + name, false, loader);
  }

  private static Method method(Class<?> owner, Class<?> result, String name, Class<?>... parameters)
      throws NoSuchMethodException {
    Method method = owner.getDeclaredMethod(name, parameters);
    if (method.getReturnType() != result) {
      throw new NoSuchMethodException(method + " does not return " + result.getName());
    }
    method.setAccessible(true);
    return method;
  }

  private static Field field(Class<?> owner, Class<?> type, String name)
      throws NoSuchFieldException {
    Field field = owner.getDeclaredField(name);
    if (field.getType() != type) {
      throw new NoSuchFieldException(field + " is not of type " + type.getName());
    }
    field.setAccessible(true);
    return field;
  }

  private static Object call(Method method, Object target, Object... arguments) throws IOException {
    try {
      return method.invoke(target, arguments);
    } catch (InvocationTargetException e) {
      throw new IOException("Ratis failed in " + method.getName(), e.getCause());
    } catch (IllegalAccessException e) {
      throw new LinkageError(method + " was made accessible", e);
    }
  }

  private static Object read(Field field, Object target) {
    try {
      return field.get(target);
    } catch (IllegalAccessException e) {
      throw new LinkageError(field + " was made accessible", e);
    }
  }

  private static void write(Field field, Object target, Object value) {
    try {
      field.set(target, value);
    } catch (IllegalAccessException e) {
      throw new LinkageError(field + " was made accessible", e);
    }
  }
}
