package io.quorate.consensus.store.lease;

import io.quorate.consensus.raft.RaftStoppedException;
import io.quorate.consensus.store.Kept;
import io.quorate.consensus.store.access.StoreAccess;
import io.quorate.consensus.store.lease.LockAcquisition.Attempt;
import io.quorate.consensus.store.state.KeyCondition;
import io.quorate.consensus.store.state.ReleasedValue;
import io.quorate.consensus.store.state.StoreCommand;
import io.quorate.consensus.store.state.StoreMutation;
import io.quorate.consensus.store.state.StoreResult;
import io.quorate.consensus.store.state.TurnReply;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.CallbackObserver;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Writes the first version of values that a {@link LeaseRenewal} then keeps. Fails if the store is
 * closing, and would not delete them.
 */
public final class LeaseWriter {
  private final StoreAccess access;
  private final KeptValues owner;
  private final List<StoreMutation> changes;
  private final boolean hasSuccessor;

  private LeaseWriter(
      StoreAccess access, KeptValues owner, List<StoreMutation> changes, boolean hasSuccessor) {
    this.access = access;
    this.owner = owner;
    this.changes = changes;
    this.hasSuccessor = hasSuccessor;
  }

  /** Writes values and keeps them, if {@code conditions} hold. */
  public static CompletableFuture<Attempt<Kept>> write(
      StoreAccess access,
      KeptValues owner,
      List<KeyCondition> conditions,
      List<StoreMutation> changes) {
    return new LeaseWriter(access, owner, changes, false).write(conditions, access.logId());
  }

  /** As {@link #write}, for a caller that has just had an answer from the leader. */
  public static CompletableFuture<Attempt<Kept>> writeAfterRead(
      StoreAccess access,
      KeptValues owner,
      List<KeyCondition> conditions,
      List<StoreMutation> changes) {
    return new LeaseWriter(access, owner, changes, false).write(conditions, access.lastLogId());
  }

  /** Writes the value of a lock and keeps it, if the lock is free or released to the caller. */
  public static CompletableFuture<Attempt<Kept>> take(
      StoreAccess access, KeptValues owner, StoreMutation change, TurnReply turn) {
    LeaseWriter writer = new LeaseWriter(access, owner, List.of(change), turn.hasSuccessor());
    if (turn.released().isPresent()) {
      return writer.takeOver(change, turn.released().get());
    }
    // Without a turn, the request for the log also finds out why no leader has answered.
    return writer.write(
        List.of(new KeyCondition(change.key(), KeyCondition.Kind.ABSENT, 0)),
        turn.answer().isTurn() ? access.lastLogId() : access.logId());
  }

  /** Watchers see the deletion of the former value, as after any other release. */
  private CompletableFuture<Attempt<Kept>> takeOver(StoreMutation change, ReleasedValue released) {
    KeyCondition unchanged =
        new KeyCondition(change.key(), KeyCondition.Kind.VERSION, released.version());
    List<StoreMutation> both = List.of(new StoreMutation(change.key(), null, 0), change);
    return submit(
        new StoreCommand(List.of(unchanged), both, List.of(), released.logId()),
        LeaseWriter::notTaken);
  }

  private CompletableFuture<Attempt<Kept>> write(
      List<KeyCondition> conditions, CompletableFuture<Long> log) {
    return log.thenCompose(logId -> write(conditions, logId));
  }

  /** Repeats the command if it has failed only because it named another log. */
  private CompletableFuture<Attempt<Kept>> write(List<KeyCondition> conditions, long logId) {
    return submit(
        new StoreCommand(conditions, changes, List.of(), logId),
        result ->
            access
                .logId()
                .thenCompose(present ->
                    present == logId && !conditions.isEmpty()
                        ? notTaken(result)
                        : write(conditions, present)));
  }

  private static CompletableFuture<Attempt<Kept>> notTaken(StoreResult result) {
    return CompletableFuture.completedFuture(new Attempt<>(Optional.empty(), result.version()));
  }

  private CompletableFuture<Attempt<Kept>> submit(
      StoreCommand command, Function<StoreResult, CompletableFuture<Attempt<Kept>>> notWritten) {
    if (owner.isEnded()) {
      return CompletableFuture.failedFuture(new RaftStoppedException("store is closed", null));
    }
    long givenNanos = access.environment().clock().monotonicNanos();
    return access
        .submit(command, Function.identity())
        .thenCompose(result ->
            result.held()
                ? CompletableFuture.completedFuture(keep(command, result.version(), givenNanos))
                : notWritten.apply(result));
  }

  private Attempt<Kept> keep(StoreCommand command, long version, long givenNanos) {
    LeaseRenewal kept =
        new LeaseRenewal(access, owner, changes, version, command.logId(), givenNanos);
    kept.begin(givenNanos);
    CallbackObserver.of(access.environment()).leaseAcquired();
    if (!command.conditions().isEmpty() && kept.isTooLate(givenNanos)) {
      kept.close();
      throw new RefusedException("the answer of the store came too late for a renewal");
    }
    if (hasSuccessor) {
      kept.expectSuccessor();
    }
    return new Attempt<>(Optional.of(kept), version);
  }
}
