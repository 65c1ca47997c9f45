package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.core.Electorate;
import io.quorate.consensus.raft.core.Input;
import io.quorate.consensus.raft.core.MemberView;
import io.quorate.consensus.raft.core.Refusal;
import io.quorate.core.NodeId;
import io.quorate.core.callback.ReplyFuture;
import java.util.Optional;
import java.util.SortedSet;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The callers that wait for a change of the members or a transfer of the leadership: at most one of
 * each. Owned by the group's loop.
 */
public final class PendingAdminCalls {
  private static final Logger log = LoggerFactory.getLogger(PendingAdminCalls.class);
  private static final long CHECK_NANOS = 5_000_000;

  /** The election time-outs for which a change waits for answers of the new voters. */
  private static final int WAIT_TIMEOUTS = 2;

  private final GroupState<?, ?> state;
  private final PeerContactTracker contacts;
  private final long timeoutNanos;

  /** Null unless a change is in progress. */
  private Consumer<Optional<Refusal>> changing;

  /** Null unless a transfer is in progress. */
  private Consumer<Boolean> transferring;

  PendingAdminCalls(GroupState<?, ?> state, PeerContactTracker contacts) {
    this.state = state;
    this.contacts = contacts;
    this.timeoutNanos = WAIT_TIMEOUTS * state.node().options().electionTimeout().toNanos();
  }

  /** Changes the members; calls {@code ended} with the refusal, if there is one. */
  public void change(long expectedIndex, Electorate target, Consumer<Optional<Refusal>> ended) {
    if (!state.isRunning() || changing != null) {
      ended.accept(Optional.of(Refusal.CHANGE_UNDER_WAY));
      return;
    }
    changing = ended;
    state.endRest();
    changeOnceAnswered(expectedIndex, target, state.nowNanos());
  }

  /**
   * Begins the change when a majority of the new voters has answered since it was requested. A
   * change cannot be undone, and a voter with a new directory gets no vote during one: without that
   * majority, the group would have no leader any more.
   */
  private void changeOnceAnswered(long expectedIndex, Electorate target, long sinceNanos) {
    if (changing == null) {
      return;
    }
    if (!state.leads() || !lacksMajority(expectedIndex, target, sinceNanos)) {
      state.step(new Input.Change(expectedIndex, target, state.nowNanos()));
    } else if (state.nowNanos() - sinceNanos >= timeoutNanos) {
      changeEnded(Optional.of(Refusal.NO_MAJORITY));
    } else {
      state.endRest();
      state
          .scope()
          .schedule(CHECK_NANOS, () -> changeOnceAnswered(expectedIndex, target, sinceNanos));
    }
  }

  private boolean lacksMajority(long expectedIndex, Electorate target, long sinceNanos) {
    MemberView now = state.core().view();
    SortedSet<NodeId> voters = now.members().voters();
    boolean refusedByCore =
        now.changing()
            || expectedIndex >= 0 && expectedIndex != now.index()
            || target.voters().isEmpty()
            || !now.members().members().containsAll(target.voters());
    if (refusedByCore || voters.equals(target.voters())) {
      return false;
    }
    NodeId self = state.self();
    long answering =
        target.voters().stream()
            .filter(node -> node.equals(self) || contacts.heardAfter(node, sinceNanos))
            .filter(node -> !voters.contains(node) || now.ready().contains(node))
            .count();
    return 2 * answering <= target.voters().size();
  }

  /** Changes the members without a majority; completes {@code reply} when that is committed. */
  public void force(Electorate target, ReplyFuture<Void> reply) {
    log.error(
        "raft members forced, entries that only other members had are lost group={} members={}",
        state.name(),
        target);
    long wallMillis = state.node().environment().clock().wallMillis();
    state.step(new Input.ForceConfiguration(target, wallMillis, state.nowNanos()));
    awaitCommit(state.log().configurationIndex(), reply);
  }

  private void awaitCommit(long index, ReplyFuture<Void> reply) {
    if (state.core().commitIndex() >= index) {
      reply.settle(null, null);
    } else if (!reply.isDone()) {
      state.scope().later(state.node().ticker().intervalNanos(), () -> awaitCommit(index, reply));
    }
  }

  /** Transfers the leadership; calls {@code ended} with true if that has succeeded. */
  public void transfer(Optional<NodeId> target, Consumer<Boolean> ended) {
    if (!state.isRunning() || transferring != null) {
      ended.accept(false);
      return;
    }
    transferring = ended;
    state.step(new Input.Transfer(target, state.nowNanos()));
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
