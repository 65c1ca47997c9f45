package io.quorate.consensus.sharded;

import io.quorate.consensus.raft.node.ClientService;
import io.quorate.consensus.raft.node.MemberRequest;
import io.quorate.consensus.raft.node.NodeHost;
import io.quorate.consensus.raft.node.Roster;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;

/** Asks nodes for the members of the groups of a sharded store, as they know them. */
final class ShardMembers {
  private static final Duration TIMEOUT = Duration.ofSeconds(2);

  private final Environment environment;
  private final String name;

  ShardMembers(Environment environment, String name) {
    this.environment = environment;
    this.name = name;
  }

  /** The voters of {@code shard} as known by each of {@code nodes} that answers and has a log. */
  CompletableFuture<List<SortedSet<NodeId>>> knownBy(int shard, Collection<NodeId> nodes) {
    List<CompletableFuture<SortedSet<NodeId>>> answers = new ArrayList<>();
    for (NodeId node : nodes) {
      answers.add(ask(shard, node));
    }
    return CompletableFuture.allOf(answers.toArray(CompletableFuture[]::new))
        .thenApply(
            done ->
                answers.stream()
                    .map(CompletableFuture::join)
                    .filter(voters -> !voters.isEmpty())
                    .toList());
  }

  /**
   * The voters of {@code shard} as known by its leader, if that is one of {@code nodes} and no
   * change is in progress. Only this proves that other nodes are not needed: a member names the new
   * voters as soon as it receives a change, which the former voters have yet to commit.
   */
  CompletableFuture<Optional<SortedSet<NodeId>>> committed(int shard, Collection<NodeId> nodes) {
    byte[] request = MemberRequest.query(idOf(shard));
    CompletableFuture<Optional<SortedSet<NodeId>>> first =
        CompletableFuture.completedFuture(Optional.empty());
    for (NodeId node : nodes) {
      first =
          first.thenCombine(
              request(node, request)
                  .thenApply(MemberRequest::readCommitted)
                  .exceptionally(notLeader -> Optional.empty()),
              (before, answer) -> before.or(() -> answer));
    }
    return first;
  }

  /**
   * Leads the clients of {@code shard} on this node to its present members, if the shard has not
   * begun to move to any of its owners.
   *
   * @return whether an owner knows the members, so that no search was necessary
   */
  CompletableFuture<Boolean> locate(int shard, ShardLayout layout) {
    return knownBy(shard, layout.owners(shard))
        .thenApply(
            known -> {
              if (known.isEmpty()) {
                layout.nodes().forEach(node -> introduce(shard, node));
              }
              return !known.isEmpty();
            });
  }

  private void introduce(int shard, NodeId node) {
    roster(shard, node)
        .thenAccept(
            roster -> {
              if (roster.leader().isPresent()) {
                ClientService.of(environment).heard(idOf(shard), node);
              }
            })
        .exceptionally(withoutShard -> null);
  }

  /** Returns whether {@code node} follows this node in {@code shard}, and could lead instead. */
  CompletableFuture<Boolean> canSucceed(int shard, NodeId node) {
    return request(node, ClientService.header(ClientService.SUCCESSOR, idOf(shard)).toByteArray())
        .thenApply(Roster::read)
        .thenApply(roster -> roster.leader().equals(Optional.of(environment.self())))
        .exceptionally(unreachable -> false);
  }

  /** Those of {@code nodes} that have opened their replicas of {@code shard}. */
  CompletableFuture<SortedSet<NodeId>> openedBy(int shard, Collection<NodeId> nodes) {
    SortedSet<NodeId> opened = new ConcurrentSkipListSet<>();
    return CompletableFuture.allOf(
            nodes.stream()
                .map(node -> request(shard, node).thenRun(() -> opened.add(node)))
                .toArray(CompletableFuture[]::new))
        .handle((done, notOpened) -> opened);
  }

  /**
   * Returns the reason why the members of some shard are not those of {@code layout} yet; empty if
   * all are.
   */
  CompletableFuture<String> obstacle(ShardLayout before, ShardLayout layout) {
    SortedSet<NodeId> silent = new ConcurrentSkipListSet<>();
    SortedSet<NodeId> receiving = new ConcurrentSkipListSet<>();
    CompletableFuture<Boolean> all = CompletableFuture.completedFuture(true);
    for (int i = 0; i < layout.shards(); i++) {
      SortedSet<NodeId> owners = new TreeSet<>(layout.owners(i));
      int needed = owners.size() / 2 + 1;
      CompletableFuture<Integer> agreeing = CompletableFuture.completedFuture(0);
      for (NodeId owner : owners) {
        agreeing = agreeing.thenCombine(agrees(i, owner, owners, silent), Integer::sum);
      }
      int shard = i;
      CompletableFuture<Integer> searched =
          agreeing.thenCompose(
              count ->
                  count != 0
                      ? CompletableFuture.completedFuture(count)
                      // No new owner knows the voters, so only the former layout names them.
                      : findSilent(shard, new TreeSet<>(before.owners(shard)), silent)
                          .thenApply(done -> count));
      all =
          all.thenCombine(
              searched,
              (others, count) -> {
                if (count < needed) {
                  owners.stream()
                      .filter(owner -> !before.owners(shard).contains(owner))
                      .forEach(receiving::add);
                }
                return others && count >= needed;
              });
    }
    all =
        all.thenCompose(
            agreed -> agreed ? areCommitted(layout) : CompletableFuture.completedFuture(false));
    return all.thenApply(
        done ->
            done ? "" : "shards are still moving, and continue to do so" + hint(silent, receiving));
  }

  private static String hint(SortedSet<NodeId> silent, SortedSet<NodeId> receiving) {
    if (!silent.isEmpty()) {
      return "; no answer from " + silent + ": start or remove these nodes";
    }
    return receiving.isEmpty()
        ? ""
        : "; " + receiving + " have not caught up: if that persists, check their disk space";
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

  /** Returns 1 if {@code node} knows these members, 0 if it does not answer, or a low number. */
  private CompletableFuture<Integer> agrees(
      int shard, NodeId node, SortedSet<NodeId> members, SortedSet<NodeId> silent) {
    return request(shard, node)
        .thenCompose(
            voters ->
                voters.isEmpty() || voters.equals(members)
                    ? CompletableFuture.completedFuture(voters.isEmpty() ? 0 : 1)
                    : findSilent(shard, voters, silent).thenApply(done -> -members.size()))
        .exceptionally(
            failure -> {
              silent.add(node);
              return 0;
            });
  }

  /** Adds those of {@code voters} that do not answer to {@code silent}. */
  private CompletableFuture<Void> findSilent(
      int shard, SortedSet<NodeId> voters, SortedSet<NodeId> silent) {
    return openedBy(shard, voters)
        .thenAccept(
            opened -> voters.stream().filter(node -> !opened.contains(node)).forEach(silent::add));
  }

  private CompletableFuture<SortedSet<NodeId>> ask(int shard, NodeId node) {
    return request(shard, node).exceptionally(unreachable -> Collections.emptySortedSet());
  }

  /** Asks {@code node} for the voters; fails if it has not opened the shard. */
  private CompletableFuture<SortedSet<NodeId>> request(int shard, NodeId node) {
    return roster(shard, node).thenApply(Roster::voters);
  }

  private CompletableFuture<Roster> roster(int shard, NodeId node) {
    return request(node, ClientService.header(ClientService.HOSTS, idOf(shard)).toByteArray())
        .thenApply(Roster::read);
  }

  private long idOf(int shard) {
    return NodeHost.idOf(ShardHost.group(name, shard));
  }

  private CompletableFuture<byte[]> request(NodeId node, byte[] payload) {
    return ClientService.of(environment).endpoint().request(node, payload, TIMEOUT);
  }
}
