package io.quorate.replication.cluster;

import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * The open checkpoint stores of one node, with the operations that only training jobs need.
 * Thread-safe.
 */
public final class JobStoreRegistry {
  /** The copies of one checkpoint store. */
  public interface Placement {
    /** Returns whether the store was opened on a cluster, instead of with fixed peers. */
    boolean followsCluster();

    /**
     * Keeps copies only on the nodes whose application has the store open, except those that all
     * jobs of the store have {@code excused}. A quorum of a smaller set may miss a checkpoint, so
     * the job must record its newest one. Has no effect on a store with fixed peers.
     */
    CompletableFuture<Void> narrow(String job, List<NodeId> participants, List<NodeId> excused);

    /** The nodes whose copies completed this node's last save for {@code job}. */
    CompletableFuture<List<NodeId>> lastHolders(String job);

    /** The peers among {@code nodes} whose store does not answer. */
    CompletableFuture<List<NodeId>> unreachable(List<NodeId> nodes);
  }

  /** An open store, with the name that operators see. */
  public record Entry(
      String name,
      Lifecycle store,
      Placement placement,
      Optional<TableRowRegistry.Archive> archive) {}

  private final List<Entry> entries = new CopyOnWriteArrayList<>();

  private JobStoreRegistry() {}

  public static JobStoreRegistry of(Environment environment) {
    return environment.shared(JobStoreRegistry.class, JobStoreRegistry::new);
  }

  public Registration add(Entry entry) {
    entries.add(entry);
    return () -> entries.remove(entry);
  }

  public Optional<Entry> named(String name) {
    return entries.stream().filter(entry -> entry.name.equals(name)).findFirst();
  }

  /** The archives of all open stores. */
  public List<TableRowRegistry.Archive> archives() {
    return entries.stream().flatMap(entry -> entry.archive.stream()).toList();
  }

  public Optional<Entry> entryOf(Lifecycle store) {
    return entries.stream().filter(entry -> entry.store.equals(store)).findFirst();
  }
}
