package io.quorate.replication.training.core;

import io.quorate.core.checksum.Crc;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.GradientCodec;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.SyncPolicy;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.buffer.BufferGradient;
import io.quorate.replication.training.codec.DenseCodec;
import io.quorate.replication.training.codec.FloatVectorKernels;
import io.quorate.replication.training.codec.HalfCodec;
import io.quorate.replication.training.core.TrainingMessage.Work;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.zip.CRC32C;

/**
 * Computes the results of shards, one at a time. Keeps only reusable buffers, so each result is
 * overwritten by the next computation.
 */
public final class ShardComputer<B> {
  /**
   * A result.
   *
   * @param bytes four bytes of the gradient's length, the gradient, perhaps the residual; empty if
   *     the gradient stays at the worker
   * @param crc of these bytes
   * @param residual the codec's residual; empty for a stateless codec
   */
  public record Computed(Loss loss, ByteArraySlice bytes, int crc, float[] residual) {
    private Computed(Loss loss, ByteWriter out, int crc, float[] residual) {
      this(loss, new ByteArraySlice(out.array(), 0, out.size()), crc, residual);
    }
  }

  private static final float[] NONE = {};
  private static final int SAMPLES = 1_024;

  private final TrainingOptions options;
  private final GradientFunction<B> function;
  private final BatchSource<B> batches;

  /** Empty while the gradients go to the arrays of the caller. */
  private float[] sum = NONE;

  /** The local copy of the parameters, for local steps. */
  private final float[] own;

  private float[] way = NONE;
  private ByteWriter out = new ByteWriter();

  /** True if {@link #sum} has only zeros. */
  private boolean cleared;

  /** The epoch, step and shard of the batch that was requested last; empty before the first. */
  private volatile List<Number> requested = List.of();

  public ShardComputer(
      TrainingOptions options,
      int parameters,
      GradientFunction<B> function,
      BatchSource<B> batches) {
    boolean local = options.sync() instanceof SyncPolicy.LocalSgd;
    this.options = options;
    this.function = function;
    this.batches = batches;
    this.own = new float[local ? parameters : 0];
  }

  /**
   * Computes {@code work}.
   *
   * @param residual what the codec has kept back so far; empty for a stateless codec
   * @param residualCodec writes the residual, if the residual must be submitted too
   * @throws TrainingException if the gradient is not finite, or an epoch has no steps
   * @throws Exception what the gradient function throws
   */
  public Computed compute(
      Work work,
      float[] model,
      float[] residual,
      Optional<GradientCodec> residualCodec,
      BooleanSupplier cancelled)
      throws Exception {
    boolean local = options.sync() instanceof SyncPolicy.LocalSgd;
    sum = sum.length == model.length ? sum : new float[model.length];
    way = way.length == own.length ? way : new float[own.length];
    float[] gradient = local ? way : sum;
    Loss loss =
        options.sync() instanceof SyncPolicy.LocalSgd steps
            ? walk(steps, work, model, way, cancelled)
            : gradient(work, work.step(), model, sum, cancelled);
    if (options.codec() instanceof DenseCodec) {
      int crc = moveDense(gradient, out);
      cleared = !local;
      return new Computed(loss, out, crc, NONE);
    }
    GradientWriter.requireFinite(FloatVectorKernels.isFinite(gradient));
    boolean stateful = options.codec().isStateful();
    if (stateful) {
      // The remainder of the gradient is kept, so it needs an array that is not overwritten.
      gradient = gradient.clone();
      for (int i = 0; i < gradient.length; i++) {
        gradient[i] += residual[i];
      }
    }
    out.clear();
    out.int32(0);
    options.codec().encode(gradient, out);
    out.setInt32(0, out.size() - Integer.BYTES);
    if (stateful && residualCodec.isPresent()) {
      handIn(gradient, residualCodec.get());
    }
    return new Computed(loss, out, Crc.of(out), stateful ? gradient : NONE);
  }

  /**
   * Computes {@code work} in {@code gradient}. The checksum of the result covers only a sample of
   * the entries, which suffices to tell an impure function.
   */
  public Computed compute(Work work, float[] model, float[] gradient, BooleanSupplier cancelled)
      throws Exception {
    sum = sum.length == own.length ? sum : new float[own.length];
    way = NONE;
    cleared = false;
    Loss loss;
    if (options.sync() instanceof SyncPolicy.LocalSgd steps) {
      loss = walk(steps, work, model, gradient, cancelled);
      GradientWriter.requireFinite(FloatVectorKernels.isFinite(gradient));
    } else {
      loss = gradient(work, work.step(), model, gradient, cancelled);
    }
    if (options.codec() instanceof HalfCodec) {
      out.clear();
      handIn(gradient, options.codec());
    } else {
      out = new ByteWriter();
    }
    int crc = Double.hashCode(loss.sum());
    for (int i = 0; i < gradient.length; i += gradient.length / SAMPLES + 1) {
      crc = 31 * crc + Float.floatToRawIntBits(gradient[i]);
    }
    return new Computed(loss, ByteArraySlice.of(new byte[0]), crc, NONE);
  }

  /** Returns whether the parameters are safe from the gradient function. */
  public boolean onlyCopiesParameters() {
    return function instanceof BufferGradient;
  }

  /** The call of {@link BatchSource#batch} that returns the rows of the last gradient. */
  public String lastBatch() {
    List<Number> last = requested;
    return last.isEmpty()
        ? "none"
        : batchCall(last.get(0), last.get(1), last.get(2), options.shards());
  }

  /** A call of {@link BatchSource#batch}, as the log names it. */
  public static String batchCall(Number epoch, Number step, Number shard, int shards) {
    return "batch(" + epoch + "," + step + "," + shard + "," + shards + ")";
  }

  /** The steps of an epoch, which must be at least 1. */
  public static long stepsPerEpoch(BatchSource<?> batches) {
    long stepsPerEpoch = batches.stepsPerEpoch();
    if (stepsPerEpoch < 1) {
      throw new TrainingException("stepsPerEpoch must be at least 1, was " + stepsPerEpoch);
    }
    return stepsPerEpoch;
  }

  /** A result that consists of {@code vector} alone, with all its bits. */
  public static Computed dense(float[] vector) {
    ByteWriter bytes = new ByteWriter().int32(Float.BYTES * vector.length);
    GradientCodec.dense().encode(vector.clone(), bytes);
    return new Computed(Loss.NONE, bytes, Crc.of(bytes), NONE);
  }

  /** Checks, writes and clears {@code vector} in one pass, and returns the checksum. */
  private static int moveDense(float[] vector, ByteWriter out) {
    out.clear();
    int first = out.int32(Float.BYTES * vector.length).reserve(Float.BYTES * vector.length);
    CRC32C crc = new CRC32C();
    crc.update(out.array(), 0, first);
    GradientWriter.requireFinite(
        VectorBlockRunner.IN_ORDER.all(
            vector.length,
            (from, to) -> {
              int at = first + Float.BYTES * from;
              FloatVectorKernels.write(vector, from, to, out.array(), at);
              crc.update(out.array(), at, Float.BYTES * (to - from));
              return FloatVectorKernels.checkAndClear(vector, vector, from, to);
            }));
    return (int) crc.getValue();
  }

  /**
   * Writes {@code residual}, and replaces it with the values that the master will decode, so that
   * this worker continues from the same values as a successor would.
   */
  private void handIn(float[] residual, GradientCodec codec) {
    int from = out.size();
    codec.encode(residual, out);
    Arrays.fill(residual, 0);
    codec.decodeAdd(new ByteReader(out.array(), from, out.size() - from), residual);
  }

  /** Puts the gradient into {@code into}, and checks it unless that is {@link #sum}. */
  private Loss gradient(
      Work work, long dataStep, float[] model, float[] into, BooleanSupplier cancelled)
      throws Exception {
    long stepsPerEpoch = stepsPerEpoch(batches);
    long epoch = dataStep / stepsPerEpoch;
    requested = List.of(epoch, dataStep % stepsPerEpoch, work.shard());
    B batch = batches.batch(epoch, dataStep % stepsPerEpoch, work.shard(), options.shards());
    StepContext context =
        new StepContext(epoch, dataStep, work.shard(), work.attempt(), options.seed(), cancelled);
    if (into != sum) {
      return GradientWriter.write(function, model, batch, into, context);
    }
    if (!cleared) {
      Arrays.fill(into, 0);
    }
    cleared = false;
    return GradientWriter.requireLoss(function.compute(model, batch, into, context));
  }

  /**
   * Takes local steps. The decrease of the parameters, times the weight, serves as the gradient.
   */
  private Loss walk(
      SyncPolicy.LocalSgd local, Work work, float[] model, float[] way, BooleanSupplier cancelled)
      throws Exception {
    System.arraycopy(model, 0, own, 0, own.length);
    long first = work.step() * local.localSteps();
    Optimizer steps = local.inner().orElseGet(() -> Optimizer.sgd(local.rate())).startingAt(first);
    float[][] state = new float[steps.slots()][own.length];
    Loss total = Loss.NONE;
    for (int i = 0; i < local.localSteps(); i++) {
      Loss loss = gradient(work, first + i, own, sum, cancelled);
      if (loss.weight() > 0) {
        steps.apply(own, sum, loss.weight(), state, first + i);
      }
      total = total.plus(loss);
    }
    float weight = (float) total.weight();
    for (int i = 0; i < way.length; i++) {
      way[i] = (model[i] - own[i]) * weight;
    }
    return total;
  }
}
