// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle.model;

import dev.stele.server.lifecycle.State;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Gives the same key to worlds that no node can tell apart: those that differ only in the order of
 * the three initial addresses, in the numbers of data directories, or in log entries between the
 * positions that any disk refers to.
 */
@SuppressWarnings("EnumOrdinal") // Keys are never stored.
final class Fingerprints {
  private static final int[][] ORDERS = {
    {0, 1, 2, 3}, {0, 2, 1, 3}, {1, 0, 2, 3}, {1, 2, 0, 3}, {2, 0, 1, 3}, {2, 1, 0, 3}
  };
  private static final Comparator<Log> BY_AGE =
      Comparator.comparingInt(
          log -> log.history.group() << 24 | log.history.cluster() << 16 | log.stamp);

  private final Map<Object, Integer> numbers = new HashMap<>();
  private final List<Log> positions = new ArrayList<>();

  /** For each address, four bits per directory: its number, or 0 before its first mention. */
  private final long[] dataIds = new long[4];

  private final int[] dataIdCounts = new int[4];
  private int[] order = ORDERS[0];
  private long first;
  private long second;

  /** 128 bits of a hash. */
  record Key(long first, long second) {}

  /**
   * @param mayRollBack whether an accident may follow, which can expose the entry before a log's
   *     end
   */
  Key key(World world, boolean mayRollBack) {
    world.past.acknowledged().forEach(this::refer);
    int[] traits = new int[world.nodes.length];
    for (int at = 0; at < traits.length; at++) {
      Node node = world.nodes[at];
      traits[at] = traits(node);
      refer(node.disk(), mayRollBack);
      if (node.around().shelf() != null) {
        refer(node.around().shelf(), mayRollBack);
      }
    }
    positions.sort(BY_AGE);
    for (int i = 0; i < positions.size(); i++) {
      positions.get(i).position = i;
    }
    Key least = null;
    for (int[] each : ORDERS) {
      if (traits[each[0]] <= traits[each[1]] && traits[each[1]] <= traits[each[2]]) {
        Key key = key(world, traits, each);
        least = least == null || key.first() < least.first() ? key : least;
      }
    }
    positions.forEach(log -> log.position = -1);
    positions.clear();
    return least;
  }

  private void refer(Disk disk, boolean mayRollBack) {
    Log log = disk.raft().log();
    if (log != null) {
      refer(log);
      refer(disk.raft().committed());
      refer(Log.prefix(log, log.configIndex));
      refer(mayRollBack ? log.previous : null);
    }
    refer(keptElsewhere(disk));
  }

  /** What the disk has set aside, unless its current log has that too. */
  private static @Nullable Log keptElsewhere(Disk disk) {
    Disk.Kept kept = disk.markers().kept();
    Log committed = kept == null ? null : kept.raft().committed();
    return Log.contains(disk.raft().committed(), committed) ? null : committed;
  }

  private void refer(@Nullable Log log) {
    if (log != null && log.position < 0) {
      log.position = positions.size();
      positions.add(log);
    }
  }

  private static int position(@Nullable Log log) {
    return log == null ? -1 : log.position;
  }

  /** What does not depend on the order of the addresses. */
  private int traits(Node node) {
    Node.Setup setup = node.setup();
    int state = 0;
    if (node.state() instanceof State.Surveying it) {
      state =
          1
              + bits(
                  it.joins(),
                  it.witness() != null,
                  it.repairObstacle() != null,
                  it.hasMajority(),
                  it.waitedMillis() > 0);
    } else if (node.state() != null) {
      state = 64 + number(node.state());
    }
    int flags =
        bits(
            node.leads(),
            node.around().isolated(),
            node.around().shelf() != null,
            setup.installed(),
            setup.founders() == 1,
            setup.joins(),
            setup.renamed(),
            setup.isOld());
    return state << 14
        | node.around().site().ordinal() << 12
        | flags << 2
        | node.around().wish().ordinal();
  }

  private static int bits(boolean... flags) {
    int bits = 0;
    for (boolean flag : flags) {
      bits = bits << 1 | (flag ? 1 : 0);
    }
    return bits;
  }

  private int number(@Nullable Object value) {
    if (value == null) {
      return -1;
    }
    // Hashing a record is slow, and most states have no fields.
    Object key = value instanceof State.Serving ? State.Serving.class : value;
    Integer number = numbers.get(key);
    return number != null ? number : numbers.computeIfAbsent(key, any -> numbers.size());
  }

  private Key key(World world, int[] traits, int[] addresses) {
    order = addresses;
    first = 1;
    second = 2;
    Arrays.fill(dataIdCounts, 0);
    Arrays.fill(dataIds, 0);
    positions.forEach(this::add);
    world.past.acknowledged().forEach(log -> add(position(log)));
    add(world.past.limits() << 1 | bits(world.past.hasLoss()));
    for (int at : order) {
      Node node = world.nodes[at];
      add(traits[at]);
      add(node.disk(), at);
      if (node.around().shelf() != null) {
        add(node.around().shelf(), at);
      }
      for (int i = 0;
          node.state() instanceof State.Surveying it && !it.missing().isEmpty() && i < order.length;
          i++) {
        add(bits(it.missing().containsKey(Config.id(order[i]))));
      }
    }
    return new Key(first, second);
  }

  private void add(Log log) {
    Log parent = log.previous;
    while (parent != null && parent.position < 0) {
      parent = parent.previous;
    }
    add(position(parent));
    add(log.history.group() << 8 | log.history.cluster() << 1 | bits(log.length == 1));
    for (int at : order) {
      Config.Place place = log.config.at(at);
      add(
          (place.moved() ? 1 << 24 : 0)
              | place.role().ordinal() << 16
              | dataId(at, place.incarnation()) << 8
              | dataId(at, place.oldVoter()));
    }
  }

  private void add(Disk disk, int at) {
    Disk.Markers markers = disk.markers();
    add(dataId(at, markers.dataId()));
    add(markers.belonging().ordinal() << 1 | bits(markers.reincarnated()));
    add(number(markers.damage()));
    // A later incarnation admits no founder.
    for (int i = 0; !markers.reincarnated() && i < order.length; i++) {
      add(dataId(order[i], markers.founder(order[i])));
    }
    add(disk.raft().group() << 1 | bits(disk.raft().sawConflict()));
    add(position(disk.raft().log()));
    add(position(disk.raft().committed()));
    if (markers.kept() != null) {
      add(position(keptElsewhere(disk)));
      add(bits(markers.kept().cause().kind().mayBeOnlyCopy(), markers.kept().raft().sawConflict()));
    }
  }

  /** Numbers the directories of each address in the order of their first mention. Fits a byte. */
  private int dataId(int at, int dataId) {
    if (dataId <= 0) {
      return dataId & 0xFF;
    }
    int shift = 4 * Objects.checkIndex(dataId, 16);
    if ((dataIds[at] >>> shift & 0xF) == 0) {
      dataIds[at] |= (long) ++dataIdCounts[at] << shift;
    }
    return (int) (dataIds[at] >>> shift & 0xF);
  }

  private void add(int value) {
    first = Long.rotateLeft(first + value, 23) * 0x9E3779B97F4A7C15L;
    second = Long.rotateLeft(second ^ value, 31) * 0xC2B2AE3D27D4EB4FL + 1;
  }
}
