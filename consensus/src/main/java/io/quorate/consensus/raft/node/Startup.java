package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.apply.Group;
import io.quorate.consensus.raft.core.LogIds;
import io.quorate.consensus.raft.core.RaftCore;
import io.quorate.consensus.raft.core.Replay;
import io.quorate.consensus.raft.core.SnapshotMark;
import io.quorate.consensus.raft.core.Units;
import io.quorate.consensus.raft.storage.JournalKeeper;
import io.quorate.consensus.raft.storage.SnapshotFiles;
import java.util.List;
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
  private final CompletableFuture<RaftCore> core = new CompletableFuture<>();

  Startup(GroupState<C, R> state, Snapshots<C, R> snapshots) {
    this.node = state.node();
    this.group = state.group();
    this.snapshots = snapshots;
    this.journal = state.journal();
    this.kind = new MachineKind(node.storage(), group);
  }

  /** Completes on the loop, with the core or with a description of the inconsistency. */
  CompletableFuture<RaftCore> run() {
    snapshots.recover(
        kind,
        newest ->
            journal
                .recover()
                .whenComplete(
                    (units, error) -> {
                      if (error != null) {
                        core.completeExceptionally(error);
                      } else {
                        complete(newest, units);
                      }
                    }));
    return core;
  }

  /** A long log takes a while to process, so this does not run on the loop. */
  private void complete(Optional<SnapshotFiles.Stored> newest, List<byte[]> units) {
    node.blocking()
        .execute(
            () -> {
              try {
                Assembled assembled = assemble(newest, units);
                node.loop().execute(() -> begin(assembled));
              } catch (RuntimeException e) {
                node.loop().execute(() -> core.completeExceptionally(e));
              }
            });
  }

  private record Assembled(
      Replay replay, SnapshotMark mark, RaftCore.Recovered recovered, RaftCore core) {}

  private void begin(Assembled all) {
    try {
      journal.begin(all.replay, all.mark, all.recovered);
      core.complete(all.core);
    } catch (RuntimeException e) {
      core.completeExceptionally(e);
    }
  }

  private Assembled assemble(Optional<SnapshotFiles.Stored> newest, List<byte[]> units) {
    SnapshotMark mark =
        newest
            .map(SnapshotFiles.Stored::mark)
            .orElseGet(() -> SnapshotMark.initial(node.firstMembers(group)));
    Replay replay = new Replay();
    units.forEach(unit -> Units.decode(unit, replay));
    RaftCore.Recovered recovered =
        replay.finish(mark, newest.map(SnapshotFiles.Stored::id).orElse(null));
    kind.record(recovered, snapshots.isRestored());
    RaftCore assembled =
        new RaftCore(
            node.member(group.name()),
            Settings.core(node.options(), group.priority()),
            node.environment().random("raft/" + group.name()),
            recovered,
            LogIds.firstTerm(node.environment().clock().wallMillis()),
            node.environment().clock().monotonicNanos());
    return new Assembled(replay, mark, recovered, assembled);
  }
}
