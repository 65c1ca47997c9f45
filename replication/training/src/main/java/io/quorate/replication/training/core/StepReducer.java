package io.quorate.replication.training.core;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.MalformedException;
import io.quorate.replication.training.GradientCodec;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.codec.DenseCodec;
import io.quorate.replication.training.codec.FloatVectorKernels;
import io.quorate.replication.training.optimizer.ElementwiseOptimizer;
import io.quorate.replication.training.optimizer.ElementwiseOptimizer.Update;
import io.quorate.replication.training.optimizer.ScheduledRateOptimizer;
import java.util.Arrays;
import java.util.List;
import java.util.TreeMap;

/**
 * Computes the next state of a job from the results of its shards. Belongs to the thread that
 * reduces.
 *
 * <p>Results are added in the order of the calls. That must be the order of the shards, never the
 * order of arrival, because addition of floats is not associative. The array for the sum is reused
 * from step to step.
 */
public final class StepReducer {
  /** A result that spoils the step. */
  public static final class BadResultException extends RuntimeException {
    private final transient ShardResult result;

    BadResultException(ShardResult result, String problem) {
      super(problem);
      this.result = result;
    }

    public ShardResult result() {
      return result;
    }
  }

  private final GradientCodec codec;
  private final Optimizer optimizer;
  private final VectorBlockRunner blocks;
  private final TreeMap<Integer, float[]> residuals = new TreeMap<>();
  private float[] sum = new float[0];
  private long number = -1;
  private boolean spoiled;

  /** True if the optimizer's pass has left only zeros in {@link #sum}. */
  private boolean cleared;

  public StepReducer(GradientCodec codec, Optimizer optimizer, VectorBlockRunner blocks) {
    this.blocks = blocks;
    this.codec = codec;
    this.optimizer = optimizer;
  }

  /**
   * Adds {@code result} to the sum called {@code number}; a different number starts a new sum.
   *
   * @throws BadResultException if it is not a finite gradient; later results with this number are
   *     ignored
   */
  public void add(long number, int parameters, ShardResult result, boolean exactResidual) {
    if (number != this.number) {
      begin(number, parameters);
    }
    if (spoiled) {
      return;
    }
    boolean finite;
    try {
      finite = add(result.gradient().reader());
    } catch (MalformedException e) {
      spoiled = true;
      throw new BadResultException(result, e.getMessage());
    }
    if (!finite) {
      spoiled = true;
      throw new BadResultException(result, "the gradient has NaN or infinity");
    }
    if (result.residual().length() > 0) {
      GradientCodec written = exactResidual ? GradientCodec.dense() : codec.residualCodec();
      residuals.put(result.shard(), residual(result, written));
    }
  }

  /** Returns whether the sum is still finite. */
  private boolean add(ByteReader gradient) {
    if (!(codec instanceof DenseCodec)) {
      codec.decodeAdd(gradient, sum);
      return FloatVectorKernels.isFinite(sum);
    }
    int at = DenseCodec.skip(gradient, sum.length);
    return blocks.all(
        sum.length,
        (from, to) ->
            FloatVectorKernels.add(sum, from, to, gradient.array(), at + Float.BYTES * from));
  }

  /** Sets a segment of the sum called {@code number}, which a worker has added. */
  public void put(long number, int parameters, int from, ByteArraySlice floats) {
    if (number != this.number) {
      begin(number, parameters);
    }
    floats.toFloats(sum, from);
  }

  /** Frees the memory of the sum. */
  public void release() {
    begin(-1, 0);
  }

  private float[] residual(ShardResult result, GradientCodec written) {
    float[] residual = new float[sum.length];
    try {
      written.decodeAdd(result.residual().reader(), residual);
    } catch (MalformedException e) {
      spoiled = true;
      throw new BadResultException(result, e.getMessage());
    }
    if (!FloatVectorKernels.isFinite(residual)) {
      spoiled = true;
      throw new BadResultException(result, "the residual has NaN or infinity");
    }
    return residual;
  }

  private void begin(long number, int parameters) {
    this.number = number;
    spoiled = false;
    residuals.clear();
    if (sum.length != parameters) {
      sum = new float[parameters];
    } else if (!cleared) {
      Arrays.fill(sum, 0);
    }
    cleared = false;
  }

  /** Returns whether a bad result has spoiled the sum called {@code number}. */
  public boolean isSpoiled(long number) {
    return spoiled && this.number == number;
  }

  /**
   * The state after a step.
   *
   * @param inUse true if the state must stay unchanged; otherwise the result takes over its arrays
   * @throws TrainingException if it has NaN or infinity
   */
  public TrainingState finish(MasterEffects.Reduce reduce, boolean inUse) {
    long number = reduce.number();
    TrainingState state = reduce.state();
    if (number != this.number) {
      begin(number, state.parameters().length);
    }
    float[] parameters = inUse || reduce.shown() ? state.parameters().clone() : state.parameters();
    float[][] slots = inUse ? copy(state.slots()) : state.slots();
    apply(state.tuning(), new Update(parameters, sum, reduce.weight(), slots, state.step()));
    float[][] kept = state.residuals().clone();
    residuals.forEach((shard, residual) -> kept[shard] = residual);
    return new TrainingState(
        state.step() + 1, parameters, slots, kept, state.clocks(), state.tuning());
  }

  /**
   * The state after an update by each result in turn.
   *
   * @throws BadResultException if one of them is not a finite gradient
   * @throws TrainingException if the state has NaN or infinity
   */
  public TrainingState applyEach(TrainingState state, List<ShardResult> results) {
    float[] parameters = state.parameters().clone();
    float[][] slots = copy(state.slots());
    long[] clocks = state.clocks().clone();
    long step = state.step();
    for (ShardResult result : results) {
      begin(-1, parameters.length);
      add(-1, parameters.length, result, false);
      apply(state.tuning(), new Update(parameters, sum, result.loss().weight(), slots, step));
      step++;
      clocks[result.shard()]++;
    }
    return new TrainingState(step, parameters, slots, state.residuals(), clocks, state.tuning());
  }

  private void apply(OptimizerTuning tuning, Update update) {
    float[] parameters = update.parameters();
    if (update.weight() > 0) {
      Optimizer present = ScheduledRateOptimizer.at(tuning.applyTo(optimizer), update.step());
      if (present instanceof ElementwiseOptimizer each) {
        requireFinite(
            blocks.all(
                sum.length,
                (from, to) -> {
                  each.apply(update, from, to);
                  return FloatVectorKernels.checkAndClear(parameters, sum, from, to);
                }));
        cleared = true;
        return;
      }
      present.apply(parameters, sum, update.weight(), update.state(), update.step());
    }
    requireFinite(FloatVectorKernels.isFinite(parameters));
  }

  private void requireFinite(boolean finite) {
    if (!finite) {
      throw new TrainingException(
          "the parameters have NaN or infinity after "
              + optimizer.description()
              + ": its rate may be too large");
    }
  }

  private static float[][] copy(float[][] vectors) {
    return Arrays.stream(vectors).map(float[]::clone).toArray(float[][]::new);
  }
}
