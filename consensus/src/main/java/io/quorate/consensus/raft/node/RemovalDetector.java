package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.client.GroupRoster;
import io.quorate.consensus.raft.client.NodeQueryClient;
import io.quorate.consensus.raft.core.Electorate;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects whether this node was removed from its group. The leader sends no more entries to a
 * removed node, so that node's log still lists it as a member. The result is used to explain
 * failures and to redirect clients. The check also reveals a leader that only other nodes can
 * reach; see {@link PartialPartitionMonitor}. Owned by the group's loop.
 */
final class RemovalDetector {
  private static final long WARNING_NANOS = 10_000_000_000L;
  private static final long PERIOD_NANOS = TimeUnit.SECONDS.toNanos(2);

  /** Longer than a link needs to reconnect after a partition. */
  private static final int ANSWERS_UNTIL_CUT_OFF = 3;

  private static final Logger log = LoggerFactory.getLogger(RemovalDetector.class);

  private final Scope scope;
  private final Environment environment;
  private final String group;
  private final NodeQueryClient queries;

  /** The voters that have answered the latest query with a list that lacks this node. */
  private final SortedSet<NodeId> witnesses = new TreeSet<>();

  /** The voters in the last such list. */
  private SortedSet<NodeId> remaining = new TreeSet<>();

  /**
   * For each voter, its answers in a row that have named a leader which has not answered itself.
   */
  private final Map<NodeId, Integer> withLeader = new TreeMap<>();

  /** The reason why a voter has refused the latest query or was not reached; empty if none. */
  private String refusal = "";

  private long sinceNanos;
  private boolean searching;
  private boolean certain;

  RemovalDetector(Scope scope, Environment environment, String group) {
    this.scope = scope;
    this.environment = environment;
    this.group = group;
    this.queries = new NodeQueryClient(environment);
  }

  /** Returns whether a majority of the members that this node knows have removed it. */
  boolean isCertain() {
    return certain;
  }

  String reason() {
    return self() + " is no longer a member of group " + group + "; the voters are " + remaining;
  }

  /** The end of a message about a missing leader; empty if the queries have shown no cause. */
  String findings() {
    if (!searching) {
      return "";
    }
    if (!witnesses.isEmpty()) {
      return "; according to "
          + witnesses
          + " the voters are "
          + remaining
          + ": call addMember there to add "
          + self();
    }
    return refusal.isEmpty() ? "" : "; the last failure was: " + refusal;
  }

  private NodeId self() {
    return environment.self();
  }

  /** Asks the other voters from time to time while there is no {@code leader}. */
  void look(Optional<NodeId> leader, Electorate known) {
    if (leader.isPresent()) {
      searching = false;
      certain = false;
      return;
    }
    long now = scope.nowNanos();
    if (!searching) {
      searching = true;
      withLeader.clear();
      witnesses.clear();
      refusal = "";
      sinceNanos = now;
    } else if (now - sinceNanos >= PERIOD_NANOS && known.members().contains(self())) {
      sinceNanos = now;
      witnesses.clear();
      refusal = "";
      known.voters().stream()
          .filter(voter -> !voter.equals(self()))
          .forEach(voter -> ask(voter, known));
    }
  }

  private void ask(NodeId voter, Electorate known) {
    queries
        .roster(ClientService.idOf(group), voter)
        .thenAccept(roster -> answered(voter, roster, known))
        .exceptionally(error -> {
          if (FailureInspector.cause(error) instanceof RefusedException refused) {
            refusal = refused.getMessage();
          }
          log.debug("members not known group={} asked={}", group, voter, error);
          return null;
        });
  }

  private void noteLeader(NodeId voter, Optional<NodeId> leader) {
    if (leader.isEmpty()) {
      withLeader.remove(voter);
    } else if (leader.get().equals(voter)) {
      withLeader.clear();
    } else if (withLeader.merge(voter, 1, Integer::sum) >= ANSWERS_UNTIL_CUT_OFF) {
      queries.reportCutOff(ClientService.idOf(group), voter, self());
    }
  }

  private void answered(NodeId voter, GroupRoster roster, Electorate known) {
    SortedSet<NodeId> voters = roster.voters();
    boolean learner = roster.learners().contains(self());
    if (!searching || voters.isEmpty()) {
      return;
    }
    if (voters.contains(self()) || learner) {
      noteLeader(voter, roster.leader());
      return;
    }
    witnesses.add(voter);
    remaining = voters;
    if (!certain && witnesses.size() > known.voters().size() / 2) {
      certain = true;
      // After an orderly removal, the owner closes the group before the warning is due.
      scope.later(
          WARNING_NANOS,
          () -> {
            if (certain) {
              log.warn("raft member is inactive reason={}", reason());
            }
          });
    }
  }
}
