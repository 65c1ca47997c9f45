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
import io.quorate.replication.training.codec.DenseCodec;
import io.quorate.replication.training.codec.FloatVectorKernels;
import io.quorate.replication.training.core.TrainingMessage.Work;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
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
   * @param bytes four bytes of the gradient's length, the gradient, perhaps the residual
   * @param crc of these bytes
   * @param residual the codec's residual; empty for a stateless codec
   */
  public record Computed(Loss loss, ByteArraySlice bytes, int crc, float[] residual) {
    private Computed(Loss loss, ByteWriter out, int crc, float[] residual) {
      this(loss, new ByteArraySlice(out.array(), 0, out.size()), crc, residual);
    }

    /** This result in an array that the next computation does not overwrite. */
    public Computed copy() {
      return new Computed(
          loss, ByteArraySlice.of(Arrays.copyOf(bytes.array(), bytes.length())), crc, residual);
    }
  }

  private static final float[] NONE = {};

  private final TrainingOptions options;
  private final GradientFunction<B> function;
  private final BatchSource<B> batches;
  private final float[] sum;

  /** The local copy of the parameters, for local steps. */
  private final float[] own;

  private final float[] way;
  private final ByteWriter out = new ByteWriter();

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
    this.sum = new float[parameters];
    this.own = new float[local ? parameters : 0];
    this.way = new float[local ? parameters : 0];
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
    float[] gradient = local ? way : sum;
    Loss loss =
        options.sync() instanceof SyncPolicy.LocalSgd steps
            ? walk(steps, work, model, cancelled)
            : gradient(work, work.step(), model, cancelled);
    if (options.codec() instanceof DenseCodec) {
      int crc = moveDense(gradient, out);
      cleared = !local;
      return new Computed(loss, out, crc, NONE);
    }
    requireFinite(FloatVectorKernels.isFinite(gradient));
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

  /** The call of {@link BatchSource#batch} that returns the rows of the last gradient. */
  public String lastBatch() {
    List<Number> last = requested;
    int shards = options.shards();
    return last.isEmpty()
        ? "none"
        : "batch(" + last.get(0) + "," + last.get(1) + "," + last.get(2) + "," + shards + ")";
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
    requireFinite(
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

  private static void requireFinite(boolean finite) {
    if (!finite) {
      throw new TrainingException("the gradient has NaN or infinity");
    }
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

  /** Puts the gradient into {@link #sum}. */
  private Loss gradient(Work work, long dataStep, float[] model, BooleanSupplier cancelled)
      throws Exception {
    long stepsPerEpoch = batches.stepsPerEpoch();
    if (stepsPerEpoch < 1) {
      throw new TrainingException("stepsPerEpoch must be at least 1, was " + stepsPerEpoch);
    }
    long epoch = dataStep / stepsPerEpoch;
    requested = List.of(epoch, dataStep % stepsPerEpoch, work.shard());
    B batch = batches.batch(epoch, dataStep % stepsPerEpoch, work.shard(), options.shards());
    StepContext context =
        new StepContext(epoch, dataStep, work.shard(), work.attempt(), options.seed(), cancelled);
    if (!cleared) {
      Arrays.fill(sum, 0);
    }
    cleared = false;
    return Objects.requireNonNull(
        function.compute(model, batch, sum, context), "the gradient function returned no loss");
  }

  /**
   * Takes local steps. The decrease of the parameters, times the weight, serves as the gradient.
   */
  private Loss walk(SyncPolicy.LocalSgd local, Work work, float[] model, BooleanSupplier cancelled)
      throws Exception {
    System.arraycopy(model, 0, own, 0, own.length);
    long first = work.step() * local.localSteps();
    Optimizer steps = local.inner().orElseGet(() -> Optimizer.sgd(local.rate())).startingAt(first);
    float[][] state = new float[steps.slots()][own.length];
    Loss total = Loss.NONE;
    for (int i = 0; i < local.localSteps(); i++) {
      Loss loss = gradient(work, first + i, own, cancelled);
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
