package io.quorate.replication.replica;

import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Drops a tombstone once this replica has synced with every other replica of its key since the
 * tombstone was written; never by age alone. Runs on the table's event loop.
 */
final class TombstonePurge implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(TombstonePurge.class);
  private static final int KEYS_PER_ROUND = 10_000;

  private final CellTable table;
  private final EventLoop loop;
  private final NodeId self;
  private final Repair.Options options;

  /** The sequence through which each peer holds everything that it shares with this replica. */
  private final Map<NodeId, Long> syncedThrough = new TreeMap<>();

  private boolean closed;

  TombstonePurge(CellTable table, EventLoop loop, NodeId self, Repair.Options options) {
    this.table = table;
    this.loop = loop;
    this.self = self;
    this.options = options;
  }

  /** Records that {@code peer} holds all shared writes up to {@code sequence}. */
  void synced(NodeId peer, long sequence) {
    syncedThrough.put(peer, sequence);
  }

  /** Discards all syncs so far: under a new topology, the peers share other keys. */
  void topologyChanged() {
    syncedThrough.clear();
  }

  /** Examines the next keys with tombstones or a time to live, a few in each turn of the loop. */
  void runRound() {
    examine(KEYS_PER_ROUND);
  }

  private void examine(int keys) {
    if (closed || keys <= 0) {
      return;
    }
    table
        .forgetDead(this::heldByAll, options.minDeadMillis())
        .whenComplete(
            (examined, failure) -> {
              if (failure != null) {
                log.debug("tombstones not purged yet service={}", options.service(), failure);
              } else if (examined > 0) {
                loop.execute(() -> examine(keys - examined));
              }
            });
  }

  private long heldByAll(List<NodeId> set) {
    long through = Long.MAX_VALUE;
    for (NodeId member : set) {
      if (!member.equals(self)) {
        through = Math.min(through, syncedThrough.getOrDefault(member, -1L));
      }
    }
    return through;
  }

  @Override
  public void close() {
    closed = true;
  }
}
