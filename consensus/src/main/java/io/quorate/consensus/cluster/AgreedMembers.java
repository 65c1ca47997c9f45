package io.quorate.consensus.cluster;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.client.GroupRoster;
import io.quorate.consensus.raft.client.NodeQueryClient;
import io.quorate.core.NodeId;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.rights.PeerAuthorizer;
import java.util.Collection;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The peers that have the rights of members if no file names them: the voters and learners of the
 * coordination's group, according to this node's log. A node without a log takes the initial
 * members and the nodes in its settings. A node that may have missed additions asks the nodes that
 * it trusts for their members, and never the unknown peer itself. Thread-safe.
 */
final class AgreedMembers implements PeerAuthorizer.Membership {
  private static final Logger log = LoggerFactory.getLogger(Cluster.class);
  private static final long ROUND_NANOS = 500_000_000L;

  /**
   * The time for a removed node to learn of its removal, and to finish the call that removed it.
   */
  private static final long GRACE_NANOS = 10_000_000_000L;

  private final PeerAuthorizer rights;
  private final RaftNode<?, ?, ?> group;
  private final NodeId self;
  private final Scope scope;
  private final NodeQueryClient queries;
  private final SortedSet<NodeId> initialMembers;

  /** The last time at which each name was known as that of a member. */
  private final Map<String, Long> seenNanos = new ConcurrentSkipListMap<>();

  /** The nodes that have not answered their last query yet. Owned by the scope. */
  private final Set<NodeId> asked = new TreeSet<>();

  /** The nodes that did not answer their last query as voters. Owned by the scope. */
  private final Set<NodeId> absent = new TreeSet<>();

  /** False until the log has been read, which may have removed an initial member. */
  private volatile boolean recovered;

  private AgreedMembers(
      ClusterContext context, PeerAuthorizer rights, SortedSet<NodeId> initialMembers) {
    this.rights = rights;
    this.group = context.coordination().node();
    this.self = context.environment().self();
    this.scope = context.scope();
    this.queries = new NodeQueryClient(context.environment());
    this.initialMembers = initialMembers;
  }

  /** Makes {@code rights} follow the cluster's members, if it has no other source. */
  static void supply(
      ClusterContext context, PeerAuthorizer rights, SortedSet<NodeId> initialMembers) {
    if (rights.usesNoRules()) {
      AgreedMembers members = new AgreedMembers(context, rights, initialMembers);
      rights.follow(members);
      context.scope().then(members.group.ready(), (done, failure) -> members.begin(failure));
    }
  }

  private void begin(Throwable failure) {
    if (failure == null) {
      recovered = true;
      round();
      scope.every(ROUND_NANOS, this::round);
    }
  }

  @Override
  public boolean contains(NodeId peer) {
    // A member counts from the moment at which its addition is in the log.
    return seenNanos.containsKey(PeerAuthorizer.nameOf(peer))
        || members(group.status()).contains(peer);
  }

  @Override
  public boolean isCurrent() {
    RaftStatus status = group.status();
    return status.leader().filter(status.configuration().members()::contains).isPresent();
  }

  private Set<NodeId> members(RaftStatus status) {
    Set<NodeId> members = new TreeSet<>(status.configuration().members());
    if (members.isEmpty() && recovered) {
      members.addAll(initialMembers);
      members.addAll(rights.configured());
    }
    // A node that is catching up passes through configurations from before its leader's addition.
    status.leader().ifPresent(members::add);
    return members;
  }

  private void round() {
    RaftStatus status = group.status();
    note(members(status));
    seenNanos.values().removeIf(nanos -> scope.nowNanos() - nanos > GRACE_NANOS);
    if (isCurrent()) {
      absent.clear();
    } else if (rights.usesNoRules()) {
      informants(status).forEach(this::ask);
    }
  }

  /**
   * The settings of a member still name nodes after their removal, and such a node may list itself
   * as a member. A member therefore turns to its settings only if it lacks a majority of its
   * voters.
   */
  private Set<NodeId> informants(RaftStatus status) {
    Set<NodeId> informants = new TreeSet<>(rights.configured());
    if (status.configuration().members().contains(self)) {
      informants.removeAll(initialMembers);
      Set<NodeId> voters = status.configuration().voters();
      if (2 * voters.stream().filter(absent::contains).count() < voters.size()) {
        informants.clear();
      }
    }
    informants.addAll(members(status));
    informants.remove(self);
    return informants;
  }

  private void ask(NodeId informant) {
    if (asked.add(informant)) {
      scope.then(
          queries.roster(ClientService.idOf(group.group()), informant),
          (roster, failure) -> answered(informant, roster, failure));
    }
  }

  private void answered(NodeId informant, GroupRoster roster, Throwable failure) {
    asked.remove(informant);
    if (failure == null && roster.voters().contains(informant)) {
      absent.remove(informant);
    } else {
      absent.add(informant);
    }
    if (failure == null) {
      note(roster.voters());
      note(roster.learners());
    } else {
      log.debug("members not learned peer={}", informant, failure);
    }
  }

  private void note(Collection<NodeId> members) {
    members.forEach(member -> seenNanos.put(PeerAuthorizer.nameOf(member), scope.nowNanos()));
  }
}
