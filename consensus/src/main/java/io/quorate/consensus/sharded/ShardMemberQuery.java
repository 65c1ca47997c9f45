package io.quorate.consensus.sharded;

import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.client.GroupRoster;
import io.quorate.consensus.raft.client.NodeQueryClient;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FutureCombinators;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ConcurrentSkipListSet;

/** Queries nodes for their view of the membership of a sharded store's groups. */
final class ShardMemberQuery {
  private final NodeQueryClient queries;

  private final Environment environment;
  private final String name;

  /** The time of the last answer of each node. */
  private final Map<NodeId, Long> answeredNanos = new ConcurrentSkipListMap<>();

  ShardMemberQuery(Environment environment, String name) {
    this.environment = environment;
    this.name = name;
    this.queries = new NodeQueryClient(environment);
  }

  /** The voters of {@code shard} as known by each of {@code nodes} that answers and has a log. */
  CompletableFuture<List<SortedSet<NodeId>>> knownBy(int shard, Collection<NodeId> nodes) {
    List<CompletableFuture<SortedSet<NodeId>>> answers = new ArrayList<>();
    for (NodeId node : nodes) {
      answers.add(ask(shard, node));
    }
    return FutureCombinators.values(answers)
        .thenApply(all -> all.stream().filter(voters -> !voters.isEmpty()).toList());
  }

  /**
   * The voters of {@code shard} as known by its leader, if that is one of {@code nodes} and no
   * change is in progress. Only this proves that other nodes are not needed: a member names the new
   * voters as soon as it receives a change, which the former voters have yet to commit.
   */
  CompletableFuture<Optional<SortedSet<NodeId>>> committed(int shard, Collection<NodeId> nodes) {

    CompletableFuture<Optional<SortedSet<NodeId>>> first =
        CompletableFuture.completedFuture(Optional.empty());
    for (NodeId node : nodes) {
      first =
          first.thenCombine(
              queries
                  .committedVoters(idOf(shard), node)
                  .exceptionally(notLeader -> Optional.empty()),
              (before, answer) -> before.or(() -> answer));
    }
    return first;
  }

  /**
   * Directs the clients of {@code shard} on this node to its present members, if the shard has not
   * begun to move to any of its owners.
   *
   * @return whether an owner knows the members, so that no search was necessary
   */
  CompletableFuture<Boolean> locate(int shard, ShardLayout layout) {
    return knownBy(shard, layout.owners(shard))
        .thenApply(known -> {
          if (known.isEmpty()) {
            layout.nodes().forEach(node -> introduce(shard, node));
          }
          return !known.isEmpty();
        });
  }

  /** Reports the new {@code owners} of {@code shard} to its clients on this node. */
  void moved(int shard, List<NodeId> owners) {
    ClientService.of(environment).moved(idOf(shard), owners);
  }

  private void introduce(int shard, NodeId node) {
    roster(shard, node)
        .thenAccept(roster -> {
          if (roster.leader().isPresent()) {
            ClientService.of(environment).heard(idOf(shard), node);
          }
        })
        .exceptionally(withoutShard -> null);
  }

  /** Returns whether {@code node} follows this node in {@code shard}, and could lead instead. */
  CompletableFuture<Boolean> canSucceed(int shard, NodeId node) {
    return queries.canSucceed(idOf(shard), node);
  }

  /** As {@link NodeQueryClient#zones}. */
  CompletableFuture<SortedMap<NodeId, String>> zones(Collection<NodeId> nodes) {
    return queries.zones(nodes);
  }

  /** Those of {@code nodes} that have opened their replicas of {@code shard}. */
  CompletableFuture<SortedSet<NodeId>> openedBy(int shard, Collection<NodeId> nodes) {
    SortedSet<NodeId> opened = new ConcurrentSkipListSet<>();
    return FutureCombinators.each(
            nodes, node -> request(shard, node).thenRun(() -> opened.add(node)))
        .handle((done, notOpened) -> opened);
  }

  /**
   * Succeeds if all shards have the members of {@code layout}; otherwise is refused with the
   * reason.
   */
  CompletableFuture<Void> confirm(ShardLayout before, ShardLayout layout) {
    long startNanos = environment.clock().monotonicNanos();
    SortedSet<NodeId> unresponsive = new ConcurrentSkipListSet<>();
    SortedSet<NodeId> receiving = new ConcurrentSkipListSet<>();
    CompletableFuture<Boolean> all = CompletableFuture.completedFuture(true);
    for (int shard = 0; shard < layout.shards(); shard++) {
      List<NodeId> former = before.owners(shard);
      List<NodeId> owners = layout.owners(shard);
      all =
          all.thenCombine(
              hasMoved(shard, former, new TreeSet<>(owners), unresponsive),
              (others, moved) -> {
                if (!moved) {
                  owners.stream().filter(owner -> !former.contains(owner)).forEach(receiving::add);
                }
                return others && moved;
              });
    }
    return all.thenCompose(
            moved -> moved ? areCommitted(layout) : CompletableFuture.completedFuture(false))
        .thenAccept(committed -> {
          if (!committed) {
            // A node that has not opened one shard yet is not unreachable if it answers for
            // another.
            unresponsive.removeIf(node -> hasAnsweredSince(node, startNanos));
            throw new RefusedException(
                "shards are still moving, and continue to do so" + hint(unresponsive, receiving));
          }
        });
  }

  /** The answer of an owner about the voters of its shard. */
  private enum Report {
    /** The voters are the owners. */
    MOVED,
    /** The shard has other voters. */
    MOVING,
    /** The owner is unreachable, or has no log yet. */
    UNKNOWN
  }

  /** Returns whether most owners name the owners as voters, and none names others. */
  private CompletableFuture<Boolean> hasMoved(
      int shard, List<NodeId> former, SortedSet<NodeId> owners, SortedSet<NodeId> unresponsive) {
    List<CompletableFuture<Report>> reports =
        owners.stream().map(owner -> report(shard, owner, owners, unresponsive)).toList();
    return FutureCombinators.values(reports)
        .thenCompose(all -> {
          if (all.stream().allMatch(Report.UNKNOWN::equals)) {
            // No new owner knows the voters, so only the former layout names them.
            return findUnreachable(shard, new TreeSet<>(former), unresponsive)
                .thenApply(done -> false);
          }
          return CompletableFuture.completedFuture(
              !all.contains(Report.MOVING)
                  && Collections.frequency(all, Report.MOVED) > owners.size() / 2);
        });
  }

  private static String hint(SortedSet<NodeId> unresponsive, SortedSet<NodeId> receiving) {
    if (!unresponsive.isEmpty()) {
      return "; no answer from " + unresponsive + ": start or remove these nodes";
    }
    return receiving.isEmpty()
        ? ""
        : "; "
            + receiving
            + " have not caught up: if that persists, check their disk space, and that their shards"
            + " have a majority";
  }

  private CompletableFuture<Boolean> areCommitted(ShardLayout layout) {
    CompletableFuture<Boolean> all = CompletableFuture.completedFuture(true);
    for (int shard = 0; shard < layout.shards(); shard++) {
      SortedSet<NodeId> owners = new TreeSet<>(layout.owners(shard));
      all =
          all.thenCombine(
              committed(shard, owners),
              (before, voters) -> before && voters.equals(Optional.of(owners)));
    }
    return all;
  }

  private CompletableFuture<Report> report(
      int shard, NodeId node, SortedSet<NodeId> owners, SortedSet<NodeId> unresponsive) {
    return request(shard, node)
        .thenCompose(voters ->
            voters.isEmpty() || voters.equals(owners)
                ? CompletableFuture.completedFuture(
                    voters.isEmpty() ? Report.UNKNOWN : Report.MOVED)
                : findUnreachable(shard, voters, unresponsive).thenApply(done -> Report.MOVING))
        .exceptionally(failure -> {
          unresponsive.add(node);
          return Report.UNKNOWN;
        });
  }

  /** Adds those of {@code voters} that do not answer to {@code unresponsive}. */
  private CompletableFuture<Void> findUnreachable(
      int shard, SortedSet<NodeId> voters, SortedSet<NodeId> unresponsive) {
    return FutureCombinators.each(
        voters,
        node ->
            request(shard, node)
                .handle((answer, failure) -> failure != null && unresponsive.add(node)));
  }

  private CompletableFuture<SortedSet<NodeId>> ask(int shard, NodeId node) {
    return request(shard, node).exceptionally(unreachable -> Collections.emptySortedSet());
  }

  /** Asks {@code node} for the voters; fails if it has not opened the shard. */
  private CompletableFuture<SortedSet<NodeId>> request(int shard, NodeId node) {
    return roster(shard, node).thenApply(GroupRoster::voters);
  }

  private CompletableFuture<GroupRoster> roster(int shard, NodeId node) {
    return queries
        .roster(idOf(shard), node)
        .thenApply(roster -> {
          answeredNanos.put(node, environment.clock().monotonicNanos());
          return roster;
        });
  }

  private long idOf(int shard) {
    return ClientService.idOf(ShardHost.group(name, shard));
  }

  private boolean hasAnsweredSince(NodeId node, long nanos) {
    Long answered = answeredNanos.get(node);
    return answered != null && answered - nanos >= 0;
  }
}
