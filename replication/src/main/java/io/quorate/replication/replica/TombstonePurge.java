package io.quorate.replication.replica;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.status.PhraseFormatter;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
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

  /** The peers whose last comparison has failed. */
  private final Set<NodeId> absent = new TreeSet<>();

  /** The absent peers for which this replica keeps a key that is old enough to be purged. */
  private final Set<NodeId> awaited = new TreeSet<>();

  private final MemoryBudget budget;
  private Registration explanation = () -> {};
  private volatile Optional<String> obstacle = Optional.empty();
  private BooleanSupplier isSuspended = () -> false;
  private boolean examining;
  private boolean closed;

  TombstonePurge(CellTable table, EventLoop loop, Environment environment, Repair.Options options) {
    this.table = table;
    this.loop = loop;
    this.self = environment.self();
    this.budget = MemoryBudget.of(environment);
    this.options = options;
  }

  /** Records that {@code peer} holds all shared writes up to {@code sequence}. */
  void synced(NodeId peer, long sequence) {
    syncedThrough.put(peer, sequence);
    absent.remove(peer);
    if (awaited.remove(peer)) {
      explain();
    }
  }

  /** Records that a comparison with {@code peer} has failed. */
  void missed(NodeId peer) {
    absent.add(peer);
  }

  /** Keeps all tombstones while {@code condition} holds. */
  void suspendWhile(BooleanSupplier condition) {
    isSuspended = condition;
  }

  /** Any thread: the reason why dead keys stay, if an absent peer is the cause. */
  Optional<String> obstacle() {
    return obstacle;
  }

  private void explain() {
    explanation.close();
    obstacle =
        awaited.isEmpty() || closed
            ? Optional.empty()
            : Optional.of(
                "deleted and expired keys cannot be purged without "
                    + PhraseFormatter.names(awaited)
                    + ": start, replace or remove "
                    + (awaited.size() == 1 ? "that node" : "these nodes"));
    explanation = obstacle.map(budget::explainShortage).orElse(() -> {});
  }

  /** Discards all syncs so far: under a new topology, the peers share other keys. */
  void topologyChanged() {
    syncedThrough.clear();
    absent.clear();
    awaited.clear();
    explain();
  }

  /** Examines the next keys with tombstones or a time to live, a few in each turn of the loop. */
  void runRound() {
    if (!examining) {
      examine(KEYS_PER_ROUND);
    }
  }

  private void examine(int keys) {
    examining = !closed && keys > 0 && !isSuspended.getAsBoolean();
    if (!examining) {
      return;
    }
    table
        .forgetDead(this::heldByAll, options.minDeadMillis())
        .whenComplete(
            (examined, failure) -> {
              examining = failure == null && examined > 0;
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
        if (absent.contains(member) && awaited.add(member)) {
          explain();
        }
      }
    }
    return through;
  }

  @Override
  public void close() {
    closed = true;
    explain();
  }
}
