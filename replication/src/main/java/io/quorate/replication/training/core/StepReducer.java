package io.quorate.replication.training.core;

import io.quorate.core.codec.MalformedException;
import io.quorate.replication.training.GradientCodec;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingException;
import java.util.Arrays;
import java.util.List;
import java.util.TreeMap;

/**
 * Makes the next state of a job from the results of its shards. Belongs to the thread that reduces.
 *
 * <p>Sums are taken in the order in which results are handed in, which is that of their shards and
 * never that of their arrival: addition of floats is not associative. The room for the sum is kept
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

  private static final int CHUNK = 2_048;

  private final GradientCodec codec;
  private final Optimizer optimizer;
  private final TreeMap<Integer, float[]> residuals = new TreeMap<>();
  private float[] sum = new float[0];
  private long number = -1;
  private boolean spoiled;

  public StepReducer(GradientCodec codec, Optimizer optimizer) {
    this.codec = codec;
    this.optimizer = optimizer;
  }

  /**
   * Adds {@code result} to the sum called {@code number}; another number than the last begins anew.
   *
   * @throws BadResultException if it is not a finite gradient; what else comes under this number is
   *     passed over
   */
  public void add(long number, int parameters, ShardResult result, boolean exactResidual) {
    if (number != this.number) {
      begin(number, parameters);
    }
    if (spoiled) {
      return;
    }
    try {
      codec.decodeAdd(result.gradient().reader(), sum);
    } catch (MalformedException e) {
      spoiled = true;
      throw new BadResultException(result, e.getMessage());
    }
    if (!isFinite(sum)) {
      spoiled = true;
      throw new BadResultException(result, "the gradient has NaN or infinity");
    }
    if (result.residual().length() > 0) {
      GradientCodec written = exactResidual ? GradientCodec.dense() : codec.residualCodec();
      residuals.put(result.shard(), residual(result, written));
    }
  }

  /** Sets a segment of the sum called {@code number}, which a worker has added. */
  public void put(long number, int parameters, int from, Slice floats) {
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
    if (!isFinite(residual)) {
      spoiled = true;
      throw new BadResultException(result, "the residual has NaN or infinity");
    }
    return residual;
  }

  private void begin(long number, int parameters) {
    this.number = number;
    spoiled = false;
    residuals.clear();
    if (sum.length == parameters) {
      Arrays.fill(sum, 0);
    } else {
      sum = new float[parameters];
    }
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
  public TrainingState finish(
      MasterEffects.Reduce reduce, boolean inUse) {
    long number = reduce.number();
    TrainingState state = reduce.state();
    if (number != this.number) {
      begin(number, state.parameters().length);
    }
    float[] parameters = inUse || reduce.shown() ? state.parameters().clone() : state.parameters();
    float[][] slots = inUse ? copy(state.slots()) : state.slots();
    if (reduce.weight() > 0) {
      Optimizer tuned = state.tuning().applyTo(optimizer);
      tuned.apply(parameters, sum, reduce.weight(), slots, state.step());
    }
    requireFinite(parameters);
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
    Optimizer tuned = state.tuning().applyTo(optimizer);
    long[] clocks = state.clocks().clone();
    long step = state.step();
    for (ShardResult result : results) {
      begin(-1, parameters.length);
      add(-1, parameters.length, result, false);
      if (result.loss().weight() > 0) {
        tuned.apply(parameters, sum, result.loss().weight(), slots, step);
      }
      step++;
      clocks[result.shard()]++;
    }
    requireFinite(parameters);
    return new TrainingState(step, parameters, slots, state.residuals(), clocks, state.tuning());
  }

  private void requireFinite(float[] parameters) {
    if (!isFinite(parameters)) {
      throw new TrainingException(
          "the parameters have NaN or infinity after "
              + optimizer.description()
              + ": its rate may be too large");
    }
  }

  public static boolean isFinite(float[] values) {
    // One NaN or infinity makes the sum of products with zero NaN, without a branch per entry.
    // The JIT compiler vectorises the loop only if both arrays have the same index, hence the copy.
    float[] chunk = new float[Math.min(values.length, CHUNK)];
    float[] checks = new float[chunk.length];
    for (int left = values.length; left > 0; left -= chunk.length) {
      System.arraycopy(values, Math.max(0, left - chunk.length), chunk, 0, chunk.length);
      addTimesZero(chunk, checks);
    }
    for (float check : checks) {
      if (check != 0) {
        return false;
      }
    }
    return true;
  }

  private static void addTimesZero(float[] values, float[] sums) {
    for (int i = 0; i < sums.length; i++) {
      sums[i] += values[i] * 0;
    }
  }

  private static float[][] copy(float[][] vectors) {
    return Arrays.stream(vectors).map(float[]::clone).toArray(float[][]::new);
  }
}
