package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.raft.apply.StateMachineInvoker;
import io.quorate.core.Metrics;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;

/** The metrics of one group. */
public final class RaftMeters {

  private Metrics.Counter committed = amount -> {};
  private Metrics.Counter elections = amount -> {};
  private volatile long commitIndex;
  private volatile long appliedIndex;
  private volatile long lastIndex;
  private volatile boolean applierStopped;
  private volatile boolean leaderKnown;
  private volatile boolean leads;
  private volatile long term;

  private final Metrics metrics;
  private final String group;
  private final List<String> names = new ArrayList<>();

  RaftMeters(Metrics metrics, String group) {
    this.metrics = metrics;
    this.group = group;
  }

  /** Registers the metrics, after an earlier group of the same name has ended. */
  void open() {
    committed =
        counter(
            "raft_committed_entries_total", "Log entries that this node knows to be committed.");
    elections = counter("raft_elections_won_total", "Times this node became leader.");
    counter(
        StateMachineInvoker.FAILED_COMMANDS,
        "Commands for which the state machine threw an exception.");
    gauge("raft_leader_known", "1 while this node knows the leader.", () -> leaderKnown ? 1 : 0);
    gauge("raft_leads", "1 while this node is the leader.", () -> leads ? 1 : 0);
    gauge("raft_term", "Current term of this node.", () -> term);
    gauge("raft_commit_index", "Commit index on this node.", () -> commitIndex);
    gauge(
        "raft_applied_index", "Index of the last entry applied on this node.", () -> appliedIndex);
    gauge("raft_last_index", "Index of the last entry in this node's log.", () -> lastIndex);
    gauge(
        "raft_applier_stopped",
        "1 if the state machine has failed: this node applies nothing until it is restarted.",
        () -> applierStopped ? 1 : 0);
  }

  private void gauge(String name, String help, LongSupplier value) {
    metrics.describe(name, help);
    metrics.gauge(name, value, "group", group);
    names.add(name);
  }

  private Metrics.Counter counter(String name, String help) {
    metrics.describe(name, help);
    names.add(name);
    return metrics.counter(name, "group", group);
  }

  /** Removes the metrics after an orderly end, so that the last values trigger no alarm. */
  void close() {
    names.forEach(name -> metrics.remove(name, "group", group));
  }

  /**
   * Reports that this node stores the log without applying it: the log grows until the node is
   * restarted.
   */
  void applierStopped() {
    applierStopped = true;
  }

  void status(RaftStatus now) {
    leaderKnown = now.leader().isPresent();
    leads = now.role() == Role.LEADER;
    term = now.term();
  }

  void committed(long entries) {
    committed.add(entries);
  }

  void elected() {
    elections.increment();
  }

  void indexes(long commit, long applied, long last) {
    // Most steps change one index at most, and a volatile write costs much more than a read.
    if (commitIndex != commit) {
      commitIndex = commit;
    }
    if (appliedIndex != applied) {
      appliedIndex = applied;
    }
    if (lastIndex != last) {
      lastIndex = last;
    }
  }

  long commitIndex() {
    return commitIndex;
  }

  long lastIndex() {
    return lastIndex;
  }
}
