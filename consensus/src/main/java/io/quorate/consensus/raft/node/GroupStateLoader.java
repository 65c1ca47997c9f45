package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.apply.LocalGroupConfig;
import io.quorate.consensus.raft.core.JournalReplay;
import io.quorate.consensus.raft.core.LogIds;
import io.quorate.consensus.raft.core.RaftCore;
import io.quorate.consensus.raft.core.SnapshotMark;
import io.quorate.consensus.raft.node.snapshot.SnapshotCoordinator;
import io.quorate.consensus.raft.storage.JournalDriver;
import io.quorate.consensus.raft.storage.SnapshotFiles;
import io.quorate.core.lifecycle.Scope;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Restores the state of a group: reads the newest snapshot, then the log, and creates a core from
 * both. Owned by the group's loop.
 */
public final class GroupStateLoader<C, R> {
  private final RaftNodeResources node;
  private final LocalGroupConfig<C, R> group;
  private final SnapshotCoordinator<C, R> snapshots;
  private final JournalDriver journal;
  private final MachineKindMarker kind;
  private final Scope scope;

  GroupStateLoader(GroupState<C, R> state, SnapshotCoordinator<C, R> snapshots) {
    this.node = state.node();
    this.group = state.group();
    this.snapshots = snapshots;
    this.scope = state.scope();
    this.journal = state.journal();
    this.kind = new MachineKindMarker(node.storage(), group);
  }

  /** Completes on the loop, with the core or with a description of the inconsistency. */
  CompletableFuture<RaftCore> run() {
    CompletableFuture<Optional<SnapshotFiles.Stored>> restored = new CompletableFuture<>();
    snapshots.recover(kind, restored::complete);
    return restored.thenCompose(this::replay);
  }

  private CompletableFuture<RaftCore> replay(Optional<SnapshotFiles.Stored> newest) {
    JournalReplay replay =
        new JournalReplay(
            newest
                .map(SnapshotFiles.Stored::mark)
                .orElseGet(() -> SnapshotMark.initial(node.firstMembers(group))));
    return journal
        .recover(replay)
        .thenCompose(done -> scope.blocking(node.blocking(), () -> assemble(newest, replay)))
        .thenApply(core -> {
          journal.begin(replay);
          return core;
        });
  }

  /** Blocks, since it reads and creates files. */
  private RaftCore assemble(Optional<SnapshotFiles.Stored> newest, JournalReplay replay) {
    RaftCore.Recovered recovered = replay.finish(newest.map(SnapshotFiles.Stored::id).orElse(null));
    kind.record(replay.firstCommand(), newest.isPresent(), snapshots.isRestored());
    return new RaftCore(
        node.member(group.name()),
        DerivedRaftOptions.core(node.options(), group.priority()),
        node.environment().random("raft/" + group.name()),
        recovered,
        LogIds.firstTerm(node.environment().clock().wallMillis()),
        node.environment().clock().monotonicNanos());
  }
}
