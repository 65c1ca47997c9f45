package io.quorate.replication.training.node;

import io.quorate.replication.training.ReplicaVector.Precision;
import io.quorate.replication.training.codec.BucketKernels;
import java.io.OutputStream;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** Decodes the big-endian floats of a checkpoint's shard into a vector of a replica. Blocks. */
final class ReplicaVectorOutput extends OutputStream {
  private static final ValueLayout.OfInt STORED =
      ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.BIG_ENDIAN);
  private static final ValueLayout.OfInt IN_BUCKET = STORED.withOrder(ByteOrder.LITTLE_ENDIAN);

  private final ReplicaAccess access;
  private final ReplicaAccess.Vector vector;
  private final ByteBuffer pending;
  private long filled;

  ReplicaVectorOutput(ReplicaAccess access, ReplicaAccess.Vector vector) {
    this.access = access;
    this.vector = vector;
    this.pending = ByteBuffer.allocate(Float.BYTES * access.bucketLength());
  }

  @Override
  public void write(int next) {
    write(new byte[] {(byte) next}, 0, 1);
  }

  @Override
  public void write(byte[] bytes, int from, int length) {
    for (int done = 0; done < length; ) {
      int count = Math.min(length - done, pending.remaining());
      pending.put(bytes, from + done, count);
      done += count;
      if (!pending.hasRemaining() || filled + pending.position() / Float.BYTES == access.size()) {
        access.here(this::move);
      }
    }
  }

  private Void move() {
    int count = pending.position() / Float.BYTES;
    MemorySegment room = access.takeBucketHere(access.bucketLength());
    try {
      MemorySegment bucket = BucketKernels.slice(room, Precision.FLOAT32, 0, count);
      MemorySegment stored = MemorySegment.ofArray(pending.array());
      MemorySegment.copy(stored, STORED, 0, bucket, IN_BUCKET, 0, count);
      vector.use(values -> values.write(filled, Precision.FLOAT32, bucket));
    } finally {
      access.giveBack(room);
    }
    filled += count;
    pending.clear();
    return null;
  }
}
