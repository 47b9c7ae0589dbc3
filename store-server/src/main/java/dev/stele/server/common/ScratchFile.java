// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.ReadableByteChannel;
import java.nio.channels.WritableByteChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.GeneralSecurityException;
import javax.crypto.Cipher;
import javax.crypto.KeyGenerator;
import javax.crypto.SecretKey;
import javax.crypto.spec.IvParameterSpec;

/**
 * A temporary file without a name, encrypted with a key that exists only in memory. Its blocks
 * outlive it on the disk, but nobody can read them. Write each position only once: the cipher is
 * AES-CTR. One thread at a time.
 */
public final class ScratchFile extends FileChannel {
  private static final int BLOCK_BYTES = 16;

  private final FileChannel file;
  private final Cipher cipher;
  private final SecretKey key;
  private long position;

  private ScratchFile(FileChannel file) {
    this.file = file;
    try {
      cipher = Cipher.getInstance("AES/CTR/NoPadding");
      key = KeyGenerator.getInstance("AES").generateKey();
    } catch (GeneralSecurityException e) {
      throw new LinkageError("every JDK has AES", e);
    }
  }

  /** Creates an empty file, which closing it deletes. */
  public static FileChannel open(Path directory, String prefix) throws IOException {
    return new ScratchFile(
        FileChannel.open(
            Files.createTempFile(directory, prefix, ".part"),
            StandardOpenOption.READ,
            StandardOpenOption.WRITE,
            StandardOpenOption.DELETE_ON_CLOSE));
  }

  /** Encrypts or decrypts the bytes that are at {@code at} in the file. */
  private ByteBuffer crypt(ByteBuffer bytes, long at) {
    byte[] counter = ByteBuffer.allocate(BLOCK_BYTES).putLong(Long.BYTES, at / BLOCK_BYTES).array();
    int skipped = (int) (at % BLOCK_BYTES);
    byte[] aligned = new byte[skipped + bytes.remaining()];
    bytes.get(aligned, skipped, aligned.length - skipped);
    try {
      cipher.init(Cipher.ENCRYPT_MODE, key, new IvParameterSpec(counter));
      return ByteBuffer.wrap(cipher.doFinal(aligned)).position(skipped);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("AES-CTR takes any input", e);
    }
  }

  @Override
  public int read(ByteBuffer into, long at) throws IOException {
    int start = into.position();
    int count = file.read(into, at);
    if (count > 0) {
      into.slice(start, count).put(crypt(into.slice(start, count), at));
    }
    return count;
  }

  @Override
  public int read(ByteBuffer into) throws IOException {
    int count = read(into, position);
    position += Math.max(0, count);
    return count;
  }

  @Override
  public long read(ByteBuffer[] into, int offset, int length) {
    throw new UnsupportedOperationException();
  }

  @Override
  public int write(ByteBuffer bytes, long at) throws IOException {
    ByteBuffer encrypted = crypt(bytes, at);
    int count = 0;
    while (encrypted.hasRemaining()) {
      count += file.write(encrypted, at + count);
    }
    return count;
  }

  @Override
  public int write(ByteBuffer bytes) throws IOException {
    int count = write(bytes, position);
    position += count;
    return count;
  }

  @Override
  public long write(ByteBuffer[] bytes, int offset, int length) {
    throw new UnsupportedOperationException();
  }

  @Override
  public long position() {
    return position;
  }

  @Override
  public FileChannel position(long next) {
    position = next;
    return this;
  }

  @Override
  public long size() throws IOException {
    return file.size();
  }

  @Override
  protected void implCloseChannel() throws IOException {
    file.close();
  }

  @Override
  public FileChannel truncate(long size) {
    throw new UnsupportedOperationException();
  }

  @Override
  public void force(boolean metaData) {
    throw new UnsupportedOperationException();
  }

  @Override
  public long transferTo(long at, long count, WritableByteChannel target) {
    throw new UnsupportedOperationException();
  }

  @Override
  public long transferFrom(ReadableByteChannel source, long at, long count) {
    throw new UnsupportedOperationException();
  }

  @Override
  public MappedByteBuffer map(MapMode mode, long at, long size) {
    throw new UnsupportedOperationException();
  }

  @Override
  public FileLock lock(long at, long size, boolean shared) {
    throw new UnsupportedOperationException();
  }

  @Override
  public FileLock tryLock(long at, long size, boolean shared) {
    throw new UnsupportedOperationException();
  }
}
