package io.quorate.replication.maintenance;

import io.quorate.core.Lifecycle;
import io.quorate.core.admin.keys.KeyActionHandler;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Spec;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.codec.Codec;
import io.quorate.core.maintenance.StoreDefinition;
import io.quorate.core.maintenance.StoreProvider;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.cluster.SharedOptions;
import io.quorate.replication.cluster.StoreHost;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.local.LocalOptions;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Opens quorum, eventual and checkpoint stores from their entries. A store that only an earlier
 * release has opened has no {@link SharedOptions}, and gets defaults that delete nothing.
 */
public final class ReplicatedStoreProvider implements StoreProvider {
  private static final Codec<byte[]> BYTES = KeyActionHandler.UNKNOWN_CODEC;
  private static final int MAX_EMPTY_SEGMENT_BYTES = 2 << 20;

  /** Small, because all caches of a process share one limit. */
  private static final int CACHE_BYTES = 4 << 20;

  /** Called by the service loader. */
  public ReplicatedStoreProvider() {}

  @Override
  public List<String> kinds() {
    return List.of("quorum", "eventual", "merging", "checkpoints");
  }

  @Override
  public CompletableFuture<Optional<Supplier<Lifecycle>>> prepare(
      ComponentId id, Spec spec, ClusterNode cluster) {
    String kind = id.kind();
    String name = nameOf(id, spec);
    // A store without the record was opened without the cluster.
    boolean hasRecord =
        name.isEmpty() || spec.values().contains(StoreHost.valueName(kind, name, "nodes"));
    if (kind.equals("merging") || !hasRecord || spec.directories().isEmpty()) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    return SharedOptions.read(cluster, optionsName(id, spec), spec)
        .thenCompose(shared -> {
          Entry entry = new Entry(cluster, name, spec, shared);
          return switch (kind) {
            case "quorum" -> prepareQuorum(entry);
            case "eventual" ->
                CompletableFuture.completedFuture(Optional.of(() -> openEventual(entry)));
            default -> CompletableFuture.completedFuture(Optional.of(() -> openCheckpoints(entry)));
          };
        });
  }

  /** A store without a name has values without a suffix. */
  private static String nameOf(ComponentId id, Spec spec) {
    return spec.values().contains(StoreHost.valueName(id.kind(), "", "nodes")) ? "" : id.name();
  }

  private static String optionsName(ComponentId id, Spec spec) {
    return StoreHost.valueName(id.kind(), nameOf(id, spec), "options");
  }

  @Override
  public CompletableFuture<Optional<StoreDefinition>> define(
      ComponentId id, Spec spec, ClusterNode cluster) {
    return SharedOptions.define(cluster, optionsName(id, spec), spec);
  }

  private record Entry(ClusterNode cluster, String name, Spec spec, SharedOptions shared) {
    /** The store's directory on this node, since nodes may use different ones. Blocks. */
    String directory() {
      Storage storage = cluster.environment().storage();
      if (candidates().distinct().count() > 1) {
        List<String> found = candidates().distinct().filter(storage::exists).toList();
        if (found.size() > 1) {
          // An obsolete directory would count as this node's replica, in quorums and in handoffs.
          throw new IllegalStateException(
              "this node has the directories " + found + "; delete those that it no longer uses");
        }
      }
      return candidates().filter(storage::exists).findFirst().orElse(shared.directory());
    }

    private Stream<String> candidates() {
      return Stream.concat(Stream.of(shared.directory()), spec.directories().stream())
          .filter(path -> !path.endsWith("-hints") || path.equals(shared.directory()));
    }

    Duration duration(String option, Duration otherwise) {
      return Duration.ofNanos(shared.get(option, otherwise.toNanos()));
    }
  }

  /**
   * Without a placement in the cluster, the application has its own register, unless a restore has
   * just created the store.
   */
  private static CompletableFuture<Optional<Supplier<Lifecycle>>> prepareQuorum(Entry entry) {
    return entry
        .cluster
        .agreed(StoreHost.valueName("quorum", entry.name, "placement"))
        .read()
        .thenApply(placement ->
            Optional.of(entry)
                .filter(any ->
                    placement.isPresent() || entry.shared.get(SharedOptions.RESTORED, 0) == 1)
                .filter(any -> entry.shared.get("ownRegister", 0) == 0)
                .map(any -> () -> openQuorum(entry)));
  }

  private static LocalOptions filesIn(String directory) {
    return LocalOptions.in(directory).withCacheBytes(CACHE_BYTES);
  }

  private static Lifecycle openQuorum(Entry entry) {
    String directory = entry.directory();

    QuorumOptions defaults =
        QuorumOptions.in(directory).withLocal(filesIn(directory).withOnDisk(true));
    QuorumOptions options =
        defaults
            .withQuorums(
                (int) entry.shared.get("readReplicas", 0),
                (int) entry.shared.get("writeReplicas", 0))
            .withMaxDrift(entry.duration("maxDriftNanos", defaults.maxDrift()))
            .withRepairInterval(entry.duration("repairIntervalNanos", defaults.repairInterval()))
            .withMoves(
                defaults
                    .moves()
                    .withBytesPerSecond(
                        entry.shared.get("moveBytesPerSecond", defaults.moves().bytesPerSecond())));
    return QuorumStore.open(entry.cluster, entry.name, BYTES, BYTES, options);
  }

  private static Lifecycle openEventual(Entry entry) {
    EventualOptions defaults = EventualOptions.in(entry.directory());
    EventualOptions options =
        defaults
            .withLocal(filesIn(defaults.local().directory()))
            .withMaxDrift(entry.duration("maxDriftNanos", defaults.maxDrift()))
            .withRepairInterval(entry.duration("repairIntervalNanos", defaults.repairInterval()));
    return EventualStore.open(entry.cluster, entry.name, BYTES, BYTES, options);
  }

  /** The store follows the shared retention and copies by itself. */
  private static Lifecycle openCheckpoints(Entry entry) {
    return CheckpointStore.open(
        entry.cluster,
        entry.name,
        CheckpointOptions.in(entry.directory()).withKeepLast(Integer.MAX_VALUE));
  }

  @Override
  public boolean isEmpty(ComponentId id, Spec spec, Storage storage) {
    return !spec.directories().isEmpty()
        && spec.directories().stream()
            .filter(storage::exists)
            .allMatch(path ->
                id.kind().equals("checkpoints")
                    ? storage.list(path).isEmpty()
                    : hasNoCells(storage, path));
  }

  /** The log of a store that was never written consists of zeros. */
  private static boolean hasNoCells(Storage storage, String directory) {
    return storage.list(directory).stream()
        .filter(name -> name.startsWith("segment-"))
        .allMatch(name -> isZero(storage, directory + "/" + name));
  }

  private static boolean isZero(Storage storage, String path) {
    try (StorageFile file = storage.openToRead(path)) {
      if (file.size() > MAX_EMPTY_SEGMENT_BYTES) {
        return false;
      }
      byte[] bytes = new byte[(int) file.size()];
      file.read(0, ByteBuffer.wrap(bytes));
      return Arrays.equals(bytes, new byte[bytes.length]);
    }
  }
}
