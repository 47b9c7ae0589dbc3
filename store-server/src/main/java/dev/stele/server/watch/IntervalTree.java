// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Finds all members whose range contains a key. The time grows with the logarithm of the number of
 * ranges, and with the number of members found.
 *
 * <p>This is an interval tree: a search tree of ranges in which each node knows the greatest end
 * below it (Cormen et al., Introduction to Algorithms, 14.3). It is balanced as a treap (Seidel and
 * Aragon, 1996). Members with equal ranges share a node. Ranges of a single key, the most common
 * kind, are in a hash table instead. One thread uses it.
 */
final class IntervalTree<T> {
  private final Map<Key, Set<T>> singles = new HashMap<>();
  private @Nullable Node<T> root;
  private int ranges;

  /** The state of the random generator (xorshift64) that balances the treap. */
  private long random = 0x9E3779B97F4A7C15L;

  /** Adds {@code member} with {@code range}. Each pair may be added once. */
  void add(KeyRange range, T member) {
    if (isSingle(range)) {
      singles.computeIfAbsent(Key.trusted(range.from()), key -> new LinkedHashSet<>(2)).add(member);
    } else {
      root = add(root, range, member);
    }
  }

  /** Removes {@code member} with {@code range}, if it is there. */
  void remove(KeyRange range, T member) {
    if (isSingle(range)) {
      singles.computeIfPresent(
          Key.trusted(range.from()),
          (key, members) -> members.remove(member) && members.isEmpty() ? null : members);
    } else {
      root = remove(root, range, member);
    }
  }

  private static boolean isSingle(KeyRange range) {
    Bytes from = range.from();
    Bytes to = range.to().orElse(from);
    return to.length() == from.length() + 1 && to.at(from.length()) == 0 && to.startsWith(from);
  }

  /**
   * Passes all members whose range contains {@code key} to {@code found}, which must not add or
   * remove any.
   */
  void find(Key key, Consumer<? super T> found) {
    Set<T> members = singles.isEmpty() ? null : singles.get(key);
    if (members != null) {
      members.forEach(found);
    }
    find(root, key.bytes(), found);
  }

  /** The number of different ranges. */
  int ranges() {
    return ranges + singles.size();
  }

  boolean isEmpty() {
    return root == null && singles.isEmpty();
  }

  private static <T> void find(@Nullable Node<T> from, Bytes key, Consumer<? super T> found) {
    Node<T> node = from;
    while (node != null && isBefore(key, node.greatestEnd)) {
      find(node.left, key, found);
      if (key.compareTo(node.range.from()) < 0) {
        return;
      }
      if (isBefore(key, node.range.to())) {
        node.members.forEach(found);
      }
      node = node.right;
    }
  }

  private static boolean isBefore(Bytes key, Optional<Bytes> end) {
    return end.isEmpty() || key.compareTo(end.get()) < 0;
  }

  private Node<T> add(@Nullable Node<T> node, KeyRange range, T member) {
    if (node == null) {
      ranges++;
      return new Node<>(range, member, nextRandom());
    }
    int order = compare(range, node.range);
    if (order == 0) {
      node.members.add(member);
      return node;
    }
    if (order < 0) {
      Node<T> left = add(node.left, range, member);
      node.left = left;
      return left.priority > node.priority ? rotateRight(node, left) : widened(node, range);
    }
    Node<T> right = add(node.right, range, member);
    node.right = right;
    return right.priority > node.priority ? rotateLeft(node, right) : widened(node, range);
  }

  private static <T> Node<T> widened(Node<T> node, KeyRange added) {
    node.greatestEnd = later(node.greatestEnd, added.to());
    return node;
  }

  private @Nullable Node<T> remove(@Nullable Node<T> node, KeyRange range, T member) {
    if (node == null) {
      return null;
    }
    int order = compare(range, node.range);
    if (order < 0) {
      node.left = remove(node.left, range, member);
    } else if (order > 0) {
      node.right = remove(node.right, range, member);
    } else if (node.members.remove(member) && node.members.isEmpty()) {
      ranges--;
      return joined(node.left, node.right);
    }
    return measured(node);
  }

  /** Joins two trees. Everything in {@code left} comes before everything in {@code right}. */
  private static <T> @Nullable Node<T> joined(@Nullable Node<T> left, @Nullable Node<T> right) {
    if (left == null || right == null) {
      return left == null ? right : left;
    }
    if (left.priority > right.priority) {
      left.right = joined(left.right, right);
      return measured(left);
    }
    right.left = joined(left, right.left);
    return measured(right);
  }

  private static <T> Node<T> rotateRight(Node<T> node, Node<T> left) {
    node.left = left.right;
    left.right = measured(node);
    return measured(left);
  }

  private static <T> Node<T> rotateLeft(Node<T> node, Node<T> right) {
    node.right = right.left;
    right.left = measured(node);
    return measured(right);
  }

  private static <T> Node<T> measured(Node<T> node) {
    Optional<Bytes> end = node.range.to();
    if (node.left != null) {
      end = later(end, node.left.greatestEnd);
    }
    if (node.right != null) {
      end = later(end, node.right.greatestEnd);
    }
    node.greatestEnd = end;
    return node;
  }

  private static Optional<Bytes> later(Optional<Bytes> one, Optional<Bytes> other) {
    return compareEnds(one, other) < 0 ? other : one;
  }

  private static int compare(KeyRange one, KeyRange other) {
    int byFrom = one.from().compareTo(other.from());
    return byFrom != 0 ? byFrom : compareEnds(one.to(), other.to());
  }

  private static int compareEnds(Optional<Bytes> one, Optional<Bytes> other) {
    if (one.isEmpty() || other.isEmpty()) {
      return Boolean.compare(one.isEmpty(), other.isEmpty());
    }
    return one.get().compareTo(other.get());
  }

  private long nextRandom() {
    random ^= random << 13;
    random ^= random >>> 7;
    random ^= random << 17;
    return random;
  }

  private static final class Node<T> {
    private final KeyRange range;
    private final long priority;
    private final Set<T> members = new LinkedHashSet<>(2);
    private @Nullable Node<T> left;
    private @Nullable Node<T> right;
    private Optional<Bytes> greatestEnd;

    Node(KeyRange range, T member, long priority) {
      this.range = range;
      this.priority = priority;
      this.greatestEnd = range.to();
      members.add(member);
    }
  }
}
