package io.quorate.replication.checkpoint;

import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.cluster.BackgroundFailureLogger;
import io.quorate.replication.cluster.CheckpointLostException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Function;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Maintains the replication factor of checkpoints while the membership changes: fetches the
 * checkpoints that have lost copies, and hands all checkpoints over when this node leaves. Owned by
 * the event loop.
 */
final class CheckpointCopyMaintainer {
  private static final Logger log = LoggerFactory.getLogger(CheckpointCopyMaintainer.class);

  private static final long ROUND_NANOS = 30_000_000_000L;
  private static final int DELETION_ROUNDS = 3;
  private static final CompletableFuture<Void> DONE = CompletableFuture.completedFuture(null);

  private final NodeId self;
  private final Scope scope;
  private final CheckpointFiles files;
  private final CheckpointPeers peers;
  private final CheckpointZonePolicy zonePolicy;
  private final CheckpointPlacement placement;
  private final SpareCopyPolicy spareCopies;
  private final IntSupplier keepLast;

  /** The part of a manifest that decides whether to fetch a checkpoint. */
  private record Summary(String job, long bytes) {}

  /** The checkpoints that some node still has. */
  private final Map<CheckpointId, Summary> summaries = new TreeMap<>();

  /** For each checkpoint with too few copies, the number of rounds that have found this. */
  private Map<CheckpointId, Integer> shortRounds = new TreeMap<>();

  /** The end of the last round; rounds do not overlap. */
  private CompletableFuture<?> last = DONE;

  /** True once a round has left nothing for this node to fetch. */
  private boolean hasData;

  /** The newest checkpoint for which this holder has no room, unless it has a newer one. */
  private Optional<CheckpointId> unfitting = Optional.empty();

  CheckpointCopyMaintainer(
      CheckpointPlacement placement,
      CheckpointFiles files,
      CheckpointPeers peers,
      CheckpointZonePolicy zonePolicy,
      IntSupplier keepLast) {
    this.self = placement.self();
    this.scope = placement.scope();
    this.files = files;
    this.peers = peers;
    this.zonePolicy = zonePolicy;
    this.placement = placement;
    this.spareCopies = new SpareCopyPolicy(placement, files, peers, zonePolicy);
    this.keepLast = keepLast;
    scope.every(ROUND_NANOS, this::restoreUnlessBusy);
  }

  boolean hasData() {
    return hasData;
  }

  /** Describes the newest checkpoint if this holder has no room for it. */
  Optional<String> missingCopy() {
    return unfitting.map(id -> self + " has too little room for checkpoint " + id);
  }

  private void restoreUnlessBusy() {
    if (last.isDone() && !placement.keepers().peers().isEmpty()) {
      restoreSoon();
    }
  }

  /** As {@link #restore()}; a later round follows a failure. */
  void restoreSoon() {
    BackgroundFailureLogger.watch(scope, "copy checkpoints", restore());
  }

  /** Fetches the checkpoints that lack copies, as far as it is this node's turn. */
  CompletableFuture<Void> restore() {
    boolean isStarting = !hasData;
    // A node that has kept its disk still has its checkpoints, even if a fetch fails.
    return round(
        () -> placement.keepers().peers(),
        holders ->
            restore(holders, isStarting)
                .whenComplete((done, failure) ->
                    hasData |= failure == null ? isInformed(holders) : holders.includes(self)));
  }

  /** An empty disk in a cluster must hear from a majority, or from a holder of each checkpoint. */
  private boolean isInformed(CheckpointHolderSurvey holders) {
    CheckpointPeerSet now = placement.keepers();
    return !now.followsList()
        || holders.answered().size() > Math.min(now.witnesses(), (now.peers().size() + 1) / 2)
        || holders.includes(self);
  }

  /** Fetches or repairs the newest and the pinned checkpoints, and fails if some may be unknown. */
  CompletableFuture<Void> fetchAll(
      Function<CheckpointHolderSurvey, CompletableFuture<Void>> surveyCheck) {
    return round(
        placement::peersAndSpares,
        holders -> {
          zonePolicy.requireWitnesses(holders.answered());
          return peers
              .onDisk(this::damaged)
              .thenCompose(damaged -> {
                damaged.forEach(id -> holders.discount(self, id));
                return fetchCurrent(holders, keepLast.getAsInt(), id -> fetchWithPin(id, holders));
              })
              .thenCompose(fetched -> surveyCheck.apply(holders));
        });
  }

  /**
   * Deletes all checkpoints except {@code kept} on all nodes, even pinned ones. Repeats that until
   * a survey finds none, since a peer may have been copying one.
   */
  CompletableFuture<Void> deleteExcept(List<CheckpointId> kept) {
    return round(
        placement::peersAndSpares, holders -> deleteExcept(kept, holders, DELETION_ROUNDS));
  }

  private CompletableFuture<Void> deleteExcept(
      List<CheckpointId> kept, CheckpointHolderSurvey holders, int rounds) {
    List<CheckpointId> others =
        holders.byId().keySet().stream().filter(id -> !kept.contains(id)).toList();
    if (!holders.answered().containsAll(placement.peersAndSpares())) {
      throw new IndeterminateException(
          "only " + holders.answered() + " have listed their checkpoints");
    } else if (others.isEmpty()) {
      return DONE;
    } else if (rounds == 0) {
      throw new IndeterminateException("checkpoints " + others + " keep appearing; stop their job");
    }
    return FutureCombinators.each(
            others, id -> FutureCombinators.each(holders.of(id), node -> deleteOn(node, id)))
        // Retention may have deleted one since the survey. The next survey finds any that is left.
        .exceptionallyCompose(
            failure -> rounds > 1 ? DONE : CompletableFuture.failedFuture(failure))
        .thenComposeAsync(deleted -> survey(placement.peersAndSpares()), scope)
        .thenCompose(later -> deleteExcept(kept, later, rounds - 1));
  }

  private CompletableFuture<Void> deleteOn(NodeId node, CheckpointId id) {
    return node.equals(self)
        ? peers.onDisk(() -> {
          files.delete(id);
          return null;
        })
        : peers.describe(node, id).thenCompose(info -> peers.delete(node, info));
  }

  /** Reads all checkpoints of this node. Blocks. */
  private List<CheckpointId> damaged() {
    return files.committed().stream()
        .filter(id -> files.judge(id).state() == CheckpointVerdict.State.DAMAGED)
        .toList();
  }

  private CompletableFuture<Void> round(
      Supplier<List<NodeId>> asked,
      Function<CheckpointHolderSurvey, CompletableFuture<Void>> work) {
    CompletableFuture<Void> round =
        last.thenCompose(earlier -> zonePolicy.learn())
            .thenCompose(zones -> survey(asked.get()))
            .thenCompose(work);
    last = round.handle((done, seenByTheCaller) -> null);
    return round;
  }

  private CompletableFuture<CheckpointHolderSurvey> survey(List<NodeId> others) {
    return CheckpointHolderSurvey.ask(peers, others, others.size(), scope)
        .thenCompose(holders ->
            peers
                .onDisk(files::listed)
                .thenApply(own -> {
                  holders.add(self, own);
                  summaries.keySet().retainAll(holders.byId().keySet());
                  return holders;
                }));
  }

  /** The candidates take turns, so that a full disk blocks nothing. */
  private CompletableFuture<Void> restore(CheckpointHolderSurvey holders, boolean isStarting) {
    Map<CheckpointId, Integer> rounds = new TreeMap<>();
    Set<CheckpointId> wanted = new TreeSet<>();
    for (CheckpointId id : holders.byId().keySet()) {
      List<NodeId> nodes = holders.of(id);
      int missing =
          Math.max(
              placement.keepers().copies() - nodes.size(),
              zonePolicy.isWidenedBy(self, nodes) ? 1 : 0);
      if (missing > 0 && !nodes.contains(self) && !peers.isReceiving(id)) {
        int earlier = shortRounds.getOrDefault(id, 0);
        rounds.put(id, earlier + 1);
        if (peers.roles().isStandby(self)
            ? !isStarting && spareCopies.isCandidate(holders, id, earlier)
            // A holder that has just started must not be ready before the copy exists.
            : !hasData || turnOf(holders, id) < missing + earlier) {
          wanted.add(id);
        }
      }
    }
    shortRounds = rounds;
    holders.newest().filter(id -> holders.of(id).contains(self)).ifPresent(this::holds);
    if (holders.includes(self) && peers.roles().isStandby(self)) {
      // The node has brought files, which a removal or a drop must not overlook.
      return peers.roles().becomeHolder(scope);
    }
    return wanted.isEmpty()
        ? DONE
        : spareCopies
            .limitThirdCopies(holders, keepLast.getAsInt())
            .thenCompose(keptPerJob ->
                fetchCurrent(
                    holders,
                    keptPerJob,
                    id -> wanted.contains(id) ? fetchIfRoom(id, holders, isStarting) : DONE));
  }

  private int turnOf(CheckpointHolderSurvey holders, CheckpointId id) {
    return zonePolicy
        .inTurn(peers.roles().holdersAmong(holders.without(id)), holders.of(id))
        .indexOf(self);
  }

  /** A spare may be small, and the job's collection may precede the fetch. */
  private CompletableFuture<Void> fetchIfRoom(
      CheckpointId id, CheckpointHolderSurvey holders, boolean isStarting) {
    Summary summary = summaries.get(id);
    if (!peers.roles().isStandby(self)
        && (!peers.roles().isSpare() || summary == null || summary.job.isEmpty())) {
      return fetchWithPin(id, holders);
    }
    // The readiness of a starting node must not wait for a spare copy.
    return summary == null || (isStarting && holders.of(id).size() > 1)
        ? DONE
        : spareCopies
            .admit(summary.bytes, holders.of(id).size())
            .thenComposeAsync(
                admitted -> {
                  if (admitted) {
                    return fetchWithPin(id, holders)
                        .thenComposeAsync(done -> confirmPin(id, holders), scope)
                        .thenRunAsync(() -> holds(id), scope)
                        .thenCompose(done -> collect());
                  } else if (!peers.roles().isStandby(self)
                      && holders.newest().equals(Optional.of(id))) {
                    unfitting = Optional.of(id);
                  }
                  return DONE;
                },
                scope);
  }

  /** Removes a copied pin if the source nodes have unpinned the checkpoint during the fetch. */
  private CompletableFuture<Void> confirmPin(CheckpointId id, CheckpointHolderSurvey holders) {
    List<NodeId> sources = holders.of(id);
    if (!holders.pins().containsKey(id)) {
      return DONE;
    }
    return CheckpointHolderSurvey.ask(peers, sources, sources.size(), scope)
        .thenCompose(now ->
            now.answered().containsAll(sources) && !now.pins().containsKey(id)
                ? peers.onDisk(() -> unpinIfPresent(id))
                : DONE);
  }

  private Void unpinIfPresent(CheckpointId id) {
    if (files.pinned(id)) {
      files.unpin(id);
    }
    return null;
  }

  private void holds(CheckpointId id) {
    unfitting = unfitting.filter(lacking -> lacking.compareTo(id) > 0);
  }

  private CompletableFuture<Void> collect() {
    return peers
        .onDisk(() -> new Retention(files, keepLast.getAsInt()).collect(Set.of()))
        .thenRun(() -> {});
  }

  /** Applies {@code fetch} to the checkpoints that a collection would keep, the newest first. */
  private CompletableFuture<Void> fetchCurrent(
      CheckpointHolderSurvey holders,
      int keptPerJob,
      Function<CheckpointId, CompletableFuture<Void>> fetch) {
    Map<String, Integer> newer = new TreeMap<>();
    CompletableFuture<Void> all = DONE;
    for (CheckpointId id : holders.byId().keySet()) {
      List<NodeId> nodes = holders.of(id);
      all =
          all.thenComposeAsync(done -> jobOf(id, nodes), scope)
              .thenCompose(job -> {
                int kept = job.orElse("").isEmpty() ? keepLast.getAsInt() : keptPerJob;
                boolean isCurrent =
                    job.isPresent() && newer.merge(job.get(), 1, Integer::sum) <= kept;
                boolean isKept = isCurrent || holders.pins().containsKey(id);
                return isKept ? fetch.apply(id) : DONE;
              });
    }
    return all;
  }

  private CompletableFuture<Void> fetchWithPin(CheckpointId id, CheckpointHolderSurvey holders) {
    CompletableFuture<Void> fetched =
        holders.of(id).contains(self) ? DONE : fetch(id, holders.of(id));
    String holder = holders.pins().get(id);
    return holder == null || !placement.keepers().followsList()
        ? fetched
        : fetched.thenCompose(done -> peers.onDisk(() -> pinIfPresent(id, holder)));
  }

  private Void pinIfPresent(CheckpointId id, String holder) {
    if (files.isCommitted(id)) {
      files.copyPin(id, holder);
    }
    return null;
  }

  /** Empty if no holder can describe the checkpoint any more. */
  private CompletableFuture<Optional<String>> jobOf(CheckpointId id, List<NodeId> nodes) {
    if (summaries.containsKey(id) || nodes.isEmpty()) {
      return CompletableFuture.completedFuture(
          Optional.ofNullable(summaries.get(id)).map(Summary::job));
    }
    NodeId last = nodes.get(nodes.size() - 1);
    return (last.equals(self) ? peers.onDisk(() -> files.info(id)) : peers.describe(last, id))
        .handleAsync(
            (info, gone) ->
                gone == null
                    ? summaries.put(id, new Summary(Retention.jobOf(info), info.bytes()))
                    : null,
            scope)
        .thenCompose(known -> jobOf(id, nodes.subList(0, nodes.size() - 1)));
  }

  /** Skips a checkpoint that is deleted, or damaged on every holder. No later round could help. */
  private CompletableFuture<Void> fetch(CheckpointId id, List<NodeId> nodes) {
    CompletableFuture<?> fetched = peers.fetch(nodes.get(0), id);
    for (NodeId other : nodes.subList(1, nodes.size())) {
      fetched =
          fetched
              .thenRun(() -> {})
              .exceptionallyComposeAsync(
                  failure -> peers.fetch(other, id).thenRun(() -> {}), scope);
    }
    return fetched.handleAsync(
        (done, failure) -> {
          if (failure != null
              && FailureInspector.cause(failure) instanceof CheckpointLostException) {
            log.debug("checkpoint not copied, it is deleted id={} nodes={}", id, nodes);
          } else if (failure != null && !CheckpointPeers.isDamage(failure)) {
            throw new CompletionException(FailureInspector.cause(failure));
          } else if (failure != null) {
            log.warn("checkpoint not copied, it is damaged id={} nodes={}", id, nodes);
          }
          return null;
        },
        scope);
  }

  /** Copies every intact checkpoint of this node, with its pin, to enough of {@code nodes}. */
  CompletableFuture<Void> handOver(List<NodeId> nodes, int copies) {
    return CheckpointHolderSurvey.ask(peers, nodes, nodes.size(), scope)
        .thenCompose(holders ->
            peers
                .onDisk(files::committed)
                .thenCompose(own -> inSequence(own, id -> handOver(id, holders, copies))));
  }

  /** Passes on the checkpoints and pins that no peer lists. Reads no other checkpoint. */
  CompletableFuture<Void> shareSoleCopies() {
    List<NodeId> others = placement.keepers().peers();
    return CheckpointHolderSurvey.ask(peers, others, others.size(), scope)
        .thenCompose(holders ->
            peers
                .onDisk(files::listed)
                .thenCompose(own -> inSequence(own.ids(), id -> shareIfSole(id, own, holders))));
  }

  private CompletableFuture<Void> shareIfSole(
      CheckpointId id, CheckpointHolderSurvey.Listed own, CheckpointHolderSurvey holders) {
    if (!spareCopies.awaitsTrainers(holders)) {
      return share(id, own, holders);
    }
    return jobOf(id, List.of(self))
        .thenCompose(job -> job.orElse("").isEmpty() ? share(id, own, holders) : DONE);
  }

  private CompletableFuture<Void> share(
      CheckpointId id, CheckpointHolderSurvey.Listed own, CheckpointHolderSurvey holders) {
    List<NodeId> others = holders.of(id);
    if (others.isEmpty()) {
      return files.isKnownDamaged(id) ? DONE : handOver(id, holders, 1);
    }
    return holders.pins().containsKey(id) || !own.pins().containsKey(id)
        ? DONE
        : peers
            .copyPin(others.get(0), id)
            .exceptionallyComposeAsync(refused -> handOver(id, holders, 1), scope);
  }

  private CompletableFuture<Void> inSequence(
      List<CheckpointId> ids, Function<CheckpointId, CompletableFuture<Void>> step) {
    CompletableFuture<Void> all = DONE;
    for (CheckpointId id : ids) {
      all = all.thenComposeAsync(done -> step.apply(id), scope);
    }
    return all;
  }

  private CompletableFuture<Void> handOver(
      CheckpointId id, CheckpointHolderSurvey holders, int copies) {
    files.busy().hold(id);
    Deque<NodeId> candidates = new ArrayDeque<>(holders.of(id));
    candidates.addAll(
        zonePolicy.inTurn(peers.roles().holdersFirst(holders.without(id)), holders.of(id)));
    return peers
        .onDisk(() ->
            files.judge(id).isGood()
                ? Optional.of(files.info(id))
                : Optional.<CheckpointInfo>empty())
        .thenCompose(
            info -> info.isEmpty() ? DONE : new Giving(info.get(), candidates, copies).next())
        .whenComplete((done, failure) -> files.busy().release(id));
  }

  /** The hand-over of one checkpoint. A node that has a copy only verifies it. */
  private final class Giving {
    private final CheckpointInfo info;
    private final Deque<NodeId> candidates;
    private final int copies;
    private final List<NodeId> holders = new ArrayList<>();
    private String problem = "none of the remaining nodes answers for these checkpoints";

    Giving(CheckpointInfo info, Deque<NodeId> candidates, int copies) {
      this.info = info;
      this.candidates = candidates;
      this.copies = copies;
    }

    CompletableFuture<Void> next() {
      candidates.removeIf(
          node -> holders.size() >= copies && !zonePolicy.isWidenedBy(node, holders));
      NodeId node = candidates.poll();
      if (node == null) {
        return holders.isEmpty()
            ? CompletableFuture.failedFuture(
                new RefusedException("checkpoint " + info.id() + " was not copied: " + problem))
            : DONE;
      }
      return peers
          .push(node, info)
          .thenCompose(pushed -> peers.copyPin(node, info.id()))
          .handleAsync((done, failure) -> given(node, failure), scope)
          .thenCompose(Giving::next);
    }

    private Giving given(NodeId node, Throwable failure) {
      if (failure == null) {
        holders.add(node);
      } else {
        problem = node + ": " + FailureInspector.reason(failure);
      }
      return this;
    }
  }
}
