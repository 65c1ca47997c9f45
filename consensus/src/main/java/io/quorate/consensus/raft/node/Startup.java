package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.apply.Group;
import io.quorate.consensus.raft.core.LogIds;
import io.quorate.consensus.raft.core.RaftCore;
import io.quorate.consensus.raft.core.Replay;
import io.quorate.consensus.raft.core.SnapshotMark;
import io.quorate.consensus.raft.storage.JournalKeeper;
import io.quorate.consensus.raft.storage.SnapshotFiles;
import io.quorate.core.callback.Scope;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Restores the state of a group: reads the newest snapshot, then the log, and creates a core from
 * both. Owned by the group's loop.
 */
public final class Startup<C, R> {
  private final NodeResources node;
  private final Group<C, R> group;
  private final Snapshots<C, R> snapshots;
  private final JournalKeeper journal;
  private final MachineKind kind;
  private final Scope scope;

  Startup(GroupState<C, R> state, Snapshots<C, R> snapshots) {
    this.node = state.node();
    this.group = state.group();
    this.snapshots = snapshots;
    this.scope = state.scope();
    this.journal = state.journal();
    this.kind = new MachineKind(node.storage(), group);
  }

  /** Completes on the loop, with the core or with a description of the inconsistency. */
  CompletableFuture<RaftCore> run() {
    CompletableFuture<Optional<SnapshotFiles.Stored>> restored = new CompletableFuture<>();
    snapshots.recover(kind, restored::complete);
    return restored.thenCompose(this::replay);
  }

  private CompletableFuture<RaftCore> replay(Optional<SnapshotFiles.Stored> newest) {
    Replay replay =
        new Replay(
            newest
                .map(SnapshotFiles.Stored::mark)
                .orElseGet(() -> SnapshotMark.initial(node.firstMembers(group))));
    return journal
        .recover(replay)
        .thenCompose(done -> scope.blocking(node.blocking(), () -> assemble(newest, replay)))
        .thenApply(
            core -> {
              journal.begin(replay);
              return core;
            });
  }

  /** Blocks, since it reads and creates files. */
  private RaftCore assemble(Optional<SnapshotFiles.Stored> newest, Replay replay) {
    RaftCore.Recovered recovered = replay.finish(newest.map(SnapshotFiles.Stored::id).orElse(null));
    kind.record(replay.firstCommand(), newest.isPresent(), snapshots.isRestored());
    return new RaftCore(
        node.member(group.name()),
        Settings.core(node.options(), group.priority()),
        node.environment().random("raft/" + group.name()),
        recovered,
        LogIds.firstTerm(node.environment().clock().wallMillis()),
        node.environment().clock().monotonicNanos());
  }
}
