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
import io.quorate.replication.training.optimizer.OptimizerCodec;
import io.quorate.replication.training.optimizer.ScheduledRateOptimizer;
import io.quorate.replication.training.optimizer.UnreachedTensorFilter;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Consumer;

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
  private ShardSumTree order = new ShardSumTree(1, true, false);

  /** The sums of the finished subtrees to the left of {@link #sum}, and arrays for more of them. */
  private final Deque<float[]> subtrees = new ArrayDeque<>();

  private final Deque<float[]> spares = new ArrayDeque<>();
  private long number = -1;
  private boolean spoiled;

  /** True if the optimizer's pass has left only zeros in {@link #sum}. */
  private boolean cleared;

  private volatile List<Integer> tensorLengths = List.of();

  public StepReducer(GradientCodec codec, Optimizer optimizer, VectorBlockRunner blocks) {
    this.blocks = blocks;
    this.codec = codec;
    this.optimizer = optimizer;
  }

  /**
   * Sets the order of the additions. Unless it is chained, a sum needs the results of all shards.
   */
  public void addBy(ShardSumTree tree) {
    order = tree;
  }

  /** Sets the tensors that are skipped in a step without their gradient. Any thread. */
  public void skipUnreached(List<Integer> lengths) {
    tensorLengths = lengths;
  }

  private Optimizer tuned(TrainingState state, float[] total, float[][] slots, long step) {
    return new UnreachedTensorFilter(tensorLengths, codec.isStateful())
        .applyTo(
            state.tuning().applyTo(optimizer),
            new Update(state.parameters(), total, 1, slots, step));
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
    try {
      if (!(order.chained() ? add(result.gradient().reader()) : addToTree(result))) {
        throw spoil(result, "the gradient has NaN or infinity");
      }
      if (result.residual().length() > 0) {
        GradientCodec written = exactResidual ? GradientCodec.dense() : codec.residualCodec();
        residuals.put(result.shard(), residual(result, written));
      }
    } catch (MalformedException e) {
      throw spoil(result, e.getMessage());
    }
  }

  private BadResultException spoil(ShardResult result, String problem) {
    spoiled = true;
    return new BadResultException(result, problem);
  }

  /** Joins the subtrees as a binary counter carries; returns whether the sums are finite. */
  private boolean addToTree(ShardResult result) {
    int shard = result.shard();
    if (shard > 0 && shard % 2 == 0) {
      subtrees.push(sum);
      sum = spares.isEmpty() ? new float[sum.length] : spares.pop();
      Arrays.fill(sum, 0);
    }
    boolean finite = add(result.gradient().reader());
    boolean last = shard == order.shards() - 1;
    int joins = last ? subtrees.size() : Integer.numberOfTrailingZeros(shard + 1) - 1;
    for (int i = 0; i < joins; i++) {
      order.add(sum, subtrees.peek(), sum.length);
      spares.push(subtrees.pop());
    }
    return finite && (!last || order.complete(sum, sum.length));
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

  /** Frees the memory of the sum. */
  public void release() {
    begin(-1, 0);
    spares.clear();
  }

  private float[] residual(ShardResult result, GradientCodec written) {
    float[] residual = new float[sum.length];
    written.decodeAdd(result.residual().reader(), residual);
    if (!FloatVectorKernels.isFinite(residual)) {
      throw spoil(result, "the residual has NaN or infinity");
    }
    return residual;
  }

  private void begin(long number, int parameters) {
    this.number = number;
    spoiled = false;
    residuals.clear();
    subtrees.clear();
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
    TrainingState state = reduce.state();
    if (reduce.number() != number) {
      begin(reduce.number(), state.parameters().length);
    }
    return finish(reduce, inUse, sum, tuned(state, sum, state.slots(), state.step()));
  }

  /**
   * The state after a step whose gradients the workers have added.
   *
   * @param replicas receives the optimizer's settings before the step is taken
   */
  public TrainingState commit(
      MasterEffects.Reduce reduce, boolean inUse, float[] total, Consumer<byte[]> replicas) {
    release();
    TrainingState state = reduce.state();
    long step = state.step();
    Optimizer present = ScheduledRateOptimizer.at(tuned(state, total, state.slots(), step), step);
    byte[] settings = OptimizerCodec.encode(present, step);
    replicas.accept(settings);
    // A schedule that is asked again might give the master another rate than the replicas.
    Optimizer same = settings.length == 0 ? present : OptimizerCodec.read(new ByteReader(settings));
    return finish(reduce, inUse, total, same);
  }

  private TrainingState finish(
      MasterEffects.Reduce reduce, boolean inUse, float[] total, Optimizer tuned) {
    TrainingState state = reduce.state();
    float[] parameters = inUse || reduce.shown() ? state.parameters().clone() : state.parameters();
    float[][] slots = inUse ? copy(state.slots()) : state.slots();
    apply(tuned, new Update(parameters, total, reduce.weight(), slots, state.step()));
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
      Optimizer tuned = tuned(state, sum, slots, step);
      apply(tuned, new Update(parameters, sum, result.loss().weight(), slots, step));
      step++;
      clocks[result.shard()]++;
    }
    return new TrainingState(step, parameters, slots, state.residuals(), clocks, state.tuning());
  }

  /** Takes one step of {@code tuned} in place. */
  public void apply(Optimizer tuned, Update update) {
    float[] parameters = update.parameters();
    float[] total = update.gradientSum();
    if (update.weight() > 0) {
      Optimizer present = ScheduledRateOptimizer.at(tuned, update.step());
      if (present instanceof ElementwiseOptimizer each) {
        // Any other total is overwritten before its next use.
        boolean clears = total == sum;
        requireFinite(
            blocks.all(
                total.length,
                (from, to) -> {
                  each.apply(update, from, to);
                  return clears
                      ? FloatVectorKernels.checkAndClear(parameters, total, from, to)
                      : FloatVectorKernels.isFinite(parameters, from, to);
                }));
        cleared = clears;
        return;
      }
      present.apply(parameters, total, update.weight(), update.state(), update.step());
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
