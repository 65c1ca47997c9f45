package io.quorate.replication.checkpoint;

import static io.quorate.replication.calls.KeyValueConverter.required;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.argument.Text;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.maintenance.CatalogAccess;
import io.quorate.core.storage.StorageException;
import io.quorate.replication.calls.StoreCallRunner;
import io.quorate.replication.cluster.BackgroundFailureLogger;
import io.quorate.replication.cluster.JobStoreRegistry;
import io.quorate.replication.cluster.StoreHost;
import java.io.OutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Files on this node, copies on others. State belongs to the event loop. Directory-wide work (list,
 * verify, collect) runs on one executor, what calls users' streams on others; a checkpoint that is
 * being saved or read is {@code busy}, so collection passes it over.
 */
final class ReplicatedCheckpointStore implements CheckpointStore {
  private static final Logger log = LoggerFactory.getLogger(ReplicatedCheckpointStore.class);
  private static final int MAX_OPERATIONS = 10_000;

  /** The time for which a call that needs peers waits for the list of the cluster. */
  static final Duration FORMING = Duration.ofMinutes(1);

  private final Environment environment;
  private final CheckpointOptions options;
  private final CheckpointFiles files;
  private final EventLoop loop;
  private final Executor directory;
  private final Scope scope;
  private final CompletableFuture<Void> ended = new CompletableFuture<>();
  private final StoreCallRunner calls;
  private final StreamThreadAllocator saveLanes;
  private final StreamThreadAllocator readLanes;
  private final Busy busy;
  /** Those whose shards are being written, also after the store has closed. */
  private final Set<CheckpointId> writing = new TreeSet<>();
  private final Copies copies;
  private final CheckpointOperations operations;
  private final Optional<ArchiveScheduler> archiver;
  private final CheckpointPinner pinner;
  private final CheckpointSaveMetrics figures;
  /** True if files may be read alone. */
  private final boolean readOnly;

  private final boolean followsList;

  private final Registration environmentEnd;
  private final StoreHost host;
  private long highestSequence;
  private final List<CompletableFuture<?>> saves = new ArrayList<>();
  private boolean released;

  /** Runs at the first collection. */
  private volatile Runnable shareRetention = () -> {};

  private final AtomicBoolean namesReleased = new AtomicBoolean();

  private ReplicatedCheckpointStore(
      Environment environment,
      CheckpointOptions options,
      Optional<CheckpointArchive> archive,
      CheckpointFiles files,
      boolean readOnly,
      Optional<ClusterNode> cluster,
      StoreHost host) {
    this.host = host;
    this.followsList = cluster.isPresent();
    this.environment = environment;
    this.options = options;
    this.files = files;
    this.busy = files.busy();
    this.readOnly = readOnly;
    this.figures = new CheckpointSaveMetrics(environment.metrics(), options.directory());
    this.loop = environment.eventLoop("checkpoints");
    String name = Text.nameOfPath(options.directory());
    this.directory = environment.blockingExecutor(name + (readOnly ? "-look" : "-files"));
    this.scope = new Scope(loop, environment.clock(), "the checkpoint store");
    this.calls = new StoreCallRunner(environment, loop, "the checkpoint store", MAX_OPERATIONS);
    this.saveLanes = new StreamThreadAllocator(environment, name + "-save-");
    this.readLanes = new StreamThreadAllocator(environment, name + (readOnly ? "-view-" : "-read-"));
    CheckpointHolderRoles roles =
        new CheckpointHolderRoles(environment, host.id(), cluster, files);
    this.copies =
        new Copies(environment, files, options, loop, directory, followsList, roles, this::heardOf);
    this.operations =
        new CheckpointOperations(environment, loop, host, this, copies, files);
    this.archiver = archive.map(its -> new ArchiveScheduler(environment, options, scope, its, files));
    archiver.ifPresent(its -> its.exclude(copies::isDeleted));
    this.pinner = new CheckpointPinner(this, scope, files, copies, archiver);
    this.environmentEnd = ClosingStage.COMPONENTS.add(environment, this::stop);
  }

  static CheckpointStore open(
      Environment environment, CheckpointOptions options, Optional<CheckpointArchive> archive) {
    ReplicatedCheckpointStore store =
        open(environment, withoutSelf(environment, options), archive, Optional.empty());
    store.host.register(store.operations.withFixedPeers());
    store.offerToJobs(new JobPlacement(store.copies, Optional.empty()));
    return store;
  }

  static CheckpointStore open(
      ClusterNode cluster, CheckpointOptions options, Optional<CheckpointArchive> archive) {
    ReplicatedCheckpointStore store =
        open(cluster.environment(), options, archive, Optional.of(cluster));
    StoreHost host = store.host;
    host.adopt(cluster, store, store.operations.part(options));
    host.ownLast(cluster.watchNodes(store.operations::follow));
    store.copies.deletions().ifPresent(DeletionRecord::follow);
    SharedRetention shared = new SharedRetention(cluster, host, options, store.copies);
    if (host.isForMaintenance()) {
      host.ownLast(shared.follow());
    } else {
      store.shareRetention = shared.publish();
      if (archive.isPresent()) {
        host.own(ClosingStage.NOTICE.add(cluster.environment(), store::announceClosing));
      }
      host.own(ClosingStage.HANDOFFS.add(cluster.environment(), store::handOff));
      CatalogAccess catalog = CatalogAccess.of(cluster);
      store.offerToJobs(
          new JobPlacement(store.copies, Optional.of(() -> catalog.holders(host.id()))));
    }
    return store;
  }

  private static ReplicatedCheckpointStore open(
      Environment environment,
      CheckpointOptions options,
      Optional<CheckpointArchive> archive,
      Optional<ClusterNode> cluster) {
    StoreHost host = hostOf(environment, options);
    return host.claim().during(
        () -> {
          cluster.ifPresent(its -> host.requireDirectory());
          CheckpointDirectoryState shared =
              CheckpointDirectoryState.of(environment, options.directory());
          shared.releaseClosing();
          CheckpointFiles files =
              new CheckpointFiles(
                  environment.storage(), options.directory(), new Busy(shared.backups()));
          if (!host.isForMaintenance()) {
            files.adopt();
          }
          files.sweep(Set.of());
          return new ReplicatedCheckpointStore(
              environment, options, archive, files, false, cluster, host);
        });
  }

  private static StoreHost hostOf(Environment environment, CheckpointOptions options) {
    return new StoreHost(environment, "checkpoints", options.name(), options.directory());
  }

  private CompletableFuture<Void> announceClosing() {
    scope.finish(archiver.orElseThrow()::beginClosing);
    return CompletableFuture.allOf();
  }

  /** Secures the last checkpoints of a closing node on another node, and in the archive. */
  private CompletableFuture<Void> handOff() {
    return scope.call(
        () ->
            CompletableFuture.allOf(
                copies.handOffLast(),
                archiver.map(ArchiveScheduler::drain).orElseGet(CompletableFuture::allOf)));
  }

  private void offerToJobs(JobPlacement placement) {
    JobStoreRegistry.Entry entry =
        new JobStoreRegistry.Entry(
            host.id().name(), this, placement, archiver.map(ArchiveScheduler::rows));
    host.ownLast(JobStoreRegistry.of(environment).add(entry));
  }

  /** All nodes are given the same list; a copy of a node's own would count twice. */
  private static CheckpointOptions withoutSelf(
      Environment environment, CheckpointOptions options) {
    List<NodeId> others =
        options.peers().stream().filter(peer -> !peer.equals(environment.self())).toList();
    return others.size() == options.peers().size()
        ? options
        : options.withPeers(others, options.copies());
  }

  static CheckpointStore openReadOnly(Environment environment, CheckpointOptions options) {
    ReplicatedCheckpointStore store =
        new ReplicatedCheckpointStore(
            environment,
            options.withPeers(List.of(), 1),
            Optional.empty(),
            new CheckpointFiles(environment.storage(), options.directory()),
            true,
            Optional.empty(),
            hostOf(environment, options));
    store.host.gate().open();
    return store;
  }

  /** Starts an operation that needs to know the peers. */
  private <T> CompletableFuture<T> beginFormed(StoreCallRunner.Work<T> work) {
    return host.gate().pass(FORMING, left -> calls.begin(StoreCallRunner.NO_LIMIT, work));
  }

  /** Runs {@code work} on the loop, once the peers are known. */
  <T> CompletableFuture<T> whenFormed(Supplier<CompletableFuture<T>> work) {
    return beginFormed(
        result -> work.get().whenComplete((value, failure) -> finish(result, value, failure)));
  }

  /** Runs {@code change} on the disk, unless the store is read-only. Call this on the loop. */
  <T> CompletableFuture<T> changeFiles(Callable<T> change) {
    requireWritable();
    return scope.blocking(directory, change);
  }

  /** Runs work that calls a user's stream. Call this on the loop. */
  <T> CompletableFuture<T> onLane(Callable<T> work) {
    int lane = readLanes.take();
    return scope
        .<T>blocking(readLanes.executor(lane), work)
        .whenComplete((value, failure) -> readLanes.free(lane));
  }

  /** Any thread: runs work that only reads held checkpoints, and so may outlast this store. */
  <T> CompletableFuture<T> evenIfClosed(Callable<T> work) {
    CompletableFuture<T> result = new CompletableFuture<>();
    scope.then(
        scope.<T>blocking(environment.callbackExecutor(), work),
        (value, failure) -> finish(result, value, failure));
    return result;
  }

  /** Completes once the running saves have ended, in whichever way. Call this on the loop. */
  CompletableFuture<?> whenSaved() {
    return FutureCombinators.all(saves).handle((done, failure) -> null);
  }

  @Override
  public CompletableFuture<Void> ready() {
    return followsList
        ? ReplyFuture.of(environment, operations.hasData())
        : list().thenRun(() -> {});
  }

  private void requireWritable() {
    if (readOnly) {
      throw new RefusedException(
          "the checkpoints in " + options.directory() + " were opened read-only");
    }
  }

  @Override
  public CompletableFuture<CheckpointInfo> save(
      long step,
      Map<String, String> metadata,
      Map<String, ShardSource> shards,
      SaveProgress progress) {
    if (step < 0 || required("shards", shards).isEmpty()) {
      throw new IllegalArgumentException(
          "step must be at least 0 and shards at least one, were "
              + step
              + " and "
              + shards.size());
    }
    shards.forEach((name, source) -> required("shard " + name, source));
    shards.keySet().forEach(ShardInfo::checkName);
    SortedMap<String, ShardSource> sources = new TreeMap<>(shards);
    SortedMap<String, String> notes = new TreeMap<>(required("metadata", metadata));
    ManifestCodec.requireReadable(notes);
    SaveListener listener = new SaveListener(environment, required("progress", progress));
    return beginFormed(
        result -> {
          requireWritable();
          operations.requireMember();
          if (saves.size() == options.maxSavesInFlight()) {
            throw new RefusedException(saves.size() + " saves are in flight, the maximum");
          }
          saves.add(result);
          result.whenComplete(
              (info, failure) -> {
                saves.remove(result);
                figures.ended(info);
              });
          archiver
              .map(ArchiveScheduler::known)
              .orElse(CompletableFuture.completedFuture(null))
              .thenCompose(known -> copies.learnNewest())
              .thenCompose(sure -> prepareNext().thenApply(id -> new Next(id, sure)))
              .whenComplete(
                  (next, failure) -> {
                    if (failure != null) {
                      result.completeExceptionally(operationFailure(failure));
                    } else {
                      write(next, step, notes, sources, listener, result);
                    }
                  });
        });
  }

  /** The id of a save, and whether it is sure to follow those of all completed saves. */
  private record Next(CheckpointId id, boolean sure) {}

  private CompletableFuture<CheckpointId> prepareNext() {
    long wallMillis = environment.clock().wallMillis();
    long highest =
        Math.max(highestSequence, archiver.map(its -> its.sequenceFloor(wallMillis)).orElse(0L));
    return scope.blocking(directory, () -> files.prepareNext(highest, environment.self()));
  }

  private void write(
      Next next,
      long step,
      SortedMap<String, String> metadata,
      SortedMap<String, ShardSource> sources,
      SaveListener listener,
      CompletableFuture<CheckpointInfo> result) {
    CheckpointId id = next.id();
    heardOf(id);
    writing.add(id);
    busy.hold(id);
    result.whenComplete((info, failure) -> busy.release(id));
    new ShardWriter(scope, files, saveLanes, options.parallelism(), listener)
        .write(id, sources)
        .thenCompose(written -> commit(id, step, metadata, written, result))
        .whenComplete(
            (info, failure) -> {
              writing.remove(id);
              if (failure != null) {
                abandon(id);
                result.completeExceptionally(operationFailure(failure));
              } else {
                listener.committed(info);
                archiver.ifPresent(its -> its.saved(info, listener));
                CompletableFuture<CheckpointInfo> copied = next.sure() ? result : new CompletableFuture<>();
                copies.replicate(info, listener, copied);
                if (!next.sure()) {
                  FutureCombinators.pipe(
                      copied.thenCompose(done -> copies.requireNewest(id)).thenApply(ok -> info),
                      result);
                }
              }
            });
  }

  private CompletableFuture<CheckpointInfo> commit(
      CheckpointId id,
      long step,
      SortedMap<String, String> metadata,
      List<ShardInfo> shards,
      CompletableFuture<CheckpointInfo> result) {
    if (result.isDone()) {
      throw new RefusedException("the checkpoint store was closed");
    }
    calls.takesEffect(result);
    CheckpointInfo info =
        new CheckpointInfo(id, step, environment.clock().wallMillis(), metadata, shards);
    return scope.blocking(
        directory,
        () -> {
          try {
            files.commit(info);
          } catch (StorageException e) {
            throw new IndeterminateException("commit of checkpoint " + id + " failed", e);
          }
          return info;
        });
  }

  /** A failed save leaves nothing, unless nobody knows whether it was committed. */
  private void abandon(CheckpointId id) {
    scope.blocking(
            directory,
            () -> {
              if (!files.isCommitted(id)) {
                files.delete(id);
              }
              return true;
            })
        .whenComplete(
            (done, failure) -> {
              if (failure != null) {
                log.warn("unfinished checkpoint remains id={} until the next start", id, failure);
              }
            });
  }

  @Override
  public CompletableFuture<Optional<CheckpointInfo>> latest() {
    return newest(Optional.empty());
  }

  @Override
  public CompletableFuture<Optional<CheckpointInfo>> latestOf(String job) {
    return newest(Optional.of(required("job", job)));
  }

  private CompletableFuture<Optional<CheckpointInfo>> newest(Optional<String> job) {
    return whenFormed(() -> findUndeleted(job));
  }

  /** Searches again if this node has missed the deletion of the checkpoint that it has found. */
  private CompletableFuture<Optional<CheckpointInfo>> findUndeleted(Optional<String> job) {
    NewestCheckpointFinder local = new NewestCheckpointFinder(files, readOnly, copies::isDeleted);
    return scope
        .blocking(directory, () -> job.map(local::findOf).orElseGet(local::find))
        .thenCompose(
            here ->
                copies
                    .newerThan(here.good(), job, found -> archived(found, job))
                    .thenApply(found -> here.requireUsable(options.directory(), found)))
        .thenCompose(
            found ->
                found.isEmpty()
                    ? CompletableFuture.completedFuture(found)
                    : copies
                        .confirmDeletion(found.get().id())
                        .thenCompose(
                            known ->
                                copies.isDeleted(found.get())
                                    ? findUndeleted(job)
                                    : CompletableFuture.completedFuture(found)));
  }

  private CompletableFuture<Optional<CheckpointInfo>> archived(
      Optional<CheckpointInfo> found, Optional<String> job) {
    return archiver
        .map(its -> its.newerThan(found, job))
        .orElse(CompletableFuture.completedFuture(found));
  }

  @Override
  public CompletableFuture<CheckpointInfo> fetch(CheckpointId id) {
    required("id", id);
    return onDisk(() -> Optional.of(id).filter(own -> files.judge(own).isGood()).map(files::info))
        .thenCompose(
            intact ->
                intact
                    .map(CompletableFuture::completedFuture)
                    .orElseGet(() -> whenFormed(() -> fetchElsewhere(id))));
  }

  private CompletableFuture<CheckpointInfo> fetchElsewhere(CheckpointId id) {
    if (archiver.isEmpty()) {
      return copies.fetch(id);
    }
    return FutureCombinators.begun(() -> copies.fetch(id))
        .exceptionallyComposeAsync(
            failure ->
                archiver
                    .get()
                    .fetch(id)
                    .thenApply(found -> found.orElseThrow(() -> operationFailure(failure))),
            scope);
  }

  @Override
  public CompletableFuture<Void> delete(CheckpointId id) {
    return new CheckpointDeleter(this, environment.clock(), files, copies, archiver)
        .delete(required("id", id));
  }

  @Override
  public CompletableFuture<Void> whenArchived() {
    return calls.begin(
        StoreCallRunner.NO_LIMIT,
        result ->
            FutureCombinators.all(saves)
                .whenComplete(
                    (done, failure) -> {
                      if (failure != null) {
                        result.completeExceptionally(operationFailure(failure));
                      } else if (archiver.isPresent()) {
                        archiver.get().whenArchived(result);
                      } else {
                        result.complete(null);
                      }
                    }));
  }

  private void heardOf(CheckpointId id) {
    highestSequence = Math.max(highestSequence, id.sequence());
  }

  @Override
  public CompletableFuture<Void> read(CheckpointInfo checkpoint, String shard, OutputStream out) {
    ShardInfo info = required("checkpoint", checkpoint).shard(shard);
    required("out", out);
    return calls.begin(
        StoreCallRunner.NO_LIMIT,
        result -> {
          busy.hold(checkpoint.id());
          onLane(
                  () -> {
                    files.copy(checkpoint.id(), info, out);
                    return true;
                  })
              .whenComplete(
                  (done, failure) -> {
                    busy.release(checkpoint.id());
                    finish(result, null, failure);
                  });
        });
  }

  @Override
  public CompletableFuture<List<CheckpointInfo>> list() {
    return onDisk(
        () -> {
          List<CheckpointInfo> infos = new ArrayList<>();
          for (CheckpointId id : files.committed()) {
            try {
              infos.add(files.info(id));
            } catch (StorageException e) {
              log.warn("checkpoint manifest unreadable id={}", id, e);
            }
          }
          return infos;
        });
  }

  @Override
  public CompletableFuture<Void> pin(CheckpointId id) {
    return pinner.pin(required("id", id), "");
  }

  @Override
  public CompletableFuture<Void> pin(CheckpointId id, String holder) {
    named(holder);
    return pinner.pin(required("id", id), holder);
  }

  private static String named(String holder) {
    if (required("holder", holder).isEmpty()) {
      throw new IllegalArgumentException("holder must not be empty");
    }
    return holder;
  }

  @Override
  public CompletableFuture<Void> unpin(CheckpointId id) {
    return pinner.unpin(required("id", id));
  }

  @Override
  public CompletableFuture<Void> unpin(CheckpointId id, String holder) {
    return pinner.unpin(required("id", id), named(holder));
  }

  @Override
  public CompletableFuture<List<CheckpointId>> pinnedBy(String holder) {
    named(holder);
    Callable<List<CheckpointId>> here =
        () -> files.committed().stream().filter(id -> files.isPinnedBy(id, holder)).toList();
    return calls.begin(
        StoreCallRunner.NO_LIMIT,
        result ->
            scope
                .blocking(directory, here)
                .thenCompose(ids -> pinner.withArchivedPins(ids, holder))
                .whenComplete((value, failure) -> finish(result, value, failure)));
  }

  @Override
  public CompletableFuture<List<CheckpointId>> collect() {
    return calls.begin(
        StoreCallRunner.NO_LIMIT,
        result -> {
          requireWritable();
          shareRetention.run();
          shareRetention = () -> {};
          BackgroundFailureLogger.watch(
              scope, "collect on peers", copies.share(new CheckpointMessage.Collect()));
          Set<CheckpointId> inUse = busy.all();
          scope.blocking(directory, () -> new Retention(files, options.keepLast()).collect(inUse))
              .whenComplete((deleted, failure) -> finish(result, deleted, failure));
        });
  }

  @Override
  public CompletableFuture<Void> ended() {
    return ReplyFuture.ofEnd(environment, ended);
  }

  @Override
  public void close() {
    stop();
  }

  @Override
  public CompletableFuture<Void> shutdown() {
    return ReplyFuture.of(environment, stop());
  }

  /** Lets what is under way end, for a second at most; what is being written then leaves nothing. */
  private CompletableFuture<Void> stop() {
    if (host.isForMaintenance()) {
      // The application's instance opens the same services as soon as this method has returned.
      releaseNames();
    } else if (!readOnly && !namesReleased.get()) {
      CheckpointDirectoryState.of(environment, options.directory()).closing(this::releaseNames);
    }
    if (!scope.offer(() -> calls.close().thenRun(this::release))) {
      // The environment has closed, and ended this store with it.
      ended.complete(null);
    }
    return ended;
  }

  /** Closes the services, metrics and registrations, once. Any thread. */
  private synchronized void releaseNames() {
    if (!namesReleased.getAndSet(true)) {
      figures.close();
      host.withdraw();
      operations.close();
      copies.close();
    }
  }

  private void release() {
    if (!released) {
      released = true;
      environmentEnd.close();
      releaseNames();
      CheckpointDirectoryState.of(environment, options.directory()).releaseClosing();
      archiver.ifPresent(ArchiveScheduler::close);
      Set<CheckpointId> unfinished = new TreeSet<>(writing);
      scope
          .blocking(
              directory,
              () -> {
                files.close(unfinished);
                return true;
              })
          .whenComplete(
              (done, failure) -> {
                if (failure != null) {
                  log.warn("locks of unfinished saves remain", failure);
                }
                host.endClaim();
                ended.complete(null);
              });
    }
  }

  private <T> CompletableFuture<T> onDisk(Callable<T> work) {
    return calls.begin(
        StoreCallRunner.NO_LIMIT,
        result ->
            scope.blocking(directory, work)
                .whenComplete((value, failure) -> finish(result, value, failure)));
  }

  private static <T> void finish(CompletableFuture<T> result, T value, Throwable failure) {
    if (failure == null) {
      result.complete(value);
    } else {
      result.completeExceptionally(operationFailure(failure));
    }
  }

  static RuntimeException operationFailure(Throwable failure) {
    Throwable cause = FailureInspector.cause(failure);
    if (cause instanceof OperationException || cause instanceof StorageException) {
      return (RuntimeException) cause;
    }
    return new RefusedException(
        cause.getMessage() == null ? cause.toString() : cause.getMessage(), cause);
  }
}
