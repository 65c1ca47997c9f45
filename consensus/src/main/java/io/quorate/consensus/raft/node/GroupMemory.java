package io.quorate.consensus.raft.node;

import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.memory.MemoryShares;

/**
 * The memory of all Raft groups of a node, as part of the {@link MemoryBudget} of its process.
 * Owned by the host's loop, unless a method states otherwise.
 */
public final class GroupMemory {
  private static final String LOGS = "logs of Raft groups";

  /** The logs of all groups in the process may take this part of the budget at most. */
  private static final int LARGEST_PART = 4;

  /** The part that they may take even if other data fills the budget. */
  private static final int SMALLEST_PART = 16;

  /** Log kept after a snapshot, for followers that are slightly behind. */
  private static final long MAX_RETAINED_BYTES = 4L << 20;

  /** Limit for the recent changes of one group; more are useless. */
  private static final long MAX_RECENT_BYTES = 8L << 20;

  private final Environment environment;
  private final MemoryBudget budget;

  /** Tracks the memory of the logs of all groups in the process. */
  private final MemoryBudget.Account logs;

  GroupMemory(Environment environment) {
    this.environment = environment;
    this.budget = MemoryBudget.of(environment);
    this.logs = budget.account(LOGS);
  }

  /** The memory of one group. Closed when the group ends on this node. */
  final class Part {
    private final MemoryBudget.Account log = budget.account(LOGS);
    private final MemoryBudget.Account state = budget.account("state of Raft groups");

    /**
     * Memory for recent changes, which can be dropped at any time: half of it, to leave room for
     * caches.
     */
    private final MemoryShares.Share recent =
        MemoryShares.of(environment).join(2 * MAX_RECENT_BYTES);

    private Part() {}

    void set(long logBytes, long stateBytes) {
      // All threads of the process write the counters of the budget.
      if (log.bytes() != logBytes) {
        log.set(logBytes);
      }
      if (state.bytes() != stateBytes) {
        state.set(stateBytes);
      }
    }

    /** The part of {@code bytes} for which there is memory. Thread-safe. */
    long recentBytes(long bytes) {
      return Math.min(bytes, recent.bytes() / 2);
    }

    void close() {
      log.close();
      state.close();
      recent.close();
    }
  }

  /** Adds a group. Thread-safe. */
  Part open() {
    return new Part();
  }

  /** The reason why commands that need memory are refused; empty if they are accepted. */
  String shortage() {
    return budget.isFull() ? budget.shortage() : "";
  }

  /** Returns whether snapshots will free memory if the budget is full. Thread-safe. */
  boolean logsCanShrink() {
    return logs.useBytes() > budget.limitBytes() / SMALLEST_PART;
  }

  /** The size of the log that each of {@code groups} may keep after its snapshot. */
  long retainedBytes(int groups) {
    return Math.min(MAX_RETAINED_BYTES, limitOfLogs() / 2 / Math.max(1, groups));
  }

  /** The share of the logs while no other data needs memory. */
  long largestShareBytes() {
    return budget.limitBytes() / LARGEST_PART;
  }

  /** Returns whether logs should keep no entries for a slow transfer. */
  public boolean isScarce() {
    return logs.useBytes() > limitOfLogs() / 2;
  }

  /** Returns whether the logs take more than their share of the memory. */
  boolean logsExceedLimit() {
    return logs.useBytes() > limitOfLogs();
  }

  /**
   * Half of the memory that other data leaves, within the bounds above. Logs grow into the other
   * half while a snapshot is being written.
   */
  private long limitOfLogs() {
    long limitBytes = budget.limitBytes();
    long leftBytes = limitBytes - budget.usedBytes() + logs.useBytes();
    return Math.max(limitBytes / SMALLEST_PART, Math.min(largestShareBytes(), leftBytes / 2));
  }
}
