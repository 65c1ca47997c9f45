package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.core.Electorate;
import io.quorate.consensus.raft.core.Input;
import io.quorate.consensus.raft.core.MemberView;
import io.quorate.consensus.raft.core.Refusal;
import io.quorate.core.NodeId;
import java.util.Optional;
import java.util.SortedSet;
import java.util.function.Consumer;

/**
 * The callers that wait for a change of the members or a transfer of the leadership: at most one of
 * each. Owned by the group's loop.
 */
public final class LeaderCalls {
  private static final long CHECK_NANOS = 5_000_000;

  /** The election time-outs for which a change waits for answers of the new voters. */
  private static final int PATIENCE_TIMEOUTS = 2;

  private final RaftDriver<?, ?> driver;
  private final Contacts contacts;
  private final long patienceNanos;

  /** Null unless a change is in progress. */
  private Consumer<Optional<Refusal>> changing;

  /** Null unless a transfer is in progress. */
  private Consumer<Boolean> transferring;

  LeaderCalls(RaftDriver<?, ?> driver, Contacts contacts, long electionTimeoutNanos) {
    this.driver = driver;
    this.contacts = contacts;
    this.patienceNanos = PATIENCE_TIMEOUTS * electionTimeoutNanos;
  }

  /** Changes the members; calls {@code ended} with the refusal, if there is one. */
  public void change(long expectedIndex, Electorate target, Consumer<Optional<Refusal>> ended) {
    if (!driver.isRunning() || changing != null) {
      ended.accept(Optional.of(Refusal.CHANGE_UNDER_WAY));
      return;
    }
    changing = ended;
    driver.endRest();
    changeOnceAnswered(expectedIndex, target, driver.nowNanos());
  }

  /**
   * Begins the change when a majority of the new voters has answered since it was requested. A
   * change cannot be taken back, and a voter with a new directory gets no vote during one: without
   * that majority, the group would have no leader any more.
   */
  private void changeOnceAnswered(long expectedIndex, Electorate target, long sinceNanos) {
    if (changing == null) {
      return;
    }
    if (!driver.leads() || !lacksMajority(expectedIndex, target, sinceNanos)) {
      driver.step(new Input.Change(expectedIndex, target, driver.nowNanos()));
    } else if (driver.nowNanos() - sinceNanos >= patienceNanos) {
      changeEnded(Optional.of(Refusal.NO_MAJORITY));
    } else {
      driver.endRest();
      driver
          .loop()
          .schedule(CHECK_NANOS, () -> changeOnceAnswered(expectedIndex, target, sinceNanos));
    }
  }

  private boolean lacksMajority(long expectedIndex, Electorate target, long sinceNanos) {
    MemberView now = driver.view();
    SortedSet<NodeId> voters = now.members().voters();
    boolean refusedByCore =
        now.changing()
            || expectedIndex >= 0 && expectedIndex != now.index()
            || target.voters().isEmpty()
            || !now.members().members().containsAll(target.voters());
    if (refusedByCore || voters.equals(target.voters())) {
      return false;
    }
    NodeId self = driver.environment().self();
    long answering =
        target.voters().stream()
            .filter(node -> node.equals(self) || contacts.heardAfter(node, sinceNanos))
            .filter(node -> !voters.contains(node) || now.ready().contains(node))
            .count();
    return 2 * answering <= target.voters().size();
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
