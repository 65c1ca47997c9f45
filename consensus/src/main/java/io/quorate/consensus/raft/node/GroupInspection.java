package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.RaftStoppedException;
import io.quorate.consensus.raft.apply.EntryApplier;
import io.quorate.consensus.raft.core.Electorate;
import io.quorate.consensus.raft.core.Input;
import io.quorate.consensus.raft.core.Proposal;
import io.quorate.consensus.raft.storage.ForcedRecoveryMarkers;
import io.quorate.consensus.replica.InternalStateMachine;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Report;
import io.quorate.core.future.AsyncStepLoops;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.status.ComponentDetail;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.zip.CRC32C;
import java.util.zip.CheckedOutputStream;

/** Gives operators access to the internal state of a group on this node. Thread-safe. */
public final class GroupInspection {
  private static final int MAX_EMPTY_ENTRIES = 4_096;

  /** The time after which {@link #skip} reports its progress. */
  private static final long SKIP_NANOS = 3_000_000_000L;

  private final GroupState<?, ?> state;
  private final RaftNodeResources node;
  private final LeaderEligibility eligibility;
  private final PartialPartitionMonitor partitionMonitor;
  private final ProposalPipeline<?, ?> proposals;
  private final CompletableFuture<Void> started;
  private final Scope scope;

  GroupInspection(
      GroupState<?, ?> state,
      LeaderEligibility eligibility,
      PartialPartitionMonitor partitionMonitor,
      ProposalPipeline<?, ?> proposals,
      CompletableFuture<Void> started) {
    this.proposals = proposals;
    this.state = state;
    this.node = state.node();
    this.eligibility = eligibility;
    this.partitionMonitor = partitionMonitor;
    this.started = started;
    // A group that has stopped still reports, which its own scope would refuse.
    this.scope = new Scope(node.loop(), node.environment().clock(), "raft");
  }

  /** Runs {@code task} when the group is closed on this node. */
  public void whenClosed(Runnable task) {
    state.closed.whenComplete((done, never) -> task.run());
  }

  /**
   * The facts that the public status lacks.
   *
   * @param driver empty unless the group runs
   * @param unreached see {@link PartialPartitionMonitor#unreached}
   */
  public record Details(Optional<ComponentDetail.Driver> driver, List<NodeId> unreached) {}

  public CompletableFuture<Details> details() {
    return scope.call(() ->
        CompletableFuture.completedFuture(
            new Details(
                state.isRunning() ? Optional.of(driver()) : Optional.empty(),
                partitionMonitor.unreached())));
  }

  private ComponentDetail.Driver driver() {
    return new ComponentDetail.Driver(
        state.core().votes(),
        state.core().largestLag(),
        state.core().diskWaitNanos(state.nowNanos()) / 1_000_000,
        state.log().lastTerm(),
        eligibility.whyNotLead());
  }

  /** See {@link Input.Found}. */
  public CompletableFuture<Report> found(Collection<NodeId> voters) {
    return whileRunning(() -> {
      if (node.wasRepaired(state.name())) {
        throw new RefusedException("the files of this node were damaged");
      }
      state.step(new Input.Found(Electorate.of(voters), state.nowNanos()));
      voters.forEach(node.environment().transport()::reserveConnection);
      state.awake();
    });
  }

  /** Appends some empty entries if the log ends before {@code index}, on the leader. */
  public CompletableFuture<Report> advance(long index) {
    return whileRunning(() -> {
      int missing = (int) Math.min(MAX_EMPTY_ENTRIES, index - state.log().lastIndex());
      if (!state.leads()) {
        throw new RefusedException("this node does not lead");
      } else if (missing > 0) {
        state.step(
            new Input.Propose(Collections.nCopies(missing, Proposal.noop()), state.nowNanos()));
      }
    });
  }

  /** Returns whether the state differs from that of the majority, and is being replaced. */
  public boolean hasDiverged() {
    return state.applier().answers().divergence().isPresent();
  }

  /** The cause and remedy, if the replicas that answer disagree and no side has a majority. */
  public Optional<String> tie() {
    return state.applier().answers().tie();
  }

  /** Returns whether the state machine belongs to the application. */
  public boolean isOfUser() {
    return !state.group().isOwn();
  }

  /** The position of the last entry. */
  public CompletableFuture<Applied> logEnd() {
    return asLeader(() ->
        CompletableFuture.completedFuture(
            new Applied(
                state.log().lastIndex(), state.log().lastTerm(), state.log().lastTimeMillis())));
  }

  /** Returns whether the state may differ from the initial one. */
  public CompletableFuture<Boolean> hasCommands() {
    return asLeader(() -> CompletableFuture.completedFuture(state.log().hasCommands()));
  }

  /** Commits empty entries for a few seconds, up to {@code index}; returns the last index. */
  public CompletableFuture<Long> skip(long index) {
    long endNanos = scope.nowNanos() + SKIP_NANOS;
    return AsyncStepLoops.repeat(
            scope,
            1,
            count ->
                append(Collections.nCopies(count, Proposal.noop()))
                    .thenApply(last ->
                        last >= index || scope.nowNanos() - endNanos > 0
                            ? Optional.<Integer>empty()
                            : Optional.of((int) Math.min(MAX_EMPTY_ENTRIES, index - last))))
        .thenCompose(done -> logEnd())
        .thenApply(Applied::index);
  }

  /** Commits an entry with a log time of at least {@code timeMillis}, and returns its index. */
  public CompletableFuture<Long> skipTime(long timeMillis) {
    return asLeader(() -> {
      state.step(new Input.SkipTime(timeMillis, state.nowNanos()));
      return proposals.commit(List.of(Proposal.noop()));
    });
  }

  /** Commits entries that are no commands, and returns the index of the last one. */
  public CompletableFuture<Long> append(List<Proposal> entries) {
    return asLeader(() -> proposals.commit(entries));
  }

  private <T> CompletableFuture<T> asLeader(Supplier<CompletableFuture<T>> work) {
    return scope.call(() -> {
      if (!state.leads()) {
        throw new RefusedException(state.self() + " does not lead group " + state.name());
      }
      return work.get();
    });
  }

  /** The checksum of the state at exactly {@code index}; refused if this node is beyond it. */
  public CompletableFuture<Long> checksumAt(long index) {
    CompletableFuture<Frozen> captured = new CompletableFuture<>();
    state.applier().readAt(index, new Capture(index, captured));
    return captured.thenCompose(frozen ->
        scope.blocking(node.environment().blockingExecutor("raft-verify"), () -> sum(frozen)));
  }

  /** The checksum of a state. Blocks. */
  public static long sum(Frozen frozen) throws IOException {
    try (CheckedOutputStream out =
        new CheckedOutputStream(OutputStream.nullOutputStream(), new CRC32C())) {
      frozen.writeTo(out);
      return out.getChecksum().getValue();
    }
  }

  private final class Capture implements EntryApplier.Query {
    private final long index;
    private final CompletableFuture<Frozen> result;

    Capture(long index, CompletableFuture<Frozen> result) {
      this.index = index;
      this.result = result;
    }

    @Override
    public void serve() {
      try {
        if (state.applier().appliedIndex() != index) {
          throw new RefusedException("this node has passed index " + index);
        }
        result.complete(
            state.group().machine() instanceof InternalStateMachine<?, ?> own
                ? own.comparable()
                : state.group().machine().freeze());
      } catch (RuntimeException e) {
        result.completeExceptionally(e);
      }
    }

    @Override
    public void refuse(RaftStoppedException why) {
      result.completeExceptionally(why);
    }
  }

  /** Calls {@code recovery} once the group runs, if an operator has ordered that. */
  public CompletableFuture<?> recoverIfOrdered(Supplier<CompletableFuture<Void>> recovery) {
    // The group starts on the loop.
    return started.thenCompose(running ->
        node.takeRecoveryOrder(state.name())
            ? recovery
                .get()
                .thenRunAsync(
                    () -> new ForcedRecoveryMarkers(node.storage()).remove(state.name()),
                    node.blocking())
            : CompletableFuture.<Void>completedFuture(null));
  }

  private CompletableFuture<Report> whileRunning(Runnable step) {
    return onLoop(() -> {
      if (!state.isRunning()) {
        throw new RefusedException("the group does not run on this node");
      }
      step.run();
      return Report.of("lastIndex", state.log().lastIndex());
    });
  }

  private CompletableFuture<Report> onLoop(Supplier<Report> step) {
    return scope.call(() -> CompletableFuture.completedFuture(step.get()));
  }
}
