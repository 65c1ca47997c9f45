package io.quorate.replication.training;

import io.quorate.replication.training.core.ArrayReplica;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.List;

/**
 * A worker's copy of a model: its parameters and the optimizer's state, wherever they are kept, for
 * example on a GPU. The master of a job of replicas only schedules and commits steps.
 *
 * <p>The state is a list of vectors: first the parameters, and then the optimizer's {@linkplain
 * Optimizer#slots slots}. Each vector has the order and the size of the {@link #layout}. Replicas
 * with equal states must have equal states after equal calls of {@link #apply}.
 *
 * <p>The library makes one call at a time, on a platform thread that may block. Only {@link
 * #newVector}, {@link #allocateBucket} and the methods of vectors may be called beside another
 * call. Any method may throw {@link BrokenReplicaException}. The application closes the replica
 * after the job has ended.
 *
 * <p>A job of replicas needs a {@code TrainingJob}, {@code FullSync}, a built-in optimizer, and the
 * codec {@code dense} or {@code bf16}. It refuses {@code reduceOnMaster()} and a parallelism above
 * 1. All workers copy the initial parameters from the replica of the first master. A worker adds
 * its shards in a fixed order, so the bits do not depend on the workers if the replica repeats its
 * own. Checkpoints have the format of jobs on arrays.
 *
 * <p>The job waits while a joining worker copies the state, for up to {@code workerTimeout} plus
 * the time of eight steps. A slower worker would slow every step, so the job continues without it,
 * logs a warning, and lets it retry after a growing pause. The first step waits for a second
 * replica for up to half of {@code stepTimeout}. Copies do not count against {@code stepTimeout}.
 *
 * <p>Other workers repeat the gradient of a slow replica, as {@code Speculation} describes, and
 * continue without it. If it is the master's, another node becomes the master once the steps have
 * waited for five times {@code workerTimeout} plus the time of a step. A frozen or unreachable
 * worker costs {@code workerTimeout}. If two workers cannot reach each other, the job continues
 * without one of them for 1 s, doubling up to 256 s. A node leaves the job if its replica throws
 * {@code BrokenReplicaException} or fails within {@code restore}; {@code TrainingJob.ended()} then
 * fails there.
 *
 * <p>Beside its state, a replica holds about log2(shards of the worker) + 1 gradients. A checkpoint
 * or a join adds a copy of the state, and a further copy waits if {@code checkpointEvery} is too
 * low for the disk. Steps and checkpoints need no vector on the heap, but the final report and each
 * {@code onModel} hold the parameters there.
 *
 * @param <B> a batch, as {@link BatchSource} makes it
 * @since 0.5.0
 */
public interface Replica<B> extends AutoCloseable {
  /**
   * The gradient of one batch.
   *
   * @param loss the sums of the examples' losses and weights
   * @param sum the finite sum of the examples' gradients, which the receiver closes
   */
  record Gradient(Loss loss, ReplicaVector sum) {}

  /**
   * A replica on Java arrays. It always adds the shards as a tree, so from four shards on, its last
   * bits may differ from those of a job on arrays that adds one shard after another.
   *
   * @param initial the parameters at step 0, which are copied
   * @throws IllegalArgumentException if {@code initial} has another size than {@code layout}
   */
  static <B> Replica<B> onArrays(
      ParameterLayout layout, float[] initial, GradientFunction<B> function) {
    return new ArrayReplica<>(layout, initial, function);
  }

  /** The names and shapes of the tensors that training changes. */
  ParameterLayout layout();

  /** As {@link GradientFunction#frozenDigest}. */
  default String frozenDigest() {
    return "";
  }

  /**
   * Checks an optimizer before the first step.
   *
   * @throws IllegalArgumentException if {@link #apply} cannot follow it
   */
  default void check(Optimizer optimizer) {}

  /**
   * Computes the gradient of a batch, and changes no state.
   *
   * @throws Exception as {@link GradientFunction#compute} does
   */
  Gradient gradient(B batch, StepContext context) throws Exception;

  /**
   * Takes a committed step, as {@link Optimizer#apply} describes. An exception fails the job if no
   * other replica has taken the step, as when the model diverges. Otherwise this node leaves the
   * job.
   *
   * @param total the sum over all shards, which the caller closes
   */
  void apply(ReplicaVector total, double weight, Optimizer optimizer, long step);

  /**
   * Copies the parameters and the first {@code slots} vectors of the optimizer. Later steps do not
   * change the copies, which the caller closes.
   */
  List<ReplicaVector> snapshot(int slots);

  /**
   * Replaces the state. Slots that the list lacks become zero, and an empty list restores the
   * model's initial parameters. The caller closes the vectors.
   */
  void restore(List<ReplicaVector> state);

  /** Creates a vector of zeros, which the caller closes. */
  ReplicaVector newVector();

  /**
   * Allocates the memory that vectors read and write fastest, such as pinned memory beside a GPU.
   * It is freed with {@code arena}. This call may be slow, so buckets should be reused.
   */
  default MemorySegment allocateBucket(long bytes, Arena arena) {
    return arena.allocate(bytes, Long.BYTES);
  }

  @Override
  void close();
}
