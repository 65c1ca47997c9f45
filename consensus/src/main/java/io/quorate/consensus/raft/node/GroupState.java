package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.RaftStoppedException;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.raft.apply.AnswerGate;
import io.quorate.consensus.raft.apply.EntryApplier;
import io.quorate.consensus.raft.apply.LocalGroupConfig;
import io.quorate.consensus.raft.apply.StateImport;
import io.quorate.consensus.raft.apply.StateMachineInvoker;
import io.quorate.consensus.raft.core.Input;
import io.quorate.consensus.raft.core.LogView;
import io.quorate.consensus.raft.core.RaftCore;
import io.quorate.consensus.raft.storage.JournalDriver;
import io.quorate.consensus.raft.storage.SnapshotFiles;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.lifecycle.Scope;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;

/**
 * The state of one group on this node: its core, its journal and its applier. The parts of the
 * {@link RaftDriver} read the state here, and change the core only by {@link #step}. Owned by the
 * group's loop, unless stated otherwise.
 */
public final class GroupState<C, R> {
  /** Performs the effects of the core. */
  interface Driver {
    /** Passes {@code input} to the core and performs the effects; does nothing after a stop. */
    void step(Input input);

    /** Stops the group on this node until a restart. */
    void fail(String what, Throwable cause);

    /** Resumes the ticks of the group until it is idle. */
    void awake();

    /** Reports that the state machine has failed. Any thread. */
    void applierStopped(RaftStoppedException why);

    /** Compares the outcomes of commands with the other replicas soon. Any thread. */
    void compareOutcomes();
  }

  /** Completes when the group is closed on this node; a failure does not close it. */
  final CompletableFuture<Void> closed = new CompletableFuture<>();

  private final RaftNodeResources node;
  private final LocalGroupConfig<C, R> group;
  private final Driver driver;
  private final Scope scope;
  private final EntryApplier<C, R> applier;
  private final JournalDriver journal;
  private final GroupMemory.Part memory;

  /** Null until this node has recovered its state. */
  private RaftCore core;

  /** Null until the group has stopped on this node. */
  private volatile RaftStoppedException stop;

  GroupState(RaftNodeResources node, LocalGroupConfig<C, R> group, Driver driver) {
    Environment environment = node.environment();
    this.node = node;
    this.group = group;
    this.driver = driver;
    this.scope = new Scope(node.loop(), environment.clock(), "group " + group.name());
    this.applier =
        new EntryApplier<>(
            group.executor(node.applyLoop(group.name()), environment.callbackExecutor()),
            group.readAnywhere(),
            environment.clock()::monotonicNanos,
            new StateMachineInvoker<>(
                group,
                node.options().sessionTimeout().toMillis(),
                environment.metrics(),
                new StateImport(
                    group.machine(), node.storage(), SnapshotFiles.importPrefix(group.name())),
                new AnswerGate(
                    environment.clock()::monotonicNanos,
                    node.options().operationTimeout().toNanos(),
                    driver::compareOutcomes)),
            driver::applierStopped);
    this.journal = new JournalDriver(() -> group.isShrinkable() && node.compaction().isDiskLow());
    this.memory = node.memory().open();
  }

  public RaftNodeResources node() {
    return node;
  }

  public LocalGroupConfig<C, R> group() {
    return group;
  }

  public String name() {
    return group.name();
  }

  public NodeId self() {
    return node.environment().self();
  }

  /** The scope of the group on its loop; closes when the group stops. */
  public Scope scope() {
    return scope;
  }

  public long nowNanos() {
    return scope.nowNanos();
  }

  public EntryApplier<C, R> applier() {
    return applier;
  }

  public JournalDriver journal() {
    return journal;
  }

  GroupMemory.Part memory() {
    return memory;
  }

  /** Null until this node has recovered its state. */
  public RaftCore core() {
    return core;
  }

  public LogView log() {
    return core.log();
  }

  Optional<NodeId> leader() {
    return core == null ? Optional.empty() : core.leader();
  }

  /** The leader to which requests are sent; empty once the group has stopped. */
  public Optional<NodeId> leaderWhileRunning() {
    return isStopped() ? Optional.empty() : leader();
  }

  public boolean isStopped() {
    return stop != null;
  }

  /** Returns whether this node has recovered its state and has not stopped. */
  public boolean isRunning() {
    return core != null && stop == null;
  }

  public boolean leads() {
    return isRunning() && core.role() == Role.LEADER;
  }

  /** The reason why the group or its state machine has stopped; null if both run. Any thread. */
  public OperationException failure() {
    OperationException end = stop;
    return end != null ? end : applier.failure();
  }

  /** As {@link io.quorate.consensus.replica.InternalReplica#confirmedNanos}. */
  OptionalLong confirmedNanos() {
    return isRunning() ? core.confirmedNanos(nowNanos()) : OptionalLong.empty();
  }

  void recovered(RaftCore recovered) {
    core = recovered;
  }

  /** Marks the group as stopped, and fails the calls of its scope. */
  void stopped(RaftStoppedException why) {
    stop = why;
    scope.close(why);
  }

  /** Reports the sizes of the log and the state to the memory budget. */
  public void countMemory() {
    if (!isStopped()) {
      memory.set(core.memoryBytes() + journal.memoryBytes(), applier.stateBytes());
    }
  }

  /** Ends the rest of the group, for example since a member has returned that may lack entries. */
  public void endRest() {
    if (core.resting()) {
      step(new Input.Wake(false, nowNanos()));
    }
  }

  /** As {@link Driver#step}. */
  public void step(Input input) {
    driver.step(input);
  }

  /** As {@link Driver#fail}. */
  public void fail(String what, Throwable cause) {
    driver.fail(what, cause);
  }

  /** As {@link Driver#awake}. */
  public void awake() {
    driver.awake();
  }
}
