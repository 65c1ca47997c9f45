package io.quorate.pytorch;

import ai.djl.ndarray.NDManager;
import ai.djl.nn.Block;
import io.quorate.replication.training.ParameterLayout;
import io.quorate.replication.training.Weights;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;

/**
 * A pool of a model's network instances (lanes). The pool grows to the number of gradients that are
 * computed concurrently. Thread-safe.
 */
final class NetworkInstancePool implements AutoCloseable {
  private final NetworkSource source;
  private final boolean ties;
  private final Optional<Weights> weights;

  private final ReentrantLock lock = new ReentrantLock();
  // Guarded by the lock.
  private final ArrayDeque<NetworkInstance> idle = new ArrayDeque<>();
  private boolean closed;

  private NetworkInstancePool(NetworkSource source, boolean ties, Optional<Weights> weights) {
    this.ties = ties;
    this.weights = weights;
    this.source = source;
  }

  /** Creates lanes on the CPU when they are needed. */
  NetworkInstancePool(NetworkSource source) {
    this(source, false, Optional.empty());
  }

  /** Other lanes, which begin with these tensors. */
  NetworkInstancePool with(Weights weights) {
    return new NetworkInstancePool(source, ties, Optional.of(weights));
  }

  /** Other lanes, in which a tensor that several layers share counts once. */
  NetworkInstancePool tied() {
    return new NetworkInstancePool(source, true, weights);
  }

  boolean ties() {
    return ties;
  }

  NetworkSource source() {
    return source;
  }

  /** Creates a lane that the caller closes, with initial parameters that follow from the seed. */
  NetworkInstance create(long seed) {
    NetworkInstance instance = TorchRandomSeeder.seeded(seed, () -> read(source::create));
    try {
      weights.ifPresent(instance.tensors()::load);
      return instance;
    } catch (RuntimeException e) {
      instance.close();
      throw e;
    }
  }

  /**
   * Creates a lane that the caller closes, with all tensors of {@code complete}, even statistics.
   */
  NetworkInstance restore(Weights complete) {
    NetworkInstance instance =
        TorchRandomSeeder.seeded(0, () -> read(manager -> source.create(manager, complete)));
    try {
      instance.tensors().load(complete);
      instance.tensors().loadStatistics(complete);
      return instance;
    } catch (RuntimeException e) {
      instance.close();
      throw e;
    }
  }

  /** The weights that the lanes begin with, if they have exactly these trained parameters. */
  Optional<Weights> weightsWith(ParameterLayout layout, float[] parameters) {
    return weights.filter(given -> Arrays.equals(given.parameters(layout), parameters));
  }

  /** Creates a lane that the caller closes. */
  NetworkInstance read(Function<NDManager, Block> network) {
    return new NetworkInstance(ties, network);
  }

  /** An idle lane, or a new one. The caller puts it back. */
  NetworkInstance take() {
    lock.lock();
    try {
      if (closed) {
        throw new IllegalStateException("the model is closed");
      }
      if (!idle.isEmpty()) {
        return idle.pop();
      }
    } finally {
      lock.unlock();
    }
    // Parameters that are not trained must be the same in all lanes, so the seed is constant.
    return create(0);
  }

  void putBack(NetworkInstance instance) {
    lock.lock();
    try {
      if (!closed) {
        idle.push(instance);
        return;
      }
    } finally {
      lock.unlock();
    }
    instance.close();
  }

  /** Closes the idle lanes; those in use follow when they are put back. */
  @Override
  public void close() {
    lock.lock();
    try {
      closed = true;
      idle.forEach(NetworkInstance::close);
      idle.clear();
    } finally {
      lock.unlock();
    }
  }
}
