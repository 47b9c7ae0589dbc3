// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.patch;

import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Optional;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionProperties;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.raftlog.segmented.LogSegment;
import org.apache.ratis.server.raftlog.segmented.SegmentedRaftLog;
import org.apache.ratis.util.AwaitForSignal;
import org.apache.ratis.util.Timestamp;
import org.jspecify.annotations.Nullable;

/**
 * The only class that uses private members of Ratis. It looks all of them up at once, so that an
 * incompatible Ratis fails at startup instead of during an election. Thread-safe.
 */
public final class RatisInternals {
  /** The patches rely on the locking of this version, which no lookup can check. */
  static final String VERSION = "3.3.1";

  /** Not a literal, because stele-testing relocates Ratis. */
  private static final String RATIS =
      RaftServer.class.getPackageName().replaceFirst("\\.server$", "");

  private static @Nullable RatisInternals verified;

  private final Method getRole;
  private final Method getState;
  private final Method startAsPeer;
  private final Field serverExecutor;
  private final Field divisionProperties;
  private final Method transitionRole;
  private final Method getFollowerState;
  private final Field outstandingOp;
  private final Field configurationManager;
  private final Method addConfiguration;
  private final Method getUpdater;
  private final Field awaitForSignal;
  private final Method changeToFollower;
  private final Method getVotedFor;
  private final Method grantVote;
  private final Method persistMetadata;
  private final Field lastRpcTime;
  private final Method getLeaderState;
  private final Method checkLeadership;
  private final Method catchUp;
  private final Field stagingState;
  private final Method failStaging;
  private final Field noProgress;
  private final LogMembers log;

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
    divisionProperties = field(division, DivisionProperties.class, "divisionProperties");
    transitionRole = method(role, void.class, "transitionRole", RaftPeerRole.class);
    getFollowerState = method(role, Optional.class, "getFollowerState");
    outstandingOp = field(type(loader, "FollowerState"), AtomicInteger.class, "outstandingOp");
    configurationManager = field(state, manager, "configurationManager");
    addConfiguration =
        method(manager, void.class, "addRaftConfigurationImpl", long.class, configuration);
    getUpdater = method(state, updater, "getStateMachineUpdater");
    awaitForSignal = field(updater, AwaitForSignal.class, "awaitForSignal");
    changeToFollower =
        method(
            division,
            CompletableFuture.class,
            "changeToFollower",
            long.class,
            boolean.class,
            boolean.class,
            Object.class,
            AtomicBoolean.class);
    getVotedFor = method(state, RaftPeerId.class, "getVotedFor");
    grantVote = method(state, void.class, "grantVote", RaftPeerId.class);
    persistMetadata = method(state, void.class, "persistMetadata");
    lastRpcTime = field(type(loader, "FollowerState"), Timestamp.class, "lastRpcTime");
    Class<?> leader = type(loader, "LeaderStateImpl");
    Class<?> staging = type(loader, "LeaderStateImpl$ConfigurationStagingState");
    Class<?> progress = type(loader, "LeaderStateImpl$BootStrapProgress");
    getLeaderState = method(role, Optional.class, "getLeaderState");
    checkLeadership = method(leader, boolean.class, "checkLeadership");
    catchUp = method(type(loader, "FollowerInfoImpl"), void.class, "catchUp");
    stagingState = field(leader, staging, "stagingState");
    failStaging = method(staging, void.class, "fail", progress);
    noProgress = field(progress, progress, "NOPROGRESS");

    log = new LogMembers(loader);
  }

  /** The members of the log's cache. */
  private static final class LogMembers {
    final Field logCache;
    final Method getTotalCacheSize;
    final Method getSegment;
    final Method getLogRecord;
    final Method getTermIndex;
    final Method getOffset;
    final Method getEntryFromCache;
    final Method removeEntryCache;
    final Field removeCache;
    final Method getFile;
    final Method getStartIndex;
    final Method getEndIndex;

    /**
     * Handles of the methods that are called for each entry: reflection would box the arguments.
     */
    final MethodHandle segmentAt;

    final MethodHandle recordAt;
    final MethodHandle keyOf;
    final MethodHandle cached;
    final MethodHandle remove;

    LogMembers(ClassLoader loader) throws ReflectiveOperationException {
      String cacheName = RATIS + ".server.raftlog.segmented.SegmentedRaftLogCache";
      Class<?> cache = Class.forName(cacheName, false, loader);
      logCache = field(SegmentedRaftLog.class, cache, "cache");
      getTotalCacheSize = method(LogSegment.class, long.class, "getTotalCacheSize");
      Class<?> record = Class.forName(LogSegment.class.getName() + "$LogRecord", false, loader);
      Class<?> op = Class.forName(LogSegment.class.getName() + "$Op", false, loader);
      getSegment = method(cache, LogSegment.class, "getSegment", long.class);
      getLogRecord = method(LogSegment.class, record, "getLogRecord", long.class);
      getTermIndex = method(record, TermIndex.class, "getTermIndex");
      getOffset = method(record, long.class, "getOffset");
      getEntryFromCache =
          method(LogSegment.class, LogEntryProto.class, "getEntryFromCache", TermIndex.class);
      removeEntryCache =
          method(LogSegment.class, void.class, "removeEntryCache", TermIndex.class, op);
      removeCache = field(op, op, "REMOVE_CACHE");
      getFile = method(LogSegment.class, File.class, "getFile");
      getStartIndex = method(LogSegment.class, long.class, "getStartIndex");
      getEndIndex = method(LogSegment.class, long.class, "getEndIndex");
      segmentAt = erased(getSegment);
      recordAt = erased(getLogRecord);
      keyOf = erased(getTermIndex);
      cached = erased(getEntryFromCache);
      remove = erased(removeEntryCache);
    }

    private static MethodHandle erased(Method method) throws IllegalAccessException {
      MethodHandle handle = MethodHandles.lookup().unreflect(method);
      return handle.asType(handle.type().erase());
    }

    /**
     * Returns the cached entry at {@code index}; if {@code evicts}, removes it and returns null.
     */
    @Nullable Object access(RaftLog raftLog, long index, boolean evicts) throws IOException {
      try {
        Object segment = segmentAt.invokeExact(read(logCache, raftLog), index);
        Object record = segment == null ? null : (Object) recordAt.invokeExact(segment, index);
        if (record == null) {
          return null;
        }
        Object key = keyOf.invokeExact(record);
        if (!evicts) {
          return cached.invokeExact(segment, key);
        }
        remove.invokeExact(segment, key, read(removeCache, segment));
        return null;
      } catch (Error e) {
        throw e;
      } catch (Throwable e) {
        throw new IOException("Ratis failed to access entry " + index + " in its cache", e);
      }
    }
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
    return follower(division).map(state -> (AtomicInteger) read(outstandingOp, state));
  }

  /** The encoded size of the log entries that are cached on the heap. Takes no lock of the log. */
  public long cachedLogBytes(RaftLog raftLog) throws IOException {
    Object cache = read(log.logCache, raftLog);
    // Any later index finds the open segment, if there is one.
    Object open = call(log.getSegment, cache, Long.MAX_VALUE);
    Object segment = open == null ? call(log.getSegment, cache, raftLog.getFlushIndex()) : open;
    long bytes = 0;
    while (segment != null) {
      bytes += (long) call(log.getTotalCacheSize, segment);
      segment = call(log.getSegment, cache, (long) call(log.getStartIndex, segment) - 1);
    }
    return bytes;
  }

  /** The entry at {@code index} if it is cached. Takes no lock, and never reads the disk. */
  public @Nullable LogEntryProto cachedEntry(RaftLog raftLog, long index) throws IOException {
    return (LogEntryProto) log.access(raftLog, index, false);
  }

  /** Removes a committed entry that is on the disk from the cache. */
  void evict(RaftLog raftLog, long index) throws IOException {
    log.access(raftLog, index, true);
  }

  /** Where the entry at {@code index} is stored; null if the log does not have it. */
  public @Nullable EntryLocation locate(RaftLog raftLog, long index) throws IOException {
    Object segment = call(log.getSegment, read(log.logCache, raftLog), index);
    Object record = segment == null ? null : call(log.getLogRecord, segment, index);
    return record == null
        ? null
        : new EntryLocation(
            (File) call(log.getFile, segment),
            (long) call(log.getOffset, record),
            (long) call(log.getStartIndex, segment),
            (long) call(log.getEndIndex, segment));
  }

  /**
   * The position of an entry in a segment that has the entries {@code first} to {@code last}.
   *
   * @param file Ratis renames a closed segment a moment after it reports the new name
   */
  public record EntryLocation(File file, long offset, long first, long last) {}

  void replaceProperties(Division division, DivisionProperties replacement) {
    write(divisionProperties, division, replacement);
  }

  /** The vote in the current term. */
  public Optional<RaftPeerId> votedFor(Division division) throws IOException {
    return Optional.ofNullable((RaftPeerId) call(getVotedFor, call(getState, division)));
  }

  /**
   * Stops leading or campaigning, and enters {@code term} in memory. A learner stays a learner. The
   * caller holds the division's lock.
   *
   * @return whether the term is new
   */
  public boolean enterTerm(Division division, long term) throws IOException {
    AtomicBoolean isNew = new AtomicBoolean();
    call(changeToFollower, division, term, false, true, "a vote request", isNew);
    return isNew.get();
  }

  /** Saves the term, and the vote if there is one. The caller holds the division's lock. */
  public void saveVote(Division division, @Nullable RaftPeerId vote) throws IOException {
    Object state = call(getState, division);
    if (vote != null) {
      call(grantVote, state, vote);
    }
    call(persistMetadata, state);
  }

  /** Restarts the election timeout of a follower or learner. Takes no lock. */
  public void resetElectionTimer(Division division) throws IOException {
    follower(division).ifPresent(state -> write(lastRpcTime, state, Timestamp.currentTime()));
  }

  /**
   * Whether a follower or learner has heard from its leader within the shortest election timeout,
   * or a leader from a quorum. A leader steps down otherwise. The caller holds the division's lock.
   */
  public boolean isLeaderAlive(Division division) throws IOException {
    Optional<?> leader = leader(division);
    if (leader.isPresent()) {
      return (Boolean) call(checkLeadership, leader.get());
    }
    return follower(division)
        .map(state -> (Timestamp) read(lastRpcTime, state))
        .filter(last -> last.elapsedTimeMs() < division.properties().minRpcTimeoutMs())
        .isPresent();
  }

  /**
   * Marks the learners of the configuration as caught up, which Ratis does only for voters. It
   * would ignore their terms, wait for them in the next change, and stop their senders if that one
   * fails.
   */
  public void admitLearners(Division division, List<FollowerInfo> followers) throws IOException {
    synchronized (division) {
      for (FollowerInfo follower : followers) {
        if (division.getRaftConf().getPeer(follower.getId(), RaftPeerRole.LISTENER) != null) {
          call(catchUp, follower);
        }
      }
    }
  }

  /** Fails a change whose new node is still catching up, and which has not reached the log. */
  public void abortStaging(Division division) throws IOException {
    synchronized (division) {
      Optional<Object> staging = leader(division).map(leader -> read(stagingState, leader));
      if (staging.isPresent()) {
        call(failStaging, staging.get(), read(noProgress, staging.get()));
      }
    }
  }

  private Optional<?> follower(Division division) throws IOException {
    return (Optional<?>) call(getFollowerState, call(getRole, division));
  }

  private Optional<?> leader(Division division) throws IOException {
    return (Optional<?>) call(getLeaderState, call(getRole, division));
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
        call(addConfiguration, manager, updated.get().getLogEntryIndex(), updated.get());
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
