package io.quorate.consensus.raft.node.outcome;

import io.quorate.consensus.raft.apply.EntryApplier;
import io.quorate.consensus.raft.core.SnapshotId;
import io.quorate.consensus.raft.node.GroupState;
import io.quorate.consensus.raft.node.snapshot.SnapshotCoordinator;
import io.quorate.consensus.raft.node.snapshot.SnapshotDownload;
import io.quorate.consensus.raft.storage.SnapshotFiles;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.core.transport.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Replaces the state of a replica that has diverged by a snapshot of a replica of the majority. The
 * log is the same on both, so the replica keeps its log and its vote. The state machine pauses
 * during each attempt, so that the snapshot is not older than the state. Owned by the group's loop.
 */
public final class DivergenceRepair {
  private static final Logger log = LoggerFactory.getLogger(DivergenceRepair.class);

  /** Precedes each attempt, so that a replica that keeps diverging does not copy all the time. */
  private static final long PAUSE_NANOS = 1_000_000_000;

  private static final long COMMIT_CHECK_NANOS = 20_000_000;
  private static final Duration SNAPSHOT_TIMEOUT = Duration.ofMinutes(1);

  private final GroupState<?, ?> state;
  private final EntryApplier<?, ?> applier;
  private final Scope scope;
  private final SnapshotCoordinator<?, ?> snapshots;
  private final SnapshotFiles files;
  private List<NodeId> majority = List.of();
  private int attempts;
  private boolean repairing;

  public DivergenceRepair(GroupState<?, ?> state, SnapshotCoordinator<?, ?> snapshots) {
    this.state = state;
    this.applier = state.applier();
    this.scope = state.scope();
    this.snapshots = snapshots;
    this.files = SnapshotFiles.forRepair(state.node().storage(), state.name());
  }

  /** Stops serving the state of {@code generation}, which {@code winners} have outvoted. */
  void begin(int generation, long index, List<NodeId> winners) {
    String reason =
        state.name()
            + ": the state machine on "
            + state.self()
            + " has diverged from "
            + new TreeSet<>(winners)
            + ": a command up to index "
            + index
            + " threw on one side only. It serves no reads until it has restored their snapshot."
            + " Run the same code on all nodes before you submit a new kind of command";
    log.error("raft replica has diverged group={} reason={}", state.name(), reason);
    applier.answers().diverged(generation, reason);
    applier.review(generation, 0);
    majority = List.copyOf(winners);
    attempts = 0;
    // A leader hands over at its next tick.
    state.endRest();
    state.awake();
    if (!repairing) {
      repairing = true;
      scope.later(PAUSE_NANOS, this::attempt);
    }
  }

  private void attempt() {
    if (applier.answers().divergence().isEmpty() || applier.failure() != null) {
      repairing = false;
      return;
    }
    applier.pause(() -> scope.execute(() -> fetch(nextSource(), applier.appliedIndex())));
  }

  /** Members outside the majority come last. The restored state is compared like any other. */
  private NodeId nextSource() {
    List<NodeId> sources = new ArrayList<>(majority);
    state.log().configuration().membersBesides(state.self()).stream()
        .filter(member -> !majority.contains(member))
        .forEach(sources::add);
    return sources.get(attempts++ % sources.size());
  }

  private void fetch(NodeId source, long appliedIndex) {
    byte[] request = OutcomeRequestClient.snapshot(state.group().id(), appliedIndex);
    scope.then(
        OutcomeRequestClient.request(state.node().environment(), source, request, SNAPSHOT_TIMEOUT)
            .thenApply(OutcomeRequestClient::decodeSnapshot)
            .thenComposeAsync(id -> download(source, id), scope)
            .thenComposeAsync(this::whenCommitted, scope)
            .thenComposeAsync(id -> publish(id, appliedIndex), scope),
        (stored, failure) -> {
          if (failure == null) {
            snapshots.replaceState(stored, () -> restored(source, stored.id()));
            return;
          }
          log.warn(
              "diverged replica not repaired, will retry group={} source={} reason={}",
              state.name(),
              source,
              FailureInspector.reason(failure));
          applier.resume();
          scope.later(PAUSE_NANOS, this::attempt);
        });
  }

  private CompletableFuture<SnapshotId> download(NodeId source, SnapshotId id) {
    SnapshotDownload.Part whole =
        new SnapshotDownload.Part(SnapshotFiles.publicName(id), 0, id.bytes(), files::receive);
    return new SnapshotDownload(
            state, List.of(whole), () -> Optional.of(source).filter(any -> state.isRunning()))
        .run()
        .thenApply(done -> id);
  }

  /** The source may have learned of a commit before this replica. */
  private CompletableFuture<SnapshotId> whenCommitted(SnapshotId id) {
    long endNanos = scope.nowNanos() + state.node().options().operationTimeout().toNanos();
    return scope.repeat(
        () ->
            state.core().commitIndex() >= id.index()
                ? CompletableFuture.completedFuture(id)
                : CompletableFuture.failedFuture(
                    new RefusedException("index " + id.index() + " is not committed here")),
        StepRetryRule.pausing(COMMIT_CHECK_NANOS, COMMIT_CHECK_NANOS)
            .after(behind -> scope.nowNanos() - endNanos < 0));
  }

  private CompletableFuture<SnapshotFiles.Stored> publish(SnapshotId id, long appliedIndex) {
    if (snapshots.latestId().filter(latest -> latest.index() > appliedIndex).isPresent()) {
      throw new RefusedException("the leader has sent a snapshot in the meantime");
    }
    return scope.blocking(
        state.node().blocking(),
        () ->
            files.publish(
                files
                    .received(id)
                    .orElseThrow(() -> new RefusedException("the snapshot arrived damaged"))));
  }

  private void restored(NodeId source, SnapshotId id) {
    if (applier.failure() == null) {
      log.info(
          "diverged replica restored group={} source={} index={}",
          state.name(),
          source,
          id.index());
    }
    state.endRest();
    state.awake();
    scope.later(PAUSE_NANOS, this::attempt);
  }

  /** Answers with a snapshot of at least {@code minIndex}, which this replica has applied. */
  void offerSnapshot(Request request, long minIndex) {
    if (snapshots.latestId().filter(id -> id.index() >= minIndex).isPresent()) {
      request.respond(OutcomeRequestClient.encode(snapshots.latestId().orElseThrow()));
      return;
    }
    snapshots.take(failure ->
        snapshots
            .latestId()
            .filter(id -> id.index() >= minIndex)
            .ifPresentOrElse(
                id -> request.respond(OutcomeRequestClient.encode(id)),
                () -> request.refuse("no snapshot was taken; see the log of " + state.self())));
  }
}
