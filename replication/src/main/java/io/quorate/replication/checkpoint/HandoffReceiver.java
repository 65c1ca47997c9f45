package io.quorate.replication.checkpoint;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntSupplier;

/** Fetches the checkpoints of a {@link LastCheckpointHandoff}. Owned by the event loop. */
final class HandoffReceiver {
  /** The longest delay of an answer. */
  private static final long REPORT_NANOS = 1_000_000_000L;

  private record Offer(NodeId trainer, CheckpointId id) {}

  private final NodeId self;
  private final Scope scope;
  private final CheckpointFiles files;
  private final CheckpointPeers peers;
  private final CheckpointHolderRoles roles;
  private final SpareCopyPolicy spareCopies;
  private final IntSupplier keepLast;

  /** The running fetches. Only looked up, never iterated. */
  private final Map<Offer, CompletableFuture<Void>> fetches = new HashMap<>();

  HandoffReceiver(
      CheckpointPlacement placement,
      CheckpointFiles files,
      CheckpointPeers peers,
      CheckpointZonePolicy zonePolicy,
      IntSupplier keepLast) {
    this.self = placement.self();
    this.scope = placement.scope();
    this.files = files;
    this.peers = peers;
    this.roles = peers.roles();
    this.spareCopies = new SpareCopyPolicy(placement, files, peers, zonePolicy);
    this.keepLast = keepLast;
  }

  /** Answers {@code keep}. Fails unless this node stays, and has the checkpoint or ample room. */
  CompletableFuture<byte[]> answer(NodeId trainer, CheckpointMessage.Keep keep) {
    Offer offer = new Offer(trainer, keep.id());
    CompletableFuture<Void> fetch = fetches.get(offer);
    if (fetch == null) {
      fetch = FutureCombinators.begun(() -> fetchIfMissing(trainer, keep));
      fetches.put(offer, fetch);
      scope.then(fetch, (done, seenByTheTrainer) -> fetches.remove(offer));
    }
    CompletableFuture<Boolean> isKept = fetch.thenApply(done -> true);
    scope.finishAfter(REPORT_NANOS, () -> isKept.complete(false));
    return isKept.thenApply(kept -> {
      requireStaying();
      return new ByteWriter().bool(kept).varint(peers.fetchedBytes(keep.id())).toByteArray();
    });
  }

  private void requireStaying() {
    if (roles.isClosing()) {
      throw new RefusedException(self + " is closing too");
    }
  }

  private CompletableFuture<Void> fetchIfMissing(NodeId trainer, CheckpointMessage.Keep keep) {
    requireStaying();
    return peers
        .onDisk(() -> files.isCommitted(keep.id()))
        .thenCompose(isHere -> isHere ? CompletableFuture.allOf() : fetch(trainer, keep));
  }

  private CompletableFuture<Void> fetch(NodeId trainer, CheckpointMessage.Keep keep) {
    return peers
        .describe(trainer, keep.id())
        .thenCompose(info -> spareCopies.admit(info.bytes(), 2, keep.maxHolders()))
        .thenComposeAsync(
            admitted -> {
              if (!admitted) {
                throw new RefusedException(
                    self + " has too little room, or the store has enough holders");
              }
              return peers.fetch(trainer, keep.id());
            },
            scope)
        .thenCompose(fetched ->
            peers.onDisk(() -> new Retention(files, keepLast.getAsInt()).collect(Set.of())))
        .thenRun(() -> {});
  }
}
