package io.quorate.replication.parameters.node;

import io.quorate.core.NodeId;
import io.quorate.core.future.FailureInspector;
import io.quorate.replication.checkpoint.CheckpointId;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.ParameterRequest;
import io.quorate.replication.parameters.core.ParameterResponse;
import io.quorate.replication.parameters.core.RowLayout;
import io.quorate.replication.parameters.core.SlotLeaderCore;
import io.quorate.replication.parameters.core.SnapshotId;
import io.quorate.replication.training.TrainingException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Limits a leader's wait for the initial rows of its job: asks the nodes how they have stored the
 * rows, restores missing rows from the archive, and reports the reason if rows are not available.
 * Owned by the leader's event loop.
 *
 * <p>If the nodes have some of the rows, the others are probably on nodes that are still starting.
 * The restore then begins only after the step timeout. A failed restore is repeated until the
 * pauses add up to the step timeout, unless the archived rows are unusable.
 *
 * <p>If the rows are damaged or missing in the archive too, a leader that trains falls back to an
 * older archived checkpoint, once the nodes have had a step timeout to start. A leader that only
 * serves fails instead: it never replaces the newest checkpoint, so readers would combine that
 * dense part with older rows.
 */
final class InitialRowsCheck {
  private static final Logger log = LoggerFactory.getLogger(InitialRowsCheck.class);

  /** Time to hear from further nodes that have the rows. */
  private static final long GATHERING_NANOS = 1_000_000_000;

  /** The wait for enough nodes, in step time-outs; nodes may take long to start. */
  private static final int TIMEOUTS_FOR_NODES = 20;

  /** The pause after a failed restore begins at one second, and doubles. */
  private static final int MAX_DOUBLINGS = 4;

  private final ParameterJobSettings job;
  private final ParameterMessenger messenger;
  private final SlotLeaderCore core;
  private final boolean trains;
  private final long timeoutNanos;
  private final Map<NodeId, String> refused = new TreeMap<>();
  private final Map<NodeId, ParameterResponse.Described> described = new TreeMap<>();
  private SnapshotId base = SnapshotId.BEGIN;

  /**
   * Start of the current wait. Valid once {@code waits} is set, since clocks begin at any value.
   */
  private long changedNanos;

  private boolean waits;
  private int present;
  private boolean asking;
  private Optional<String> outcome = Optional.empty();

  /** The restore of {@link #base}; empty without an archive, or if the leader has closed. */
  private Optional<ArchivedRowRestore> restore = Optional.empty();

  /** The checkpoint of {@link #base}, if that is not the newest one. */
  private Optional<CheckpointInfo> fallback = Optional.empty();

  /** The reason why the newest checkpoint was skipped; empty without a {@link #fallback}. */
  private String skipped = "";

  private int restores;

  /** The sum of the pauses after failed restores. */
  private long pausedNanos;

  /** True during a restore, and during the search for an older checkpoint. */
  private boolean isRestoring;

  /** True once the archive is known to lack the rows, or to have damaged ones. */
  private boolean isAbsent;

  /** The reason why the last restore has failed; empty if it has not. */
  private String restoreProblem = "";

  InitialRowsCheck(
      ParameterJobSettings job,
      ParameterMessenger messenger,
      SlotLeaderCore core,
      boolean trains,
      Duration stepTimeout) {
    this.job = job;
    this.messenger = messenger;
    this.core = core;
    this.trains = trains;
    this.timeoutNanos = stepTimeout.toNanos();
  }

  void begin(SnapshotId newest, Optional<ArchivedRowRestore> archived, long nowNanos) {
    base = newest;
    restore = archived;
    changedNanos = nowNanos;
    waits = true;
  }

  /** Ends a running restore, since the leader has closed. */
  void close() {
    restore = Optional.empty();
  }

  /** Records that {@code node} has other options than the leader. */
  void refused(NodeId node, String reason) {
    refused.put(node, reason);
  }

  /**
   * Empty while the rows may still arrive; then the problem, or an empty text if the rows are
   * available.
   */
  Optional<String> outcome() {
    return outcome;
  }

  /** The older checkpoint from which the leader begins; empty if that is the newest one. */
  Optional<CheckpointInfo> fallback() {
    return fallback;
  }

  /** Checks the present state; called repeatedly until there is an outcome. */
  void look(long nowNanos) {
    List<NodeId> nodes = core.present();
    if (nodes.size() != present || !waits) {
      waits = true;
      present = nodes.size();
      changedNanos = nowNanos;
      described.keySet().retainAll(nodes);
    }
    long waitedNanos = nowNanos - changedNanos;
    if (core.isRunning()) {
      judgeTables(nodes);
    } else if (isRestoring) {
      return;
    } else if (core.lacksRows()) {
      judgeRows(nodes, waitedNanos);
    } else if (waitedNanos / (refused.isEmpty() ? TIMEOUTS_FOR_NODES : 1) > timeoutNanos) {
      outcome =
          Optional.of("no step can be taken: the job waited for " + core.waitingFor() + why());
    }
  }

  /** Rows of tables that the options no longer contain would be lost with the next checkpoints. */
  private void judgeTables(List<NodeId> nodes) {
    if (base.equals(SnapshotId.BEGIN) || !trains) {
      outcome = Optional.of("");
    } else if (described.keySet().containsAll(nodes)) {
      outcome =
          Optional.of(
              described.values().stream()
                  .filter(one -> !one.layout().isEmpty())
                  .map(one -> RowLayout.parse(one.layout()).missingFrom(job.layout()))
                  .filter(missing -> !missing.isEmpty())
                  .findFirst()
                  .map(missing ->
                      "the newest checkpoint has rows of tables "
                          + missing
                          + ", which are not in the options: training without them would lose"
                          + " these rows")
                  .orElse(""));
    } else {
      ask(nodes);
    }
  }

  private void judgeRows(List<NodeId> nodes, long waitedNanos) {
    if (!described.keySet().containsAll(nodes)) {
      ask(nodes);
      return;
    }
    // All nodes have the same options, so no other node could read such rows.
    boolean differs = described.values().stream().anyMatch(this::differs);
    if (restore.isPresent() && !isAbsent && !differs) {
      if (waitedNanos > nanosBeforeRestore(restore.get())) {
        restoreRows(restore.get());
      }
    } else if (differs && waitedNanos > GATHERING_NANOS) {
      outcome = Optional.of(missingOn(nodes));
    } else if (!differs && (waitedNanos > timeoutNanos || fallback.isPresent())) {
      fallBack(restoreProblem.isEmpty() ? missingOn(nodes) : restoreProblem);
    }
  }

  private String missingOn(List<NodeId> nodes) {
    return "the rows of the newest checkpoint, "
        + base
        + ", cannot be restored: the nodes here, "
        + nodes
        + ", do not have all of them; start the nodes that have them, or delete this"
        + " checkpoint to resume from the previous one"
        + why();
  }

  /** Continues with an older checkpoint, or else fails with {@code problem}. */
  private void fallBack(String problem) {
    String failed = skipped.isEmpty() ? problem : skipped + "; older archived rows are damaged";
    if (!trains || restore.isEmpty()) {
      outcome = Optional.of(failed);
      return;
    }
    isRestoring = true;
    ArchivedRowRestore unusable = restore.get();
    unusable
        .previous()
        .whenComplete((older, failure) -> {
          isRestoring = false;
          if (restore.isEmpty() || !core.lacksRows()) {
            // The leader has closed, or the nodes have changed and may have the rows by now.
            return;
          }
          if (failure != null) {
            String reason = FailureInspector.reason(failure);
            outcome = Optional.of(failed + "; no older checkpoint is used, since " + reason);
          } else if (older.isEmpty() || core.hasRowsAfter(older.get().snapshot())) {
            outcome = Optional.of(failed);
          } else {
            log.error(
                "checkpoint has lost its rows, resuming from an older one job={} id={} step={}"
                    + " older={} olderStep={} reason={}",
                job.name,
                unusable.checkpoint().id(),
                unusable.checkpoint().step(),
                older.get().checkpoint().id(),
                older.get().checkpoint().step(),
                restoreProblem.isEmpty() ? "the archive lacks them" : "they are damaged");
            skipped = skipped.isEmpty() ? problem : skipped;
            beginFrom(older.get());
          }
        });
  }

  private void beginFrom(ArchivedRowRestore older) {
    core.fallBackTo(older.snapshot());
    base = older.snapshot();
    restore = Optional.of(older);
    fallback = Optional.of(older.checkpoint());
    described.clear();
    waits = false;
    isAbsent = false;
    restoreProblem = "";
  }

  private long pauseNanos() {
    return GATHERING_NANOS << Math.min(restores - 1, MAX_DOUBLINGS);
  }

  private long nanosBeforeRestore(ArchivedRowRestore archived) {
    if (!restoreProblem.isEmpty()) {
      return pauseNanos();
    }
    boolean hasSome = described.values().stream().anyMatch(one -> !one.layout().isEmpty());
    return hasSome || present < archived.servers() ? timeoutNanos : GATHERING_NANOS;
  }

  private void restoreRows(ArchivedRowRestore archived) {
    isRestoring = true;
    restores++;
    // The nodes will describe the restored rows.
    described.clear();
    archived
        .run(core.missingSlots(), () -> restore.isPresent() && core.lacksRows())
        .whenComplete((hasRows, failure) ->
            restored(archived.checkpoint().id(), hasRows, FailureInspector.cause(failure)));
  }

  private void restored(CheckpointId id, Boolean hasRows, Throwable failure) {
    isRestoring = false;
    restoreProblem = failure == null ? "" : FailureInspector.reason(failure);
    boolean isDamaged = ArchivedRowRestore.isDamage(failure);
    if (isDamaged) {
      log.error("archived rows unusable job={} id={} reason={}", job.name, id, restoreProblem);
      restoreProblem =
          "the archived rows of the newest checkpoint, "
              + id
              + ", cannot be restored: "
              + restoreProblem
              + "; delete this checkpoint to resume from the previous one";
      outcome = trains ? outcome : Optional.of(restoreProblem);
    } else if (failure instanceof TrainingException) {
      outcome = Optional.of(restoreProblem);
    } else if (failure != null && pausedNanos > timeoutNanos) {
      outcome =
          Optional.of(
              "the rows of the newest checkpoint, "
                  + base
                  + ", were not restored within the step timeout; check the archive and the"
                  + " nodes' disks, and start again: "
                  + restoreProblem);
    } else if (failure != null) {
      pausedNanos += pauseNanos();
      log.warn("rows not restored from the archive job={} reason={}", job.name, restoreProblem);
    }
    isAbsent = isDamaged || (failure == null && !hasRows);
    // The time of a restore does not count as a wait for nodes.
    waits = isAbsent;
  }

  /**
   * Returns whether the checkpoint has rows of {@code table}. Assumed if no node has described the
   * checkpoint.
   */
  boolean hasStored(String table) {
    List<RowLayout> layouts =
        described.values().stream()
            .filter(one -> !one.layout().isEmpty())
            .map(one -> RowLayout.parse(one.layout()))
            .toList();
    return !base.equals(SnapshotId.BEGIN)
        && (layouts.isEmpty() || layouts.stream().anyMatch(one -> one.table(table).isPresent()));
  }

  private boolean differs(ParameterResponse.Described one) {
    return !one.layout().isEmpty()
        && !RowLayout.parse(one.layout()).differences(job.layout()).isEmpty();
  }

  private String why() {
    StringBuilder reasons = new StringBuilder();
    described.forEach((node, one) -> {
      if (!one.problem().isEmpty()) {
        reasons.append("; ").append(node).append(": ").append(one.problem());
      }
    });
    refused.values().forEach(reason -> reasons.append("; ").append(reason));
    if (isAbsent) {
      reasons.append("; the archive does not have these rows");
    } else if (!restoreProblem.isEmpty()) {
      reasons.append("; the restore from the archive has failed: ").append(restoreProblem);
    }
    return reasons.toString();
  }

  private void ask(List<NodeId> nodes) {
    if (asking) {
      return;
    }
    asking = true;
    int[] left = {nodes.size()};
    for (NodeId node : nodes) {
      messenger
          .ask(node, new ParameterRequest.Describe(base))
          .whenComplete((answer, failure) -> {
            // A node that does not answer counts as one without the snapshot.
            described.put(
                node,
                answer instanceof ParameterResponse.Described one
                    ? one
                    : new ParameterResponse.Described("", ""));
            asking = --left[0] > 0;
          });
    }
  }
}
