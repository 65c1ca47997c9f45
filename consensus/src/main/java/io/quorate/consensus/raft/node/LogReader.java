package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.core.Effect;
import io.quorate.consensus.raft.core.Input;
import io.quorate.consensus.raft.core.Message;
import io.quorate.consensus.raft.core.RaftEntry;
import io.quorate.consensus.raft.node.snapshot.SnapshotCoordinator;
import io.quorate.core.NodeId;
import io.quorate.core.future.FailureInspector;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads entries from the log's files for the core, and reports the progress of the state machine,
 * which paces these reads. Owned by the group's loop.
 */
final class LogReader {
  private static final Logger log = LoggerFactory.getLogger(LogReader.class);

  /** The pause before an unreadable entry is tried again. */
  private static final long RETRY_NANOS = 5_000_000_000L;

  private final GroupState<?, ?> state;
  private final SnapshotCoordinator<?, ?> snapshots;

  /** The peers that have needed entries from the files in this term. */
  private final Map<NodeId, CatchUpThrottle> catchUps = new TreeMap<>();

  /** The start of the last failed read for which a snapshot was taken. */
  private long replacedFrom;

  LogReader(GroupState<?, ?> state, SnapshotCoordinator<?, ?> snapshots) {
    this.state = state;
    this.snapshots = snapshots;
  }

  void load(Effect.Load load) {
    if (load.peer().isEmpty()) {
      read(load);
    } else {
      read(
          catchUps
              .computeIfAbsent(load.peer().get(), peer -> new CatchUpThrottle(state, peer))
              .shorten(load));
    }
  }

  void answered(NodeId peer, Message.AppendReply reply) {
    CatchUpThrottle catchUp = catchUps.get(peer);
    if (catchUp != null) {
      catchUp.answered(reply);
    }
  }

  void leadershipLost() {
    catchUps.values().forEach(CatchUpThrottle::clear);
    catchUps.clear();
  }

  private void read(Effect.Load load) {
    // Always in a later task: a journal in memory answers within the present step of the core.
    state
        .journal()
        .read(load)
        .whenCompleteAsync((entries, failure) -> loaded(load, entries, failure), state.scope());
  }

  void awaitApplied(long bytes) {
    Runnable report =
        () -> {
          state.step(new Input.Applied(bytes, state.nowNanos()));
          state.countMemory();
        };
    state.applier().measure(() -> state.scope().execute(report));
  }

  private void loaded(Effect.Load load, List<RaftEntry> entries, Throwable failure) {
    CatchUpThrottle catchUp = load.peer().map(catchUps::get).orElse(null);
    if (failure == null && catchUp != null && load.term() == state.core().term()) {
      catchUp.offer(load, entries);
    } else if (failure == null) {
      answer(load, entries);
    } else if (state.isStopped() || load.from() <= state.log().baseIndex()) {
      answer(load, List.of());
    } else if (load.peer().isEmpty()) {
      state.fail("cannot read the log", FailureInspector.cause(failure));
    } else {
      replaceBySnapshot(load, FailureInspector.cause(failure));
    }
  }

  /** The state contains the unreadable entries, so a snapshot serves the peer instead. */
  private void replaceBySnapshot(Effect.Load load, Throwable cause) {
    if (snapshots.isTaking()
        || load.from() == replacedFrom
        || load.from() > state.applier().appliedIndex()) {
      dropLog(load);
      return;
    }
    log.warn("log unreadable, a snapshot replaces it group={}", state.name(), cause);
    snapshots.take(notTaken -> {
      replacedFrom = notTaken.isEmpty() ? load.from() : 0;
      dropLog(load);
    });
  }

  /** The entries may stay for a while: the disk is full, or another peer gets an older snapshot. */
  private void dropLog(Effect.Load load) {
    if (state.isRunning()) {
      snapshots.dropLog(0);
      long pauseNanos = load.from() > state.log().baseIndex() ? RETRY_NANOS : 0;
      state.scope().later(pauseNanos, () -> answer(load, List.of()));
    }
  }

  private void answer(Effect.Load load, List<RaftEntry> entries) {
    state.step(new Input.Loaded(load, entries, state.nowNanos()));
  }
}
