// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.view;

import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Row;

/**
 * Counts the work of one log entry: rows visited, bytes read, and heap retained by changes. Views
 * and change sets charge it, so a command cannot do work without paying for it.
 *
 * <p>The charges decide outcomes. They depend only on replicated state, never on a replica's caches
 * or on how much history it has reclaimed, and changing one needs a new feature level.
 */
public final class WorkMeter {
  /** Heap of a change without its key and body, from the decision until the write to RocksDB. */
  public static final int CHANGE_BYTES = 384;

  /** The same for a lease state, a binding, a session or a stored reply. */
  public static final int RECORD_BYTES = 256;

  /** For reads outside the log, which are bounded by their deadlines. It counts nothing. */
  static final WorkMeter NONE = new WorkMeter(false);

  private final boolean counts;
  private long rows;
  private long readBytes;
  private long retainedBytes;
  private long maxRows = Long.MAX_VALUE;
  private long maxRetainedBytes = Long.MAX_VALUE;

  public WorkMeter() {
    this(true);
  }

  private WorkMeter(boolean counts) {
    this.counts = counts;
  }

  /** Applies the limits of one command to the charges from now on. */
  public void limitCommand() {
    maxRows = rows + Limits.COMMAND_MAX_ROWS;
    maxRetainedBytes = retainedBytes + Limits.COMMAND_MAX_RETAINED_BYTES;
  }

  /** Keeps counting, but refuses nothing until the next {@link #limitCommand}. */
  public void unlimit() {
    if (counts) {
      maxRows = Long.MAX_VALUE;
      maxRetainedBytes = Long.MAX_VALUE;
    }
  }

  void visited(Row row) {
    switch (row) {
      case Fact.FactHead head -> visited(head.sizeBytes());
      case Fact fact -> visited(fact.sizeBytes());
      case Row.Tombstone tombstone -> visited(tombstone.key().bytes().length());
    }
  }

  /** Charges one row, or one lookup that found none. */
  void visited(long bytes) {
    if (!counts) {
      return;
    }
    readBytes += bytes;
    if (++rows > maxRows) {
      throw new OverBudgetException(
          "the request visits more than "
              + Limits.COMMAND_MAX_ROWS
              + " rows, including deleted keys that are not compacted yet: use narrower ranges, or"
              + " compact history");
    }
  }

  /** Charges heap that stays in use after the command. */
  public void retained(long bytes) {
    if (!counts) {
      return;
    }
    retainedBytes += bytes;
    if (retainedBytes > maxRetainedBytes) {
      throw new OverBudgetException(
          "the changes of the request need more than "
              + Limits.COMMAND_MAX_RETAINED_BYTES
              + " bytes of memory: split it into smaller ranges");
    }
  }

  /** Whether the entry has used up its budget. */
  public boolean isExhausted() {
    return rows > Limits.ENTRY_ROWS
        || readBytes > Limits.ENTRY_READ_BYTES
        || retainedBytes > Limits.ENTRY_RETAINED_BYTES;
  }

  public long rows() {
    return rows;
  }

  public long readBytes() {
    return readBytes;
  }

  public long retainedBytes() {
    return retainedBytes;
  }

  /**
   * Stops a command that exceeds its limits, wherever it is. It never leaves the core: the caller
   * receives LIMIT_REACHED with this message.
   */
  public static final class OverBudgetException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private OverBudgetException(String message) {
      super(message, null, false, false);
    }
  }
}
