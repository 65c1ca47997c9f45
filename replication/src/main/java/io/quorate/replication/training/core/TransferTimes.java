package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Detects a slow link within one step among the workers, without an earlier step to compare.
 *
 * <p>Each worker fetches its own segments straight from the master, so the median worker shows the
 * time in which the master moves one model. Gathering the sum needs the links of all workers.
 */
final class TransferTimes {
  private final long beganNanos;

  /**
   * For each worker, the time from the beginning of the step to its last request for parameters.
   */
  private final Map<NodeId, Long> fetchNanos = new TreeMap<>();

  private long gatherNanos;

  TransferTimes(long nowNanos) {
    this.beganNanos = nowNanos;
  }

  void fetched(NodeId worker, long nowNanos) {
    fetchNanos.put(worker, nowNanos - beganNanos);
  }

  void gathered(long nanos) {
    gatherNanos = nanos;
  }

  /** Returns whether the master could probably have received all shards sooner than their sum. */
  boolean favourMaster(int shards) {
    List<Long> sorted = fetchNanos.values().stream().sorted().toList();
    return !sorted.isEmpty()
        && gatherNanos / Math.max(shards, sorted.size()) > sorted.get(sorted.size() / 2);
  }
}
