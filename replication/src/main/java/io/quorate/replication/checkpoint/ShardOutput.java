package io.quorate.replication.checkpoint;

import io.quorate.core.storage.StorageFile;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.Arrays;

/** Writes a shard to its file in large pieces and digests it meanwhile. Belongs to one thread. */
final class ShardOutput extends OutputStream {
  private final StorageFile file;
  private final CheckpointSpaceReclaimer space;
  private final ShardDigest digest = new ShardDigest();
  private final int bufferBytes;

  /** Grows up to {@link #bufferBytes}, so that a small shard allocates little. */
  private byte[] buffer = new byte[0];

  private int buffered;
  private long written;

  ShardOutput(StorageFile file, CheckpointSpaceReclaimer space, int bufferBytes) {
    this.file = file;
    this.space = space;
    this.bufferBytes = bufferBytes;
  }

  @Override
  public void write(int b) {
    write(new byte[] {(byte) b}, 0, 1);
  }

  @Override
  public void write(byte[] source, int from, int length) {
    for (int done = 0; done < length; ) {
      int count = Math.min(length - done, bufferBytes - buffered);
      if (buffered + count > buffer.length) {
        int size = Math.max(buffered + count, 2 * buffer.length);
        buffer = Arrays.copyOf(buffer, Math.min(bufferBytes, size));
      }
      System.arraycopy(source, from + done, buffer, buffered, count);
      buffered += count;
      done += count;
      if (buffered == bufferBytes) {
        drain();
      }
    }
  }

  /** Writes the buffered bytes. The caller forces the file. */
  ShardInfo finish(String name) {
    drain();
    return digest.finish(name);
  }

  private void drain() {
    digest.update(buffer, 0, buffered);
    space.run(() -> file.write(written, ByteBuffer.wrap(buffer, 0, buffered)));
    written += buffered;
    buffered = 0;
  }
}
