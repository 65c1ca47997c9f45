package io.quorate.replication.checkpoint;

import java.io.IOException;
import java.io.OutputStream;
import java.util.Objects;

/** A shard in an array. Its size is known in advance, and writing it runs no user code. */
final class ArrayShardSource implements ShardSource {
  private final byte[] bytes;

  ArrayShardSource(byte[] bytes) {
    this.bytes = Objects.requireNonNull(bytes, "bytes");
  }

  int length() {
    return bytes.length;
  }

  @Override
  public void writeTo(OutputStream out) throws IOException {
    out.write(bytes);
  }
}
