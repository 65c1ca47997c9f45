package io.quorate.replication.training.node;

import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.training.ReplicaVector.Precision;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.codec.BucketKernels;
import io.quorate.replication.training.codec.FloatVectorKernels;
import io.quorate.replication.training.core.ReplicaStamp;
import io.quorate.replication.training.core.TrainingState;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.foreign.MemorySegment;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.zip.CRC32C;

/**
 * A copy of a replica's state, which is read in buckets while training continues. Its readers share
 * it, and the last one frees it. Owned by the event loop.
 */
final class ReplicaSnapshot {
  /** The floats that are converted at once. */
  private static final int CHUNK = 1 << 14;

  private final ReplicaAccess access;
  private final ReplicaStamp stamp;
  private final int slots;
  private final CompletableFuture<List<ReplicaAccess.Vector>> vectors;
  private int readers = 1;

  ReplicaSnapshot(ReplicaAccess access, ReplicaStamp stamp, int slots) {
    this.access = access;
    this.stamp = stamp;
    this.slots = slots;
    this.vectors = access.snapshot(slots);
  }

  /** Adds a reader, if this snapshot still has that state and as many slots. */
  boolean retain(ReplicaStamp wanted, int wantedSlots) {
    boolean fits =
        readers > 0
            && stamp.equals(wanted)
            && slots >= wantedSlots
            && !vectors.isCompletedExceptionally();
    readers += fits ? 1 : 0;
    return fits;
  }

  void release() {
    if (--readers == 0) {
      // A snapshot that has failed has no vectors.
      vectors.whenComplete((all, failure) ->
          Optional.ofNullable(all).orElse(List.of()).forEach(ReplicaAccess.Vector::close));
    }
  }

  CompletableFuture<ReplicaAccess.Vector> vector(int index) {
    return vectors.thenApply(all -> all.get(index));
  }

  /** The vectors as the shards of a checkpoint. */
  CompletableFuture<Map<String, ShardSource>> shards() {
    return vectors.thenApply(all -> {
      Map<String, ShardSource> shards = new TreeMap<>();
      for (int i = 0; i <= slots; i++) {
        ReplicaAccess.Vector vector = all.get(i);
        shards.put(StateShardCodec.nameOf(i), out -> write(vector, out));
      }
      return shards;
    });
  }

  /** Reads the parameters on {@code executor}. */
  CompletableFuture<float[]> parameters(Executor executor) {
    return read(
        executor,
        all -> {
          float[] values = new float[Math.toIntExact(access.size())];
          forEachBucket(
              all.getFirst(),
              (bucket, from) -> BucketKernels.copy(bucket, Precision.FLOAT32, values, (int) from));
          return values;
        });
  }

  /** As {@link TrainingState#digest}. */
  CompletableFuture<String> digest(Executor executor) {
    return read(
        executor,
        all -> {
          MessageDigest sha = TrainingState.beginDigest(stamp.step());
          for (ReplicaAccess.Vector vector : all) {
            write(vector, new DigestOutputStream(OutputStream.nullOutputStream(), sha));
          }
          return HexFormat.of().formatHex(sha.digest());
        });
  }

  /** A quick checksum of all vectors; never 0. */
  CompletableFuture<Integer> checksum(Executor executor) {
    return read(
        executor,
        all -> {
          CRC32C crc = new CRC32C();
          for (ReplicaAccess.Vector vector : all) {
            forEachBucket(vector, (bucket, from) -> crc.update(bucket.asByteBuffer()));
          }
          return (int) crc.getValue() | 1;
        });
  }

  private interface Reading<T> {
    T of(List<ReplicaAccess.Vector> vectors) throws IOException;
  }

  private <T> CompletableFuture<T> read(Executor executor, Reading<T> reading) {
    return vectors.thenCompose(all -> access.on(executor, () -> reading.of(all)));
  }

  /** Writes big-endian floats. A state that is not finite must not replace the last good one. */
  private void write(ReplicaAccess.Vector vector, OutputStream out) throws IOException {
    float[] floats = new float[(int) Math.min(CHUNK, access.size())];
    byte[] bytes = new byte[Float.BYTES * floats.length];
    forEachBucket(
        vector,
        (bucket, from) -> {
          int count = (int) bucket.byteSize() / Float.BYTES;
          for (int done = 0; done < count; done += CHUNK) {
            int length = Math.min(CHUNK, count - done);
            MemorySegment chunk = BucketKernels.slice(bucket, Precision.FLOAT32, done, length);
            BucketKernels.copy(chunk, Precision.FLOAT32, floats, 0);
            FloatVectorKernels.write(floats, 0, length, bytes, 0);
            if (!FloatVectorKernels.checkAndClear(floats, floats, 0, length)) {
              throw new TrainingException(
                  "the state after step "
                      + stamp.step()
                      + " has NaN or infinity: the optimizer's rate may be too large");
            }
            out.write(bytes, 0, Float.BYTES * length);
          }
        });
  }

  private interface BucketReader {
    void accept(MemorySegment bucket, long from) throws IOException;
  }

  /** Blocks. */
  private void forEachBucket(ReplicaAccess.Vector vector, BucketReader reader) throws IOException {
    access.here(() -> {
      MemorySegment room = access.takeBucketHere(access.bucketLength());
      try {
        for (long done = 0; done < access.size(); done += access.bucketLength()) {
          long from = done;
          long count = Math.min(access.bucketLength(), access.size() - from);
          MemorySegment bucket = BucketKernels.slice(room, Precision.FLOAT32, 0, count);
          vector.use(values -> values.read(from, Precision.FLOAT32, bucket));
          reader.accept(bucket, from);
        }
      } finally {
        access.giveBack(room);
      }
      return null;
    });
  }
}
