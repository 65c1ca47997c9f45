package io.quorate.replication.training;

import io.quorate.core.argument.ArgumentBounds;
import java.util.Objects;
import java.util.Optional;
import java.util.function.DoubleFunction;

/** When a step is over, and what a shard's work in it is. */
public sealed interface SyncPolicy {
  /** Returns whether all shards take the same step. */
  default boolean isLockStep() {
    return !(this instanceof BoundedStaleness || this instanceof Async);
  }

  /**
   * Every shard counts in every step: the result does not depend on the workers' speed. The
   * default.
   */
  record FullSync() implements SyncPolicy {}

  /**
   * A step ends with the first {@code shards} results; the others' weight is dropped and reported.
   * Cheap against stragglers, but the result depends on timing, and data that is always late is
   * never learned.
   *
   * @param shards at least 1; at most the job's shards
   * @see <a href="https://arxiv.org/abs/1604.00981">Chen et al. 2016, Revisiting distributed
   *     synchronous SGD</a>
   */
  record BackupWorkers(int shards) implements SyncPolicy {
    public BackupWorkers {
      ArgumentBounds.requireAtLeast("shards", shards, 1);
    }
  }

  /**
   * Each shard takes its steps at its own pace, but none begins a step more than {@code steps}
   * ahead of the shard that is furthest behind. Each result changes the parameters by itself, as
   * soon as it comes. A straggler delays no other worker until the bound is reached, and then the
   * work that it holds is copied.
   *
   * <p>Each shard's every step counts once, whatever becomes of workers and master; but the order
   * of updates depends on timing, so <b>two runs do not end in the same bits</b>. An update is a
   * step of the optimizer over one shard, so its rate is to be about as many times smaller as there
   * are shards.
   *
   * @param steps at least 0; with 0 all shards take the same step, though not from the same
   *     parameters
   * @see <a href="https://papers.nips.cc/paper/4894">Ho et al. 2013, More effective distributed ML
   *     via a stale synchronous parallel parameter server</a>
   */
  record BoundedStaleness(long steps) implements SyncPolicy {
    public BoundedStaleness {
      ArgumentBounds.requireAtLeast("steps", steps, 0);
    }
  }

  /**
   * As {@link BoundedStaleness} without a bound: no worker waits for another before the end. The
   * result depends on timing, and a slow shard's gradients may be old; {@link StepStats#staleness}
   * tells how old.
   */
  record Async() implements SyncPolicy {}

  /**
   * Every shard takes some steps of plain gradient descent by itself; then the ways they have gone
   * are averaged and handed to the job's optimizer as if they were gradients. Far fewer messages.
   *
   * @param localSteps at least 1
   * @param rate of the local steps, more than 0 and finite
   * @param inner takes the local steps instead of plain gradient descent; see {@link #withInner}
   * @see <a href="https://arxiv.org/abs/2311.08105">Douillard et al. 2023, DiLoCo</a>
   */
  record LocalSgd(int localSteps, double rate, Optional<Optimizer> inner) implements SyncPolicy {
    /** Local steps of plain gradient descent. */
    public LocalSgd(int localSteps, double rate) {
      this(localSteps, rate, Optional.empty());
    }

    /**
     * The same with another optimizer for the local steps, such as {@code Optimizer::adam}. Its
     * state begins empty in each step of the job, so that any worker can compute any shard.
     *
     * @param optimizer creates the optimizer for {@link #rate}
     */
    public LocalSgd withInner(DoubleFunction<Optimizer> optimizer) {
      return new LocalSgd(localSteps, rate, Optional.of(optimizer.apply(rate)));
    }

    /** Checkpoints contain this text, and nodes compare it. */
    @Override
    public String toString() {
      String own = inner.map(optimizer -> ", inner=" + optimizer.description()).orElse("");
      return "LocalSgd[localSteps=" + localSteps + ", rate=" + rate + own + "]";
    }

    public LocalSgd {
      Objects.requireNonNull(inner, "inner");
      ArgumentBounds.requireAtLeast("localSteps", localSteps, 1);
      if (!(rate > 0) || Double.isInfinite(rate)) {
        throw new IllegalArgumentException("rate must be more than 0, was " + rate);
      }
    }
  }
}
