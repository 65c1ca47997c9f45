package io.quorate.replication.replica;

import io.quorate.core.Clock;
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
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Drops a tombstone once this replica has synced with every other replica of its key since the
 * tombstone was written; never by age alone. A sync counts only once this replica could recognize
 * an earlier copy of the peer's directory, which would lack the tombstone. Runs on the table's
 * event loop.
 */
final class TombstonePurge implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(TombstonePurge.class);
  private static final int KEYS_PER_ROUND = 10_000;

  /** Each confirmed sync after a change writes a file on both nodes, so their rate is limited. */
  private static final long MAX_CONFIRMATION_INTERVAL_MILLIS = 2_000;

  private final CellTable table;
  private final EventLoop loop;
  private final NodeId self;
  private final Repair.Options options;

  /** The sequence through which each peer holds everything that it shares with this replica. */
  private final Map<NodeId, Long> syncedThrough = new TreeMap<>();

  /** The start of the last confirmation of each peer, unless that has failed. */
  private final Map<NodeId, Long> confirmedNanos = new TreeMap<>();

  private final Function<NodeId, CompletableFuture<Void>> outdateCopies;
  private final Clock clock;

  /** The number of changes of the topology. */
  private long topologies;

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

  /** {@code outdateCopies} is {@link GenerationExchange#outdateCopiesOf}. */
  TombstonePurge(
      CellTable table,
      EventLoop loop,
      Environment environment,
      Repair.Options options,
      Function<NodeId, CompletableFuture<Void>> outdateCopies) {
    this.outdateCopies = outdateCopies;
    this.clock = environment.clock();
    this.table = table;
    this.loop = loop;
    this.self = environment.self();
    this.budget = MemoryBudget.of(environment);
    this.options = options;
  }

  /** Records that {@code peer} holds all shared writes up to {@code sequence}. */
  void synced(NodeId peer, long sequence) {
    // A later tombstone needs a later sync anyway, so a table without any saves the request.
    boolean mayPurge = examining || table.hasMortalKeys();
    if (mayPurge && sequence != syncedThrough.getOrDefault(peer, -1L) && isConfirmationDue(peer)) {
      confirm(peer, sequence);
    }
    absent.remove(peer);
    if (awaited.remove(peer)) {
      explain();
    }
  }

  private boolean isConfirmationDue(NodeId peer) {
    Long lastNanos = confirmedNanos.get(peer);
    long intervalMillis = Math.min(MAX_CONFIRMATION_INTERVAL_MILLIS, options.minDeadMillis() / 2);
    return lastNanos == null
        || clock.monotonicNanos() - lastNanos >= TimeUnit.MILLISECONDS.toNanos(intervalMillis);
  }

  private void confirm(NodeId peer, long sequence) {
    long topology = topologies;
    confirmedNanos.put(peer, clock.monotonicNanos());
    outdateCopies
        .apply(peer)
        .whenComplete((done, failure) -> {
          if (failure != null) {
            confirmedNanos.remove(peer);
            log.debug("sync not confirmed yet peer={}", peer, failure);
          } else if (topology == topologies) {
            syncedThrough.put(peer, sequence);
          }
        });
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
    topologies++;
    confirmedNanos.clear();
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
        .whenComplete((examined, failure) -> {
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
