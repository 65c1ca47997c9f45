package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.RaftStoppedException;
import io.quorate.consensus.raft.apply.ProposalCallback;
import io.quorate.consensus.raft.client.CommandSubmitter;
import io.quorate.consensus.raft.core.Input;
import io.quorate.consensus.raft.core.LogIds;
import io.quorate.consensus.raft.core.Proposal;
import io.quorate.consensus.raft.core.RaftEntry;
import io.quorate.consensus.raft.storage.JournalDriver;
import io.quorate.consensus.replica.InternalStateMachine;
import io.quorate.consensus.replica.LateResultCommand;
import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;

/**
 * The commands that this node puts into the log as a leader, from their admission until the applier
 * gets them. Owned by the group's loop.
 */
final class ProposalPipeline<C, R> {
  private static final int OVERHEAD_BYTES = 64;

  /** Limits for the commands that wait for the commit of the batch before them. */
  private static final long MAX_HOLD_NANOS = 2_000_000;

  private static final int MAX_HOLD_BYTES = 16 << 10;

  private final GroupState<C, R> state;
  private final JournalDriver journal;
  private final CommandAdmission<C, R> admission;
  private final RefusedCommandGate order;
  private final long sessionTimeoutMillis;
  private final Awaiting<R> awaiting = new Awaiting<>();

  /** The callers of the batch that the core is deciding on; null outside such a step. */
  private List<? extends ProposalCallback<R>> proposing;

  /** The batch that the core is deciding on; empty outside such a step. */
  private List<Proposal> proposed = List.of();

  /** The commands that form the next batch, and their callers. */
  private List<Proposal> gathered = new ArrayList<>();

  private List<ProposalCallback<R>> callers = new ArrayList<>();
  private long gatheredBytes;

  /** Ends the wait of {@link #gathered} for a commit; null if there is no such wait. */
  private EventLoop.Timer hold;

  ProposalPipeline(GroupState<C, R> state, CommandAdmission<C, R> admission) {
    this.state = state;
    this.journal = state.journal();
    this.admission = admission;
    this.order =
        new RefusedCommandGate(state.node().options().operationTimeout().toNanos(), this::isUrgent);
    this.sessionTimeoutMillis = state.node().options().sessionTimeout().toMillis();
  }

  boolean isIdle() {
    return awaiting.isEmpty() && gathered.isEmpty();
  }

  /** Refuses {@code batch} and returns true if this node cannot accept commands now. */
  boolean refuseIfUnable(List<Proposal> batch, List<? extends ProposalCallback<R>> completions) {
    String obstacle = obstacle();
    if (obstacle.isEmpty()) {
      return false;
    }
    batch.forEach(each -> holdBehind(each, obstacle));
    refuse(completions, obstacle);
    return true;
  }

  /** The reason why this node cannot accept commands now; empty if it can. */
  private String obstacle() {
    if (state.isStopped()) {
      return "stopped";
    }
    if (!journal.isBehind() && state.applier().failure() == null) {
      return state.applier().answers().divergence().orElse("");
    }
    findAbleLeader();
    return state.self()
        + ": "
        + (journal.isBehind() ? JournalDriver.BEHIND : state.applier().failure().getMessage());
  }

  /** Ends the rest of the group, so that this node can hand over to a healthy one. */
  private void findAbleLeader() {
    state.endRest();
    state.awake();
  }

  /** Puts {@code batch} into the log if this node leads, with all that the loop has waiting. */
  void propose(List<Proposal> batch, List<? extends ProposalCallback<R>> completions) {
    long bytes = 0;
    for (Proposal proposal : batch) {
      bytes += OVERHEAD_BYTES + proposal.payload().length;
    }
    // One step of the core must fit into one record of the log.
    if (gatheredBytes + bytes > CommandSubmitter.MAX_BATCH_BYTES) {
      flush();
    }
    boolean first = gathered.isEmpty();
    gathered.addAll(batch);
    callers.addAll(completions);
    gatheredBytes += bytes;
    // With many groups, batches are small, and the other groups keep network and disk busy.
    boolean waits =
        state.node().busyLeaders().proposed(state.group().id(), state.nowNanos())
            && !awaiting.isEmpty()
            && gatheredBytes < MAX_HOLD_BYTES;
    if (first && waits) {
      hold = state.scope().later(MAX_HOLD_NANOS, this::flush);
    } else if (first || (hold != null && !waits)) {
      flushSoon();
    }
  }

  private void flushSoon() {
    endHold();
    state.scope().finish(this::flush);
  }

  private void endHold() {
    if (hold != null) {
      hold.cancel();
      hold = null;
    }
  }

  private void flush() {
    endHold();
    if (gathered.isEmpty()) {
      return;
    }
    List<Proposal> batch = gathered;
    List<ProposalCallback<R>> completions = callers;
    gathered = new ArrayList<>();
    callers = new ArrayList<>();
    gatheredBytes = 0;
    if (refuseIfUnable(batch, completions)) {
      return;
    }
    if (journal.isFull()) {
      findAbleLeader();
    }
    String shortage = admission.shortage();
    if (!shortage.isEmpty()) {
      appendSome(
          batch, completions, each -> admission.frees(each) ? "" : holdBehind(each, shortage));
    } else if (order.isOpen(state.nowNanos())) {
      append(batch, completions);
    } else {
      appendSome(batch, completions, order::refusal);
    }
  }

  /** Keeps the later commands of a session behind {@code refused}. Returns {@code reason}. */
  private String holdBehind(Proposal refused, String reason) {
    order.refused(refused, reason, state.nowNanos());
    return reason;
  }

  /** Appends the commands for which {@code refusal} is empty, and refuses the others. */
  private void appendSome(
      List<Proposal> batch,
      List<ProposalCallback<R>> completions,
      Function<Proposal, String> refusal) {
    List<Proposal> admitted = new ArrayList<>();
    List<ProposalCallback<R>> waiting = new ArrayList<>();
    Map<String, List<ProposalCallback<R>>> refused = new TreeMap<>();
    for (int i = 0; i < batch.size(); i++) {
      String reason = refusal.apply(batch.get(i));
      if (reason.isEmpty()) {
        admitted.add(batch.get(i));
        waiting.add(completions.get(i));
      } else {
        refused.computeIfAbsent(reason, first -> new ArrayList<>()).add(completions.get(i));
      }
    }
    refused.forEach((reason, callers) -> refuse(callers, reason));
    if (!admitted.isEmpty()) {
      append(admitted, waiting);
    }
  }

  private boolean isUrgent(Proposal command) {
    try {
      return state.group().isOwn()
          && state.group().commands().read(new ByteReader(command.payload()))
              instanceof LateResultCommand late
          && late.isUrgent();
    } catch (RuntimeException e) {
      // The sender learns the reason when it repeats the command.
      return false;
    }
  }

  /** Proposes {@code batch} once; completes with its last index when all entries are applied. */
  CompletableFuture<Long> commit(List<Proposal> batch) {
    CompletableFuture<Long> result = new CompletableFuture<>();
    AtomicInteger left = new AtomicInteger(batch.size());
    ProposalCallback<R> counting =
        new ProposalCallback<>() {
          @Override
          public void applied(long index, R none) {
            if (left.decrementAndGet() == 0) {
              result.complete(index);
            }
          }

          @Override
          public void failed(OperationException cause) {
            result.completeExceptionally(cause);
          }
        };
    propose(batch, Collections.nCopies(batch.size(), counting));
    return result;
  }

  private void append(List<Proposal> batch, List<? extends ProposalCallback<R>> completions) {
    proposing = completions;
    proposed = batch;
    state.step(new Input.Propose(forThisLog(batch), state.nowNanos()));
  }

  /** Adds the time-out to new sessions, and replaces commands that were meant for another log. */
  private List<Proposal> forThisLog(List<Proposal> batch) {
    long logId = LogIds.of(state.core().term());
    List<Proposal> checked = batch;
    for (int i = 0; i < batch.size(); i++) {
      Proposal each = forLog(batch.get(i), logId);
      if (each != batch.get(i)) {
        checked = checked == batch ? new ArrayList<>(batch) : checked;
        checked.set(i, each);
      }
    }
    return checked;
  }

  private Proposal forLog(Proposal proposal, long logId) {
    if (proposal.kind() == RaftEntry.SESSION) {
      return proposal.withSessionTimeout(sessionTimeoutMillis);
    }
    if (proposal.kind() != RaftEntry.COMMAND
        || !(state.group().machine() instanceof InternalStateMachine<C, R> own)) {
      return proposal;
    }
    byte[] payload = own.forLog(proposal.payload(), logId);
    return payload == proposal.payload()
        ? proposal
        : Proposal.command(
            proposal.session(), proposal.sequence(), proposal.lowestPending(), payload);
  }

  /** The core has appended the proposed batch. */
  void accepted(long firstIndex, long term) {
    if (proposing != null) {
      awaiting.add(firstIndex, term, proposing);
      proposing = null;
      proposed = List.of();
    }
  }

  /** The core has neither written nor sent the proposed batch. */
  void refused(String reason) {
    if (proposing != null) {
      proposed.forEach(each -> holdBehind(each, reason));
      refuse(proposing, reason);
      proposing = null;
      proposed = List.of();
    }
  }

  /** Removes the callers of committed {@code entries}, see {@link Awaiting#take}. */
  List<ProposalCallback<R>> committed(long firstIndex, List<RaftEntry> entries) {
    if (hold != null) {
      flushSoon();
    }
    return awaiting.isEmpty() ? List.of() : awaiting.take(firstIndex, entries);
  }

  void leadershipLost() {
    if (!awaiting.isEmpty()) {
      awaiting.fail(new IndeterminateException("leadership lost"));
    }
  }

  void close(RaftStoppedException cause) {
    IndeterminateException unknown = new IndeterminateException(cause.getMessage(), cause);
    awaiting.fail(unknown);
    if (proposing != null) {
      // The leader sends a batch before it writes it, so followers may commit a failed append.
      proposing.forEach(completion -> completion.failed(unknown));
      proposing = null;
    }
    flush();
  }

  void refuse(List<? extends ProposalCallback<R>> completions, String reason) {
    RefusedException refused = new RefusedException(reason);
    completions.forEach(completion -> completion.failed(refused));
  }
}
