// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

/**
 * Bounds what the listener accepts at one time. It refuses more before it does any work for it.
 *
 * @param maxConnections of clients. Other nodes have some more for themselves
 * @param maxCalls unanswered calls of clients, and as many again that other nodes forwarded
 * @param requestBytes of the requests of unanswered calls, also of those that have arrived only in
 *     part; as many again for forwarded calls
 * @param replyBytes of the answers to reads that callers have not taken
 */
public record RequestLimits(int maxConnections, int maxCalls, long requestBytes, long replyBytes) {
  private static final long BYTES_PER_CONNECTION = 64 << 10;
  private static final long BYTES_PER_CALL = 32 << 10;
  private static final int PART_OF_HEAP = 16;
  private static final long MIN_BYTES = 8L << 20;
  private static final long MAX_BYTES = 256L << 20;
  private static final long MAX_REPLY_BYTES = 64L << 20;

  /** The fewest connections that {@link #forHeap} allows. */
  public static final int CONNECTIONS_MIN = 1_024;

  /** The most connections that {@link #forHeap} allows. */
  public static final int CONNECTIONS_MAX = 65_536;

  public RequestLimits {
    atLeastOne("maxConnections", maxConnections);
    atLeastOne("maxCalls", maxCalls);
    atLeastOne("requestBytes", requestBytes);
    atLeastOne("replyBytes", replyBytes);
  }

  /**
   * The limits for a heap of this size: a connection for each 64 KiB, twice as many calls, and a
   * sixteenth of the heap each for clients' requests, forwarded requests, and answers. This also
   * bounds the direct memory, which may be as large as the heap: a connection needs a read buffer,
   * a frame and a full write buffer of it at most.
   */
  public static RequestLimits forHeap(long heapBytes) {
    int connections =
        (int) within(CONNECTIONS_MIN, heapBytes / BYTES_PER_CONNECTION, CONNECTIONS_MAX);
    int calls = (int) within(CONNECTIONS_MIN, heapBytes / BYTES_PER_CALL, 2L * CONNECTIONS_MAX);
    long part = heapBytes / PART_OF_HEAP;
    return new RequestLimits(
        connections,
        calls,
        within(MIN_BYTES, part, MAX_BYTES),
        within(MIN_BYTES, part, MAX_REPLY_BYTES));
  }

  public RequestLimits withConnections(int connections) {
    return new RequestLimits(connections, maxCalls, requestBytes, replyBytes);
  }

  private static long within(long min, long value, long max) {
    return Math.max(min, Math.min(max, value));
  }

  private static void atLeastOne(String name, long value) {
    if (value < 1) {
      throw new IllegalArgumentException(name + ": " + value + ", at least 1 is needed");
    }
  }
}
