package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.core.Electorate;
import io.quorate.consensus.raft.core.Input;
import io.quorate.consensus.raft.core.Refusal;
import io.quorate.core.NodeId;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * The callers that wait for a change of the members or a transfer of the leadership: at most one of
 * each. Owned by the group's loop.
 */
public final class LeaderCalls {
  private final RaftDriver<?, ?> driver;

  /** Null unless a change is in progress. */
  private Consumer<Optional<Refusal>> changing;

  /** Null unless a transfer is in progress. */
  private Consumer<Boolean> transferring;

  LeaderCalls(RaftDriver<?, ?> driver) {
    this.driver = driver;
  }

  /** Changes the members; calls {@code ended} with the refusal, if there is one. */
  public void change(long expectedIndex, Electorate target, Consumer<Optional<Refusal>> ended) {
    if (!driver.isRunning() || changing != null) {
      ended.accept(Optional.of(Refusal.CHANGE_UNDER_WAY));
      return;
    }
    changing = ended;
    driver.step(new Input.Change(expectedIndex, target, driver.nowNanos()));
  }

  /** Transfers the leadership; calls {@code ended} with true if that has succeeded. */
  public void transfer(Optional<NodeId> target, Consumer<Boolean> ended) {
    if (!driver.isRunning() || transferring != null) {
      ended.accept(false);
      return;
    }
    transferring = ended;
    driver.step(new Input.Transfer(target, driver.nowNanos()));
  }

  boolean isTransferring() {
    return transferring != null;
  }

  boolean isIdle() {
    return changing == null && transferring == null;
  }

  void changeEnded(Optional<Refusal> refusal) {
    Consumer<Optional<Refusal>> ended = changing;
    changing = null;
    if (ended != null) {
      ended.accept(refusal);
    }
  }

  void transferEnded(boolean handedOver) {
    Consumer<Boolean> ended = transferring;
    transferring = null;
    if (ended != null) {
      ended.accept(handedOver);
    }
  }

  /** Ends both calls, since the group has stopped. */
  void close() {
    changeEnded(Optional.of(Refusal.UNKNOWN));
    transferEnded(false);
  }
}
