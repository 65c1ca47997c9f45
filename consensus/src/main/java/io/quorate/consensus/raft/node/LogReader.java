package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.core.Effect;
import io.quorate.consensus.raft.core.Entry;
import io.quorate.consensus.raft.core.Input;
import io.quorate.core.callback.Failures;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads entries from the log's files for the core, and reports the progress of the state machine,
 * which paces these reads. Owned by the group's loop.
 */
final class LogReader {
  private static final Logger log = LoggerFactory.getLogger(LogReader.class);

  private final GroupState<?, ?> state;
  private final Snapshots<?, ?> snapshots;

  LogReader(GroupState<?, ?> state, Snapshots<?, ?> snapshots) {
    this.state = state;
    this.snapshots = snapshots;
  }

  void load(Effect.Load load) {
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

  private void loaded(Effect.Load load, List<Entry> entries, Throwable failure) {
    if (failure == null) {
      answer(load, entries);
    } else if (state.isStopped() || load.from() <= state.log().baseIndex()) {
      answer(load, List.of());
    } else if (load.from() > state.applier().appliedIndex()) {
      state.fail("cannot read the log", Failures.cause(failure));
    } else {
      replaceBySnapshot(load, Failures.cause(failure));
    }
  }

  /** The state contains the unreadable entries, so a snapshot serves the peer instead. */
  private void replaceBySnapshot(Effect.Load load, Throwable cause) {
    if (snapshots.isTaking()) {
      answer(load, List.of());
      return;
    }
    log.warn("log unreadable, replaced by a snapshot group={}", state.name(), cause);
    snapshots.take(
        notTaken -> {
          if (notTaken.isPresent()) {
            state.fail("cannot read the log", cause);
          } else if (state.isRunning()) {
            snapshots.dropLog(0);
            answer(load, List.of());
          }
        });
  }

  private void answer(Effect.Load load, List<Entry> entries) {
    state.step(new Input.Loaded(load, entries, state.nowNanos()));
  }
}
