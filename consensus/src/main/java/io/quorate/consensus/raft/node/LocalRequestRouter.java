package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.RaftStoppedException;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.apply.EntryApplier;
import io.quorate.consensus.raft.apply.LocalGroupConfig;
import io.quorate.consensus.raft.apply.PendingQuery;
import io.quorate.consensus.raft.apply.ProposalCallback;
import io.quorate.consensus.raft.client.CommandSubmitter;
import io.quorate.consensus.raft.client.FirstSequenceGenerator;
import io.quorate.consensus.raft.client.PendingCommand;
import io.quorate.consensus.raft.core.Input;
import io.quorate.consensus.raft.core.Proposal;
import io.quorate.consensus.replica.VersionRange;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.lifecycle.Scope;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * Routes this node's commands and reads for one group to the leader or to the local replica, and
 * retries them when the leader changes. Owned by the group's loop, unless stated otherwise.
 */
public final class LocalRequestRouter<C, R> implements CommandSubmitter.Routes<R>, ReadQueue.Asker {
  private final GroupState<C, R> state;
  private final PublishedGroupStatus<C, R> publishedStatus;
  private final RequestForwarder<C, R> forwarder;
  private final UnavailabilityDiagnosis diagnosis;
  private final LocalGroupConfig<C, R> group;
  private final CommandSubmitter<C, R> submitter;
  private final ReadQueue reads;
  private final ReadStalenessTracker freshness;
  private final GroupMemory memory;
  private Optional<NodeId> lastLeader = Optional.empty();

  /** True if commands or reads may be waiting. */
  private boolean waiting;

  LocalRequestRouter(
      GroupState<C, R> state,
      PublishedGroupStatus<C, R> publishedStatus,
      RequestForwarder<C, R> forwarder,
      UnavailabilityDiagnosis diagnosis) {
    RaftNodeResources node = state.node();
    this.state = state;
    this.publishedStatus = publishedStatus;
    this.forwarder = forwarder;
    this.diagnosis = diagnosis;
    this.group = state.group();
    this.memory = node.memory();
    RaftOptions options = node.options();
    this.submitter =
        new CommandSubmitter<>(this, node.loop(), group.commands(), group.isOwn(), options);
    this.reads = new ReadQueue(node.loop(), this, options.operationTimeout());
    this.freshness = new ReadStalenessTracker(node);
  }

  /** Submits a command of this node, see {@link CommandSubmitter#submit}. Any thread. */
  public void submit(C command, PendingCommand.Answer<? super R> answer) {
    submitter.submit(command, group.frees(command), answer);
  }

  /** As above, for a caller that waits for up to {@code withinNanos}. */
  void submit(C command, long withinNanos, PendingCommand.Answer<? super R> answer) {
    submitter.submit(command, group.frees(command), withinNanos, answer);
  }

  /** As {@link CommandSubmitter#hasPendingCommands}. */
  boolean hasPendingCommands() {
    return submitter.hasPendingCommands();
  }

  /** As {@link CommandSubmitter#windowBytes}. */
  long windowBytes() {
    return submitter.windowBytes();
  }

  /** Serves {@code reader} at once if that is possible, and otherwise later. Any thread. */
  public void read(PendingQuery<?, ?> reader) {
    if (admit(reader) && !(mayServeHere(reader) && state.applier().tryServe(reader))) {
      reads.add(reader);
    }
  }

  /** As {@link #read}, but never serves {@code reader} on the calling thread. */
  void readLater(PendingQuery<?, ?> reader) {
    if (admit(reader)) {
      reads.add(reader);
    }
  }

  /** Fails {@code reader} and returns false if this replica has stopped or diverged. */
  private boolean admit(PendingQuery<?, ?> reader) {
    OperationException why = state.failure();
    Optional<String> divergence = state.applier().answers().divergence();
    reader.answerThrough(state.applier().answers());
    if (why != null) {
      reader.abort(why.getMessage(), why);
    } else if (divergence.isPresent()) {
      reader.abort(divergence.get(), null);
    }
    return why == null && divergence.isEmpty();
  }

  private boolean mayServeHere(PendingQuery<?, ?> reader) {
    return reader.usesLease()
        ? publishedStatus.mayRead(nowNanos())
        : reader.mode instanceof Read.AtLeast atLeast
            && publishedStatus.hasApplied(VersionRange.indexOf(atLeast.index()));
  }

  ReadQueue reads() {
    return reads;
  }

  ReadStalenessTracker freshness() {
    return freshness;
  }

  boolean isIdle() {
    return submitter.isIdle() && reads.isIdle();
  }

  /**
   * Fails the commands and reads whose time is up, and repeats those that were refused. Returns
   * whether some still wait.
   */
  boolean tick() {
    if (waiting) {
      submitter.expire();
      reads.expire(() -> leader().isPresent() ? "" : whyNoLeader(), diagnosis::isStranger);
      submitter.retry();
      reads.retry();
      waiting = !isIdle();
    }
    return waiting;
  }

  /** Sends everything to {@code leader} again, if it is a new one. */
  void follow(Optional<NodeId> leader) {
    if (leader.isPresent() && !leader.equals(lastLeader)) {
      lastLeader = leader;
      // Not within the present step of the core, since a repetition may begin another.
      state.scope().execute(this::repeatAll);
    }
  }

  private void repeatAll() {
    if (!state.isStopped()) {
      submitter.leaderChanged();
      reads.retry();
    }
  }

  void close(RaftStoppedException why) {
    submitter.close(why);
    reads.close(why);
  }

  @Override
  public void send(
      NodeId leader, List<Proposal> batch, List<? extends ProposalCallback<R>> completions) {
    // A broken connection and a new leader are both reported, so a second copy would only add load.
    forwarder.send(leader, batch, completions, state.node().options().operationTimeout());
  }

  @Override
  public void ask(long id, boolean lease) {
    if (state.core() == null) {
      reads.failed(id);
    } else {
      state.step(new Input.Read(id, lease, nowNanos()));
    }
  }

  @Override
  public void serve(long index, EntryApplier.Query readers) {
    // Even a local read sees all that this node knows to be committed, and no state of a replay.
    long commitIndex = state.core() == null ? 0 : state.core().commitIndex();
    state.applier().read(Math.max(index, commitIndex), readers);
  }

  @Override
  public boolean leadsInDoubt() {
    return state.isRunning() && freshness.isInDoubt(state.core(), nowNanos());
  }

  @Override
  public long heardIndex() {
    return freshness.index(state.core());
  }

  @Override
  public boolean heardWithin(Duration bound) {
    return state.core() != null && freshness.isWithin(state.core(), bound.toNanos(), nowNanos());
  }

  @Override
  public Environment environment() {
    return state.node().environment();
  }

  @Override
  public Scope scope() {
    return state.scope();
  }

  @Override
  public boolean freesMemory() {
    return !group.readAnywhere() || memory.logsCanShrink();
  }

  @Override
  public long syncNanos() {
    return state.node().syncNanos();
  }

  @Override
  public long firstSequence() {
    return FirstSequenceGenerator.first(state.node().environment());
  }

  @Override
  public Optional<NodeId> leader() {
    return state.leader();
  }

  @Override
  public String whyNoLeader() {
    return diagnosis.whyNoLeader();
  }

  @Override
  public String trouble() {
    return diagnosis.trouble();
  }

  @Override
  public long nowNanos() {
    return state.nowNanos();
  }

  @Override
  public void awake() {
    waiting = true;
    state.awake();
  }
}
