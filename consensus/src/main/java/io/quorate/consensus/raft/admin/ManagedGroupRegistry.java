package io.quorate.consensus.raft.admin;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Supplier;

/** The groups of a node whose members follow the cluster's membership. Thread-safe. */
public final class ManagedGroupRegistry {
  private final Map<String, Owned> groups = new ConcurrentSkipListMap<>();

  /** Changes the list that a group follows. */
  public interface Owner {
    /** Calls {@code direct} instead if the list has not begun. */
    CompletableFuture<Void> change(
        SortedSet<NodeId> joining,
        SortedSet<NodeId> leaving,
        Duration timeout,
        Supplier<CompletableFuture<Void>> direct);
  }

  private record Owned(RaftNode<?, ?, ?> group, Owner owner) {}

  private ManagedGroupRegistry() {}

  public static ManagedGroupRegistry of(Environment environment) {
    return environment.shared(ManagedGroupRegistry.class, ManagedGroupRegistry::new);
  }

  /** Passes changes of the members of {@code group} to {@code owner}, until the result closes. */
  public Registration own(RaftNode<?, ?, ?> group, Owner owner) {
    Owned owned = new Owned(group, owner);
    groups.put(group.group(), owned);
    return () -> groups.remove(group.group(), owned);
  }

  public Optional<Owner> ownerOf(RaftNode<?, ?, ?> group) {
    return Optional.ofNullable(groups.get(group.group()))
        .filter(owned -> owned.group().equals(group))
        .map(Owned::owner);
  }
}
