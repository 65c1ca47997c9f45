package io.quorate.consensus.sharded;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.core.lifecycle.Scope;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves the recent changes of a maintained shard from the heap to its files, by a snapshot, once
 * its writes pause. Owned by the store's loop.
 */
final class IdleShardFlusher {
  static final long PERIOD_NANOS = 5_000_000_000L;

  private static final Logger log = LoggerFactory.getLogger(IdleShardFlusher.class);

  private final RaftNode<?, ?, ?> group;
  private long seenIndex;
  private long flushedIndex;

  IdleShardFlusher(RaftNode<?, ?, ?> group) {
    this.group = group;
  }

  /** Call this once in each period. */
  void flushIfIdle(Scope loop) {
    long index = group.status().appliedIndex();
    if (index == seenIndex && index != flushedIndex) {
      flushedIndex = index;
      loop.then(
          group.snapshot(),
          (done, failure) -> {
            if (failure != null) {
              log.debug(
                  "changes of an idle shard stay in the heap group={}", group.group(), failure);
            }
          });
    }
    seenIndex = index;
  }
}
