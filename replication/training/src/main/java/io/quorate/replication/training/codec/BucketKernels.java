package io.quorate.replication.training.codec;

import io.quorate.replication.training.ReplicaVector.Precision;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;

/** Loops over a bucket of little-endian values, and the range of an array that has its length. */
public final class BucketKernels {
  private static final ValueLayout.OfFloat FLOAT =
      ValueLayout.JAVA_FLOAT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
  private static final ValueLayout.OfShort SHORT =
      ValueLayout.JAVA_SHORT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  /** The values that are added at once. The JIT compiler vectorises loops over arrays best. */
  private static final int CHUNK = 2_048;

  private BucketKernels() {}

  /** Fills {@code bucket} with the values of {@code vector} from index {@code from} on. */
  public static void fill(MemorySegment bucket, Precision precision, float[] vector, int from) {
    int count = count(bucket, precision);
    if (precision == Precision.FLOAT32) {
      MemorySegment.copy(vector, from, bucket, FLOAT, 0, count);
      return;
    }
    for (int i = 0; i < count; i++) {
      int bits = Float.floatToRawIntBits(BFloat16Codec.round(vector[from + i]));
      bucket.setAtIndex(SHORT, i, (short) (bits >>> 16));
    }
  }

  /** Copies the values of {@code bucket} to {@code vector}, from index {@code from} on. */
  public static void copy(MemorySegment bucket, Precision precision, float[] vector, int from) {
    int count = count(bucket, precision);
    if (precision == Precision.FLOAT32) {
      MemorySegment.copy(bucket, FLOAT, 0, vector, from, count);
      return;
    }
    for (int i = 0; i < count; i++) {
      vector[from + i] = Float.intBitsToFloat(bucket.getAtIndex(SHORT, i) << 16);
    }
  }

  /** Adds the values of {@code bucket} to {@code vector}, from index {@code from} on. */
  public static void add(MemorySegment bucket, Precision precision, float[] vector, int from) {
    int count = count(bucket, precision);
    float[] chunk = new float[Math.min(count, CHUNK)];
    for (int done = 0; done < count; done += CHUNK) {
      int length = Math.min(CHUNK, count - done);
      copy(slice(bucket, precision, done, length), precision, chunk, 0);
      for (int i = 0; i < length; i++) {
        vector[from + done + i] += chunk[i];
      }
    }
  }

  /** Adds the values of {@code bucket} to those of {@code sum}, rounded to their precision. */
  public static void add(MemorySegment bucket, Precision precision, MemorySegment sum) {
    int count = count(bucket, precision);
    float[] left = new float[Math.min(count, CHUNK)];
    float[] right = new float[left.length];
    for (int done = 0; done < count; done += CHUNK) {
      int length = Math.min(CHUNK, count - done);
      MemorySegment target = slice(sum, precision, done, length);
      copy(target, precision, left, 0);
      copy(slice(bucket, precision, done, length), precision, right, 0);
      for (int i = 0; i < length; i++) {
        left[i] += right[i];
      }
      fill(target, precision, left, 0);
    }
  }

  /** The {@code count} values of {@code bucket} from index {@code from} on. */
  public static MemorySegment slice(
      MemorySegment bucket, Precision precision, long from, long count) {
    return bucket.asSlice(from * precision.bytes(), count * precision.bytes());
  }

  private static int count(MemorySegment bucket, Precision precision) {
    return Math.toIntExact(bucket.byteSize() / precision.bytes());
  }
}
