package io.quorate.replication.training.core;

import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingOptions;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.stream.IntStream;
import java.util.zip.CRC32C;

/**
 * The complete state from which training continues after a number of steps. Arrays are not copied.
 * In lock step, the next state takes them over unless they are still in use.
 *
 * @param step steps done; without lock step, results that have counted
 * @param parameters the model
 * @param slots the optimizer's state vectors
 * @param residuals the codec's residual for each shard; empty for a stateless codec
 * @param clocks by shard, the steps that count; empty in lock step
 * @param tuning the changes to the optimizer
 */
public record TrainingState(
    long step,
    float[] parameters,
    float[][] slots,
    float[][] residuals,
    long[] clocks,
    OptimizerTuning tuning) {
  private static final int CHUNK_FLOATS = 16_384;

  /** A state whose optimizer is unchanged. */
  public TrainingState(
      long step, float[] parameters, float[][] slots, float[][] residuals, long[] clocks) {
    this(step, parameters, slots, residuals, clocks, OptimizerTuning.NONE);
  }

  /** The initial state with empty vectors for slots and residuals, which a checkpoint may fill. */
  public static TrainingState outline(
      TrainingOptions options, Optimizer optimizer, float[] parameters) {
    return new TrainingState(
        0,
        parameters.clone(),
        new float[optimizer.slots()][0],
        new float[options.codec().isStateful() ? options.shards() : 0][0],
        new long[options.sync().isLockStep() ? 0 : options.shards()]);
  }

  /** This state with zeros in place of empty vectors. */
  public TrainingState filled() {
    return new TrainingState(step, parameters, filled(slots), filled(residuals), clocks, tuning);
  }

  private float[][] filled(float[][] vectors) {
    return Arrays.stream(vectors)
        .map(vector -> vector.length == 0 ? new float[parameters.length] : vector)
        .toArray(float[][]::new);
  }

  /** This state, which has no vectors, after {@code steps} steps. */
  public TrainingState at(long steps) {
    return new TrainingState(steps, parameters, slots, residuals, clocks, tuning);
  }

  /** This state with the optimizer's rates multiplied by {@code factor}. */
  TrainingState scaled(double factor) {
    OptimizerTuning scaled =
        new OptimizerTuning(tuning.rateFactor() * factor, tuning.optimizerStart());
    return new TrainingState(step, parameters, slots, residuals, clocks, scaled);
  }

  /** SHA-256 over step, parameters and optimizer state, as lower-case hex. */
  public String digest() {
    MessageDigest sha = beginDigest(step);
    chunks(parameters).forEach(sha::update);
    for (float[] slot : slots) {
      chunks(slot).forEach(sha::update);
    }
    return HexFormat.of().formatHex(sha.digest());
  }

  /** The {@link #digest} of a state after {@code step} steps, before its vectors. */
  public static MessageDigest beginDigest(long step) {
    try {
      MessageDigest sha = MessageDigest.getInstance("SHA-256");
      sha.update(new ByteWriter(Long.BYTES).int64(step).toByteArray());
      return sha;
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every Java platform has SHA-256", e);
    }
  }

  /** A quick checksum of parameters and optimizer state; never 0. */
  public static int checksum(float[] parameters, float[][] slots) {
    CRC32C crc = new CRC32C();
    chunks(parameters).forEach(crc::update);
    Arrays.stream(slots).forEach(slot -> chunks(slot).forEach(crc::update));
    return (int) crc.getValue() | 1;
  }

  /** The bytes of {@code values} in small arrays, each created when the iterator reaches it. */
  public static Iterable<byte[]> chunks(float[] values) {
    return () ->
        IntStream.range(0, (values.length - 1) / CHUNK_FLOATS + 1)
            .map(chunk -> chunk * CHUNK_FLOATS)
            .mapToObj(from -> bytes(values, from, Math.min(CHUNK_FLOATS, values.length - from)))
            .iterator();
  }

  /** Big-endian, like the rest of our formats. */
  public static byte[] bytes(float[] values, int from, int count) {
    ByteBuffer out = ByteBuffer.allocate(Float.BYTES * count);
    out.asFloatBuffer().put(values, from, count);
    return out.array();
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof TrainingState that
        && step == that.step
        && Arrays.equals(parameters, that.parameters)
        && Arrays.deepEquals(slots, that.slots)
        && Arrays.deepEquals(residuals, that.residuals)
        && Arrays.equals(clocks, that.clocks)
        && tuning.equals(that.tuning);
  }

  @Override
  public int hashCode() {
    return Long.hashCode(step) * 31 + Arrays.hashCode(parameters);
  }
}
