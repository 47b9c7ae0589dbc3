// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import dev.stele.server.core.model.Limits;

/**
 * Settings of the store. The defaults suit a node that shares two processor cores with other
 * programs.
 *
 * @param writeBufferBytes the most memory for changes that are not on the disk yet, 6 MiB to 4 GiB;
 *     beyond it commits wait for the disk
 * @param blockCacheBytes cache for blocks, indexes and filters of all files, 1 MiB to 64 GiB
 * @param rowCacheBytes memory for rows that commands often read and write, 0 to 1 GiB
 * @param compression of blocks on disk
 * @param backgroundJobs threads that flush and merge files, 2 to 16
 * @param flushCommands the number of unflushed changes at which a flush begins, 1 to 10,000,000; an
 *     entry without changes counts as one. This and the next two settings limit what must be
 *     replayed after a crash
 * @param flushBytes the size of unflushed rows at which a flush begins, 64 KiB to 4 GiB
 * @param flushIntervalMillis the age of the oldest unflushed change at which a flush begins, 1 to
 *     3,600,000
 * @param heapBytes the node's share of the heap
 * @param reserveBytes the free disk space below which the node rejects new data; 0 if it never does
 * @param quotaBytes the size of all keys and bodies from which the node rejects new data
 */
public record StorageSettings(
    long writeBufferBytes,
    long blockCacheBytes,
    long rowCacheBytes,
    Compression compression,
    int backgroundJobs,
    int flushCommands,
    long flushBytes,
    long flushIntervalMillis,
    long heapBytes,
    long reserveBytes,
    long quotaBytes) {
  private static final long KIB = 1L << 10;
  private static final long MIB = 1L << 20;
  private static final long GIB = 1L << 30;

  /**
   * Checks each setting.
   *
   * @throws IllegalArgumentException naming the setting, its value, and the allowed range
   */
  public StorageSettings {
    require("writeBufferBytes", writeBufferBytes, 6 * MIB, 4 * GIB);
    require("blockCacheBytes", blockCacheBytes, MIB, 64 * GIB);
    require("rowCacheBytes", rowCacheBytes, 0, GIB);
    require("backgroundJobs", backgroundJobs, 2, 16);
    require("flushCommands", flushCommands, 1, 10_000_000);
    require("flushBytes", flushBytes, 64 * KIB, 4 * GIB);
    require("flushIntervalMillis", flushIntervalMillis, 1, 3_600_000);
  }

  /** For a store that may plan with the whole heap, and has no reserve. */
  public StorageSettings(
      long writeBufferBytes,
      long blockCacheBytes,
      long rowCacheBytes,
      Compression compression,
      int backgroundJobs,
      int flushCommands,
      long flushBytes,
      long flushIntervalMillis) {
    this(
        writeBufferBytes,
        blockCacheBytes,
        rowCacheBytes,
        compression,
        backgroundJobs,
        flushCommands,
        flushBytes,
        flushIntervalMillis,
        Runtime.getRuntime().maxMemory(),
        0,
        Limits.STORE_DEFAULT_BYTES);
  }

  public StorageSettings withReserve(long bytes) {
    return new StorageSettings(
        writeBufferBytes,
        blockCacheBytes,
        rowCacheBytes,
        compression,
        backgroundJobs,
        flushCommands,
        flushBytes,
        flushIntervalMillis,
        heapBytes,
        bytes,
        quotaBytes);
  }

  /** The default settings. */
  public static StorageSettings defaults() {
    return new StorageSettings(
        96 * MIB, 8 * MIB, 8 * MIB, Compression.LZ4, 2, 10_000, 32 * MIB, 10_000);
  }

  private static void require(String setting, long value, long least, long most) {
    if (value < least || value > most) {
      throw new IllegalArgumentException(
          setting + " must be between " + least + " and " + most + ", but is " + value);
    }
  }

  /** How blocks are compressed on disk. */
  public enum Compression {
    NONE,
    LZ4
  }
}
