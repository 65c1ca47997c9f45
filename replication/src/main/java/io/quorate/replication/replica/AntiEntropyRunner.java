package io.quorate.replication.replica;

import io.quorate.core.Clock;
import io.quorate.core.Metrics;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Performs and counts the comparisons that {@link Repair} asks for, one at a time for each peer.
 * Owned by the table's event loop.
 */
final class AntiEntropyRunner {
  private static final Logger log = LoggerFactory.getLogger(Repair.class);

  private final RepairExchangeGroup.Tools tools;
  private final CellTable table;
  private final Clock clock;
  private final Optional<MerkleRootExchange> roots;
  private final Pace pace;
  private final CatchUp catchUp;
  private final TombstonePurge purge;
  private final Function<NodeId, CompletableFuture<Void>> firstContact;

  /** Runs after {@link #catchUp} has learned the result of a comparison. */
  private final BiConsumer<NodeId, RepairMessage.Standing> onCompared;

  private final Map<NodeId, Long> comparedAtNanos = new TreeMap<>();

  /** The end of the last comparison that is in progress or waits, for each peer. */
  private final Map<NodeId, CompletableFuture<Void>> lastComparisons = new TreeMap<>();

  private final Metrics.Counter exchanges;
  private final Metrics.Counter failures;
  private final Metrics.Counter bytes;

  AntiEntropyRunner(
      RepairExchangeGroup.Tools tools,
      String service,
      Optional<MerkleRootExchange> roots,
      Pace pace,
      CatchUp catchUp,
      TombstonePurge purge,
      Function<NodeId, CompletableFuture<Void>> firstContact,
      BiConsumer<NodeId, RepairMessage.Standing> onCompared) {
    this.tools = tools;
    this.table = tools.table;
    this.clock = tools.environment.clock();
    this.roots = roots;
    this.pace = pace;
    this.catchUp = catchUp;
    this.purge = purge;
    this.firstContact = firstContact;
    this.onCompared = onCompared;
    Metrics metrics = tools.environment.metrics();
    metrics.describe("repair_exchanges_total", "Anti-entropy comparisons with a peer.");
    metrics.describe("repair_failures_total", "Anti-entropy comparisons that failed.");
    metrics.describe("repair_bytes_total", "Bytes sent and received by anti-entropy.");
    this.exchanges = metrics.counter("repair_exchanges_total", "service", service);
    this.failures = metrics.counter("repair_failures_total", "service", service);
    this.bytes = metrics.counter("repair_bytes_total", "service", service);
  }

  /** See {@link Repair#staleNanos}. */
  OptionalLong staleNanos(NodeId peer) {
    Long compared = comparedAtNanos.get(peer);
    return compared == null
        ? OptionalLong.empty()
        : OptionalLong.of(clock.monotonicNanos() - compared);
  }

  void countBytes(RepairExchange.Result result) {
    bytes.add(result.bytes());
  }

  private Pace pace() {
    return table.topology().isMoving() ? pace : new Pace(tools.loop, clock, Long.MAX_VALUE);
  }

  /**
   * Compares all keys that are shared with {@code peer}, after earlier comparisons with that peer
   * have ended. Two at once would send the same cells.
   */
  CompletableFuture<RepairExchange.Result> compare(NodeId peer) {
    return compare(peer, true);
  }

  /** As {@link #compare(NodeId)}, but succeeds even if the peer does not store what it lacks. */
  CompletableFuture<RepairExchange.Result> fetch(NodeId peer) {
    return compare(peer, false);
  }

  private CompletableFuture<RepairExchange.Result> compare(NodeId peer, boolean mutual) {
    CompletableFuture<Void> ended = new CompletableFuture<>();
    CompletableFuture<Void> earlier = lastComparisons.put(peer, ended);
    CompletableFuture<RepairExchange.Result> compared =
        earlier == null
            ? compareNow(peer, mutual)
            : earlier.thenCompose(its -> compareNow(peer, mutual));
    compared.whenComplete((result, failure) -> {
      lastComparisons.remove(peer, ended);
      ended.complete(null);
    });
    return compared;
  }

  private CompletableFuture<RepairExchange.Result> compareNow(NodeId peer, boolean mutual) {
    // Everything up to here is in the trees that are about to be compared.
    long through = table.store().durableSequence();
    long startNanos = clock.monotonicNanos();
    long epoch = table.topology().epoch();
    exchanges.increment();
    return firstContact
        .apply(peer)
        .thenCompose(known -> {
          requireComparable();
          return differing(peer);
        })
        .thenCompose(its -> {
          RepairExchangeGroup all = new RepairExchangeGroup(tools, peer, pace(), false);
          return (mutual ? all : all.pushingIfPossible()).run(its.differing(), its.standing());
        })
        .whenComplete((result, failure) -> {
          if (failure != null) {
            failures.increment();
            log.debug("repair failed peer={}", peer, failure);
          } else {
            countBytes(result);
            comparedAtNanos.put(peer, startNanos);
            if (mutual && table.topology().epoch() == epoch) {
              purge.synced(peer, through);
              catchUp.heard(peer, result.peer());
              onCompared.accept(peer, result.peer());
            }
          }
        });
  }

  /** The sets whose keys may differ: one tree alone is compared as cheaply as its root. */
  private CompletableFuture<MerkleRootExchange.Comparison> differing(NodeId peer) {
    List<List<NodeId>> sets = table.setsWith(peer);
    // Each exchange replaces the standing by what the peer reports.
    MerkleRootExchange.Comparison all =
        new MerkleRootExchange.Comparison(new RepairMessage.Standing(false, true, 0), sets);
    if (roots.isEmpty() || sets.size() == 1 && !table.topology().isMoving()) {
      return CompletableFuture.completedFuture(all);
    }
    CompletableFuture<MerkleRootExchange.Comparison> compared = roots.get().compare(peer);
    return sets.isEmpty() ? compared : compared.exceptionally(failure -> all);
  }

  /** An old copy is compared in another way, see {@link Transfer}. */
  private void requireComparable() {
    if (!table.isSummarized()) {
      throw new RefusedException(CellTable.NOT_SUMMARIZED);
    }
    if (catchUp.isOldCopy()) {
      throw new RefusedException("the disk of this node is an old copy");
    }
  }
}
