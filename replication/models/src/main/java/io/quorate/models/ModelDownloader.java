package io.quorate.models;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.storage.StorageException;
import io.quorate.core.transport.Transport;
import io.quorate.models.core.RegistryReplicaState;
import io.quorate.replication.checkpoint.CheckpointId;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Downloads the files of model versions to this node. The sources are, in order: a member's own
 * checkpoint, the copy of an earlier process, and the holder that the driver assigns. Without a
 * driver, a member reads the checkpoints of others, and a client asks its neighbours. Owned by the
 * scope.
 */
final class ModelDownloader {
  private static final Logger log = LoggerFactory.getLogger(ModelRegistry.class);
  private static final int REMEMBERED_FAILURES = 4;
  private static final long SECOND_NANOS = 1_000_000_000L;

  /** One version that is on its way. */
  private static final class Download {
    final String files;
    final String digest;
    final CheckpointId checkpoint;
    final CompletableFuture<ModelVersionManifest> done = new CompletableFuture<>();
    final Deque<NodeId> failed = new ArrayDeque<>();
    Optional<ModelFileTransfer> transfer = Optional.empty();
    String problem = "it waits for its files";

    /** 0 during the pause after a failure. */
    long ticket;

    boolean isRunning;
    boolean isCancelled;

    Download(String files, String digest, CheckpointId checkpoint) {
      this.files = files;
      this.digest = digest;
      this.checkpoint = checkpoint;
    }

    boolean awaitsSource() {
      return ticket != 0 && !isRunning;
    }
  }

  private final RegistryContext context;
  private final LocalModelFileStore local;
  private final Optional<VersionCheckpointStore> checkpoints;
  private final Runnable onChange;
  private final SortedMap<String, Download> downloads = new TreeMap<>();
  private long tickets;

  ModelDownloader(
      RegistryContext context,
      LocalModelFileStore local,
      Optional<VersionCheckpointStore> checkpoints,
      Runnable onChange) {
    this.context = context;
    this.local = local;
    this.checkpoints = checkpoints;
    this.onChange = onChange;
  }

  /**
   * Completes with a verified copy. A client tries other sources until it is {@linkplain #cancel
   * cancelled}.
   */
  CompletableFuture<ModelFiles> fetch(ModelListing listing, String version) {
    Download download =
        new Download(
            listing.name() + "/" + version,
            listing.digests().getOrDefault(version, ""),
            listing.entry().versions().get(version));
    return checkpoints
        .map(own -> own.has(download.checkpoint))
        .orElse(CompletableFuture.completedFuture(false))
        .thenComposeAsync(
            isHere ->
                isHere || download.digest.isEmpty() ? extract(download) : recoverOrAsk(download),
            context.scope())
        .thenApply(manifest -> local.hold(listing.name(), version, manifest));
  }

  private CompletableFuture<ModelVersionManifest> extract(Download download) {
    return checkpoints
        .orElseThrow(() -> new RefusedException("the catalog has no digest of " + download.files))
        .extract(download.files, download.checkpoint)
        .thenCompose(manifest -> local.keep(download.files, manifest));
  }

  private CompletableFuture<ModelVersionManifest> recoverOrAsk(Download download) {
    return local
        .recover(download.files, download.digest)
        .thenCompose(found -> {
          if (found.isPresent()) {
            return CompletableFuture.completedFuture(found.get());
          }
          downloads.put(download.files, download);
          ask(download);
          return download.done;
        });
  }

  private void ask(Download download) {
    download.ticket = ++tickets;
    onChange.run();
  }

  List<RegistryReplicaState.Want> wants() {
    return downloads.values().stream()
        .filter(each -> each.ticket != 0)
        .map(each ->
            new RegistryReplicaState.Want(each.ticket, each.files, List.copyOf(each.failed)))
        .toList();
  }

  boolean isIdle() {
    return downloads.isEmpty();
  }

  /** The reason why the files are not here yet; empty unless they are on their way. */
  Optional<String> problem(String files) {
    return Optional.ofNullable(downloads.get(files)).map(each -> each.problem);
  }

  /** Begins the transfer that the driver has assigned, unless it has begun. */
  void begin(RegistryMessage.Source source) {
    NodeId node = source.holder().node();
    Transport transport = context.environment().transport();
    for (Download download : List.copyOf(downloads.values())) {
      if (download.awaitsSource() && download.ticket == source.ticket()) {
        if (!source.isMember() || checkpoints.isEmpty()) {
          transport.suggestPeer(node, source.holder().address());
        }
        // The transport would otherwise dial a replica for hours after it has gone.
        run(
            download,
            node,
            () -> {
              if (!source.isMember() && checkpoints.isEmpty() && !readsFrom(node)) {
                transport.removePeer(node);
              }
            });
      }
    }
  }

  private boolean readsFrom(NodeId node) {
    return downloads.values().stream()
        .flatMap(each -> each.transfer.stream())
        .anyMatch(transfer -> transfer.source().equals(node));
  }

  /** Begins the waiting transfers without the driver. */
  void beginAlone(Supplier<Optional<NodeId>> neighbour) {
    for (Download download : List.copyOf(downloads.values())) {
      if (download.awaitsSource()) {
        checkpoints
            .map(own -> context.environment().self())
            .or(neighbour)
            .ifPresent(node -> run(download, node, () -> {}));
      }
    }
  }

  private void run(Download download, NodeId source, Runnable afterwards) {
    download.isRunning = true;
    context
        .scope()
        .then(
            source.equals(context.environment().self())
                ? extract(download)
                : copy(download, source),
            (manifest, failure) -> {
              download.isRunning = false;
              download.transfer = Optional.empty();
              afterwards.run();
              if (failure == null
                  || failure instanceof StorageException
                  || checkpoints.isPresent()
                  || download.isCancelled) {
                downloads.remove(download.files);
                FutureCombinators.settle(download.done, manifest, failure);
              } else {
                retry(download, source, failure);
              }
              onChange.run();
            });
  }

  private CompletableFuture<ModelVersionManifest> copy(Download download, NodeId source) {
    download.transfer = Optional.of(new ModelFileTransfer(context, local, source, download.files));
    CompletableFuture<ModelVersionManifest> copied = download.transfer.get().run(download.digest);
    return checkpoints.isEmpty()
        ? copied
        : copied
            .thenCompose(manifest -> local.keep(download.files, manifest))
            .exceptionallyCompose(failure ->
                download.isCancelled ? CompletableFuture.failedFuture(failure) : extract(download));
  }

  private void retry(Download download, NodeId source, Throwable failure) {
    download.problem =
        "its files were not fetched from " + source + ": " + FailureInspector.reason(failure);
    log.debug("model not fetched, will retry files={} peer={}", download.files, source, failure);
    download.ticket = 0;
    context.scope().later(download.failed.size() * SECOND_NANOS, () -> ask(download));
    download.failed.add(source);
    if (download.failed.size() > REMEMBERED_FAILURES) {
      download.failed.remove();
    }
  }

  /** Fails the fetch of files that are no longer needed, if it waits for another node. */
  void cancel(String files) {
    Download download = downloads.get(files);
    if (download != null) {
      download.isCancelled = true;
      download.transfer.ifPresent(ModelFileTransfer::stop);
      if (!download.isRunning) {
        downloads.remove(files);
        download.done.completeExceptionally(
            new RefusedException("the version is no longer in use"));
      }
    }
  }
}
