package io.quorate.replication.training.node;

import io.quorate.core.MemoryBudget;
import io.quorate.replication.training.SyncPolicy;
import io.quorate.replication.training.TrainingOptions;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;

/** The vectors of a replica, within its node's memory budget. Owned by the event loop. */
final class GradientPool {
  private final MemoryBudget budget;
  private final MemoryBudget.Account account;
  private final int parameters;
  private final int lanes;
  private final Deque<float[]> spares = new ArrayDeque<>();

  /** The vectors that the worker needs for computing, which the budget does not count. */
  private final int workingVectors;

  private int gradients;
  private int slots;
  private volatile boolean closed;

  GradientPool(MemoryBudget budget, TrainingOptions options, int parameters, int lanes) {
    this.budget = budget;
    this.account = budget.account("training replicas");
    this.parameters = parameters;
    this.lanes = lanes;
    this.workingVectors = 1 + lanes * (options.sync() instanceof SyncPolicy.LocalSgd ? 4 : 2);
  }

  /** An array with arbitrary content; empty if there is no memory. Each lane can have one. */
  Optional<float[]> take() {
    if (spares.isEmpty() && resize(gradients + 1, slots)) {
      spares.push(new float[parameters]);
    }
    return Optional.ofNullable(spares.poll());
  }

  void give(float[] vector) {
    spares.push(vector);
  }

  /** Returns whether the optimizer's state fits beside the gradients. */
  boolean reserveSlots(int count) {
    return resize(gradients, count);
  }

  /** Frees the unused arrays and the room for the optimizer's state. */
  void shrink() {
    resize(gradients - spares.size(), 0);
    spares.clear();
  }

  private boolean resize(int newGradients, int newSlots) {
    long vectorBytes = (long) Float.BYTES * parameters;
    long bytes = vectorBytes * (Math.max(0, newGradients - lanes) + newSlots);
    long free = budget.limitBytes() - budget.usedBytes() - workingVectors * vectorBytes;
    if (closed || bytes - account.bytes() > Math.max(0, free)) {
      return false;
    }
    account.set(bytes);
    gradients = newGradients;
    slots = newSlots;
    return true;
  }

  void close() {
    closed = true;
    account.close();
  }
}
