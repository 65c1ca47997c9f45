package io.quorate.models;

import io.quorate.consensus.raft.Read;
import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Report;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.storage.Storage;
import io.quorate.models.core.ModelEntry;
import io.quorate.replication.checkpoint.CheckpointId;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardInfo;
import io.quorate.replication.checkpoint.ShardSource;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The durable files of all versions, which only members keep. Each version is one checkpoint. Owned
 * by the scope.
 */
final class VersionCheckpointStore {
  private static final Logger log = LoggerFactory.getLogger(ModelRegistry.class);

  /** Has the files of running publications, so it is emptied at each start. */
  private static final String INCOMING = LocalModelFileStore.WORK + "/incoming";

  /** The prefix of the lineage in the metadata of a version's checkpoint. */
  private static final String LINEAGE = "lineage.";

  /** The time for a publication or a restore to name its files in the catalog. */
  private static final long UNNAMED_NANOS = 3_600_000_000_000L;

  private final Scope scope;
  private final LocalModelFileStore local;
  private final Storage storage;
  private final Executor disk;
  private final Executor uploads;
  private final CheckpointStore checkpoints;
  private final ModelCatalog catalog;
  private final RandomGenerator random;

  /** The time since which each checkpoint of this node has been missing from the catalog. */
  private final Map<CheckpointId, Long> unnamedNanos = new TreeMap<>();

  private long stagings;
  private CompletableFuture<?> sweep = CompletableFuture.allOf();

  /**
   * The latest save. Saves follow each other, since the checkpoint store takes only a few at once.
   */
  private CompletableFuture<?> lastSave = CompletableFuture.allOf();

  VersionCheckpointStore(
      RegistryContext context,
      LocalModelFileStore local,
      CheckpointStore checkpoints,
      ModelCatalog catalog) {
    Environment environment = context.environment();
    this.uploads = context.timer().executor();
    this.scope = context.scope();
    this.local = local;
    this.storage = environment.storage();
    this.disk = environment.blockingExecutor(LocalModelFileStore.WORK);
    this.checkpoints = checkpoints;
    this.catalog = catalog;
    this.random = environment.random("publications");
    deleteSoon(INCOMING);
  }

  /** Stores the files on several nodes, and then adds the version to the catalog. */
  CompletableFuture<Void> publish(
      String name,
      String version,
      Map<String, ShardSource> files,
      Map<String, String> lineage,
      int keep) {
    // The store keeps only the newest checkpoints of a job, and this publication may be refused.
    String job = name + "/" + version + "/" + Long.toHexString(random.nextLong());
    Map<String, String> metadata = new TreeMap<>(Map.of("job", job));
    lineage.forEach((key, value) -> metadata.put(LINEAGE + key, value));
    Map<String, ShardSource> shards = new TreeMap<>();
    new TreeMap<>(files)
        .forEach((file, source) -> {
          metadata.put("file." + shards.size(), file);
          shards.put(String.valueOf(shards.size()), source);
        });
    CompletableFuture<CheckpointInfo> saved =
        lastSave.thenComposeAsync(
            turn -> checkpoints.save(0, metadata, shards, SaveProgress.NONE), scope);
    lastSave = saved.exceptionally(reportedBelow -> null);
    return saved
        .thenCompose(info ->
            catalog.add(
                name,
                version,
                new ModelCatalog.Content(ModelVersionManifest.of(info).digest(), info.id(), false),
                keep))
        .thenRun(() -> log.info("model published name={} version={}", name, version));
  }

  /** Copies files into a folder of this node's storage, and completes with their names. */
  interface Staging {
    CompletableFuture<List<String>> into(String folder);
  }

  /** Publishes files that can be read only once, in their own order, or only asynchronously. */
  CompletableFuture<Void> publish(String name, String version, Staging staging, int keep) {
    String folder = INCOMING + "/" + stagings++;
    return deleteAll(folder)
        .thenCompose(empty -> staging.into(folder))
        .thenComposeAsync(
            names -> {
              Map<String, ShardSource> files = new TreeMap<>();
              names.forEach(file -> files.put(file, out -> copy(folder + "/" + file, out)));
              return publish(name, version, files, Map.of(), keep);
            },
            scope)
        .whenComplete((done, failure) -> deleteSoon(folder));
  }

  private void copy(String path, OutputStream out) throws IOException {
    try (InputStream in = StorageStreams.read(storage, path)) {
      in.transferTo(out);
    }
  }

  /** The shards of a checkpoint, under their own names. */
  Staging shardsOf(CheckpointStore source, CheckpointInfo info) {
    return folder -> extract(source, info, folder, shard -> shard);
  }

  /** The files of a ZIP stream, which may block. */
  Staging entriesOf(InputStream zip) {
    return folder -> scope.blocking(uploads, () -> unzip(zip, folder));
  }

  private List<String> unzip(InputStream zip, String folder) throws IOException {
    List<String> names = new ArrayList<>();
    try (ZipInputStream in = new ZipInputStream(new BufferedInputStream(zip))) {
      for (ZipEntry entry = in.getNextEntry(); entry != null; entry = in.getNextEntry()) {
        names.add(ModelNameValidator.file(entry.getName()));
        try (OutputStream out =
            new BufferedOutputStream(
                StorageStreams.write(storage, folder + "/" + entry.getName()), 1 << 18)) {
          in.transferTo(out);
        }
      }
      // The sender's last chunks have the directory of the ZIP file, and must be accepted too.
      zip.transferTo(OutputStream.nullOutputStream());
    }
    if (names.isEmpty()) {
      throw new IllegalArgumentException("a version must have at least one file");
    }
    return names;
  }

  /** The job, run and data of each version that was trained here, and whose files this node has. */
  CompletableFuture<List<Report>> lineage(ModelEntry entry) {
    return checkpoints
        .list()
        .thenApply(infos ->
            entry.versions().entrySet().stream()
                .flatMap(version ->
                    infos.stream()
                        .filter(info -> info.id().equals(version.getValue()))
                        .filter(info -> info.metadata().containsKey(LINEAGE + "job"))
                        .map(info -> lineageOf(version.getKey(), info.metadata())))
                .toList());
  }

  private static Report lineageOf(String version, Map<String, String> metadata) {
    return Report.of("version", version)
        .with("job", metadata.get(LINEAGE + "job"))
        .with("run", metadata.getOrDefault(LINEAGE + "run", ""))
        .with("tableVersion", metadata.getOrDefault(LINEAGE + "data.version", ""))
        .with("data", metadata.getOrDefault(LINEAGE + "data", ""));
  }

  /** Completes with true if this node has the checkpoint. */
  CompletableFuture<Boolean> has(CheckpointId id) {
    return checkpoints.list().thenApply(all -> all.stream().anyMatch(info -> info.id().equals(id)));
  }

  /** Fetches or repairs the checkpoint of {@code NAME/VERSION}, and makes the copy for a loader. */
  CompletableFuture<ModelVersionManifest> extract(String files, CheckpointId id) {
    return extract(files, id, LocalModelFileStore.folderOf(files));
  }

  /** The same into another folder. */
  CompletableFuture<ModelVersionManifest> extract(String files, CheckpointId id, String folder) {
    return checkpoints
        .fetch(id)
        .thenCompose(info -> {
          String job = info.metadata().get("job");
          if (!(job + "/").startsWith(files + "/")) {
            throw new RefusedException("checkpoint " + id + " has the files of " + job);
          }
          return deleteAll(folder)
              .thenCompose(empty ->
                  extract(
                      checkpoints, info, folder, shard -> ModelVersionManifest.fileOf(info, shard)))
              .thenApply(names -> ModelVersionManifest.of(info));
        });
  }

  private CompletableFuture<List<String>> extract(
      CheckpointStore source, CheckpointInfo info, String folder, UnaryOperator<String> fileOf) {
    CompletableFuture<?> all = CompletableFuture.allOf();
    for (ShardInfo shard : info.shards()) {
      String path = folder + "/" + fileOf.apply(shard.name());
      all =
          all.thenCompose(done ->
                  scope.<OutputStream>blocking(disk, () -> StorageStreams.write(storage, path)))
              .thenCompose(out -> closing(out, source.read(info, shard.name(), out)));
    }
    return all.thenApply(
        done -> info.shards().stream().map(ShardInfo::name).map(fileOf).sorted().toList());
  }

  private CompletableFuture<Void> closing(OutputStream out, CompletableFuture<Void> written) {
    return written
        .handle((done, reportedBelow) -> out)
        .thenCompose(ended ->
            scope.blocking(
                disk,
                () -> {
                  ended.close();
                  return ended;
                }))
        .thenCompose(closed -> written);
  }

  private CompletableFuture<?> deleteAll(String folder) {
    return scope.blocking(
        disk, Executors.callable(() -> StorageStreams.deleteAll(storage, folder)));
  }

  private void deleteSoon(String folder) {
    local.tidy(() -> StorageStreams.deleteAll(storage, folder));
  }

  /**
   * Deletes this node's checkpoints of dropped versions, and those that the catalog never named.
   */
  void sweep(Collection<ModelEntry> entries) {
    if (!sweep.isDone()) {
      return;
    }
    Set<CheckpointId> kept = new TreeSet<>();
    entries.forEach(entry -> kept.addAll(entry.versions().values()));
    sweep = checkpoints.list().thenComposeAsync(infos -> sweep(infos, kept), scope);
    scope.then(
        sweep,
        (done, failure) -> {
          if (failure != null) {
            log.debug("old models not deleted, will retry", failure);
          }
        });
  }

  private CompletableFuture<Void> sweep(List<CheckpointInfo> infos, Set<CheckpointId> kept) {
    List<CheckpointInfo> others = infos.stream().filter(info -> !kept.contains(info.id())).toList();
    unnamedNanos.keySet().retainAll(others.stream().map(CheckpointInfo::id).toList());
    return CompletableFuture.allOf(
        others.stream().map(this::sweep).toArray(CompletableFuture<?>[]::new));
  }

  private CompletableFuture<Void> sweep(CheckpointInfo info) {
    String[] job = (info.metadata().get("job") + "/").split("/", -1);
    return catalog
        .content(job[0], job[1], Read.LINEARIZABLE)
        .thenComposeAsync(
            content -> {
              long sinceNanos = unnamedNanos.computeIfAbsent(info.id(), first -> scope.nowNanos());
              boolean isOver =
                  content
                      .filter(named -> named.files().equals(info.id()))
                      .map(ModelCatalog.Content::dropped)
                      .orElse(scope.nowNanos() - sinceNanos > UNNAMED_NANOS);
              return isOver ? checkpoints.delete(info.id()) : CompletableFuture.allOf();
            },
            scope);
  }
}
