package io.quorate.examples.node;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.Versioned;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.examples.node.ClusterEntry.Phase;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * The addresses and phases of the members, in the format of all releases. The {@link Steward}
 * passes requests to join or leave to the library's list of nodes. Thread-safe.
 */
final class Registry {
  private static final String PREFIX = "member/";
  /** Behind every key with the prefix. */
  private static final String END = "member0";

  private static final int PAGE = 1_000;

  private final ConsistentStore<String, byte[]> store;

  Registry(ConsistentStore<String, byte[]> store) {
    this.store = store;
  }

  RaftNode<?, ?, ?> node() {
    return store.node();
  }

  /** All entries, as fresh as {@code mode} says. */
  CompletableFuture<SortedMap<NodeId, ClusterEntry>> entries(Read mode) {
    return entriesFrom(PREFIX, mode, new TreeMap<>());
  }

  private CompletableFuture<SortedMap<NodeId, ClusterEntry>> entriesFrom(
      String from, Read mode, SortedMap<NodeId, ClusterEntry> entries) {
    return store
        .scan(from, END, PAGE, mode)
        .thenCompose(
            scan -> {
              String last = from;
              for (Scan.Item<String, byte[]> item : scan.items()) {
                last = item.key();
                entries.put(
                    NodeId.of(last.substring(PREFIX.length())), ClusterEntry.decode(item.value()));
              }
              return scan.items().size() < PAGE
                  ? CompletableFuture.completedFuture(entries)
                  : entriesFrom(last + '\0', mode, entries);
            });
  }

  /** Enters one of those that the cluster began with, unless it has been entered before. */
  CompletableFuture<Optional<Long>> enterFounder(NodeId node, Address address) {
    return store.putIfAbsent(
        PREFIX + node,
        new ClusterEntry(Phase.MEMBER, address).encoded());
  }

  /**
   * Enters a newcomer as a learner; one that was removed may come back.
   *
   * @return whether it is in; false if its name is taken by a member elsewhere
   */
  CompletableFuture<Boolean> enter(NodeId node, Address address) {
    ClusterEntry learner = new ClusterEntry(Phase.LEARNER, address);
    return store
        .get(PREFIX + node)
        .thenCompose(
            found -> {
              if (found.isEmpty()) {
                return store
                    .putIfAbsent(PREFIX + node, learner.encoded())
                    .thenApply(Optional::isPresent);
              }
              ClusterEntry entry = ClusterEntry.decode(found.get().value());
              return entry.phase() == Phase.REMOVED
                  ? replace(node, found.get(), learner)
                  : CompletableFuture.completedFuture(entry.address().equals(address));
            });
  }

  /**
   * Takes a member from {@code before} to {@code after}.
   *
   * @return whether it was in {@code before}
   */
  CompletableFuture<Boolean> advance(
      NodeId node, Phase before, Phase after) {
    return store
        .get(PREFIX + node)
        .thenCompose(
            found -> {
              Optional<ClusterEntry> entry =
                  found
                      .map(is -> ClusterEntry.decode(is.value()))
                      .filter(is -> is.phase() == before);
              return entry.isPresent()
                  ? replace(node, found.orElseThrow(), entry.get().in(after))
                  : CompletableFuture.completedFuture(false);
            });
  }

  /** Records that the learners among {@code nodes} have joined, and leaving others have left. */
  CompletableFuture<Void> confirm(SortedSet<NodeId> nodes) {
    return entries(Read.LINEARIZABLE)
        .thenCompose(
            entries ->
                CompletableFuture.allOf(
                    entries.keySet().stream()
                        .map(
                            id ->
                                nodes.contains(id)
                                    ? advance(id, Phase.LEARNER, Phase.MEMBER)
                                    : advance(id, Phase.LEAVING, Phase.REMOVED))
                        .toArray(CompletableFuture<?>[]::new)));
  }

  private CompletableFuture<Boolean> replace(
      NodeId node, Versioned<byte[]> found, ClusterEntry by) {
    return store
        .compareAndSet(PREFIX + node, found.version(), by.encoded())
        .thenApply(Optional::isPresent);
  }
}
