package io.quorate.replication.training.node;

import io.quorate.core.MemoryBudget;
import io.quorate.replication.training.SyncPolicy;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.core.ShardComputer.Computed;
import io.quorate.replication.training.core.TrainingMessage.Work;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The results of one step that stay at a worker, within its memory budget. The master can recall
 * each of them by assigning its shard again. Owned by the event loop.
 */
final class HeldResultStore {
  private final MemoryBudget budget;
  private final MemoryBudget.Account account;

  /** The memory that the worker needs for computing, which the budget does not count. */
  private final long workingBytes;

  private final Map<Integer, Computed> byShard = new TreeMap<>();
  private long term = -1;
  private long step = -1;
  private long joins;
  private volatile boolean closed;

  HeldResultStore(MemoryBudget budget, TrainingOptions options, int parameters, int lanes) {
    this.budget = budget;
    this.account = budget.account("held gradients");
    int vectorsOfALane = options.sync() instanceof SyncPolicy.LocalSgd ? 4 : 2;
    this.workingBytes = (1L + (long) vectorsOfALane * lanes) * Float.BYTES * parameters;
  }

  /**
   * Drops the results of other steps, since the master has assigned {@code work}. After another
   * join, the same step may have other parameters: a restarted master may reuse its term.
   */
  void begin(Work work, long joins) {
    if (work.term() != term || work.step() != step || joins != this.joins) {
      byShard.values().forEach(this::release);
      byShard.clear();
      term = work.term();
      step = work.step();
      this.joins = joins;
    }
  }

  /** Reserves the memory for a copy of {@code result}; returns false if there is none. */
  boolean reserve(Computed result) {
    long bytes = result.bytes().length();
    return !closed
        && budget.limitBytes() - budget.usedBytes() - bytes >= workingBytes
        && account.take(bytes);
  }

  void release(Computed result) {
    if (!closed) {
      account.release(result.bytes().length());
    }
  }

  /** Keeps a result, unless its step is over. */
  boolean put(Work work, Computed result) {
    if (closed || work.term() != term || work.step() != step) {
      return false;
    }
    drop(work);
    account.add(result.bytes().length());
    byShard.put(work.shard(), result);
    return true;
  }

  Optional<Computed> find(long term, long step, int shard) {
    return Optional.ofNullable(term == this.term && step == this.step ? byShard.get(shard) : null);
  }

  void drop(Work work) {
    if (find(work.term(), work.step(), work.shard()).isPresent()) {
      release(byShard.remove(work.shard()));
    }
  }

  boolean isEmpty() {
    return byShard.isEmpty();
  }

  void close() {
    closed = true;
    byShard.clear();
    account.close();
  }
}
