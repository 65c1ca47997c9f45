package io.quorate.models;

import io.quorate.consensus.raft.Read;
import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Scope;
import io.quorate.core.codec.Codec;
import io.quorate.core.storage.Storage;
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
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The files of all versions. Each version is one checkpoint, in which the shard {@code N} is the
 * file that the metadata {@code file.N} names. A loader gets a verified copy with the original
 * names. Owned by the scope.
 */
final class VersionFiles {
  private static final Logger log = LoggerFactory.getLogger(ModelRegistry.class);

  /** Has only copies, so it is emptied at each start. */
  private static final String WORK = "quorate-models-work";

  /** The time for a publication or a restore to name its files in the catalog. */
  private static final long UNNAMED_NANOS = 3_600_000_000_000L;

  private final Scope scope;
  private final Storage storage;
  private final Executor disk;
  private final Executor uploads;
  private final CheckpointStore checkpoints;
  private final Catalog catalog;
  private final RandomGenerator random;

  /** The time since which each checkpoint of this node has been missing from the catalog. */
  private final Map<CheckpointId, Long> unnamedNanos = new TreeMap<>();

  private long stagings;
  private CompletableFuture<?> sweep = CompletableFuture.allOf();

  VersionFiles(
      Environment environment,
      Scope scope,
      NodeTimer timer,
      CheckpointStore checkpoints,
      Catalog catalog) {
    this.uploads = timer.executor();
    this.scope = scope;
    this.storage = environment.storage();
    this.disk = environment.blockingExecutor(WORK);
    this.checkpoints = checkpoints;
    this.catalog = catalog;
    this.random = environment.random("publications");
    deleteSoon(WORK);
  }

  /** Stores the files on several nodes, and then adds the version to the catalog. */
  CompletableFuture<Void> publish(
      String name, String version, Map<String, ShardSource> files, int keep) {
    // The store keeps only the newest checkpoints of a job, and this publication may be refused.
    String job = name + "/" + version + "/" + Long.toHexString(random.nextLong());
    Map<String, String> metadata = new TreeMap<>(Map.of("job", job));
    Map<String, ShardSource> shards = new TreeMap<>();
    new TreeMap<>(files)
        .forEach(
            (file, source) -> {
              metadata.put("file." + shards.size(), file);
              shards.put(String.valueOf(shards.size()), source);
            });
    return checkpoints
        .save(0, metadata, shards, SaveProgress.NONE)
        .thenCompose(
            info ->
                catalog.add(
                    name, version, new Catalog.Content(digestOf(info), info.id(), false), keep))
        .thenRun(() -> log.info("model published name={} version={}", name, version));
  }

  /** The name of a single file is no part of the content. */
  private static String digestOf(CheckpointInfo info) {
    if (info.shards().size() == 1) {
      return info.shards().get(0).sha256();
    }
    String list =
        info.shards().stream()
            .map(shard -> shard.sha256() + " " + fileOf(info, shard.name()))
            .collect(Collectors.joining("\n"));
    try {
      return HexFormat.of()
          .formatHex(MessageDigest.getInstance("SHA-256").digest(Codec.STRING.encode(list)));
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every JVM has SHA-256", e);
    }
  }

  private static String fileOf(CheckpointInfo info, String shard) {
    return info.metadata().get("file." + shard);
  }

  /** Copies files into a folder of this node's storage, and completes with their names. */
  interface Staging {
    CompletableFuture<List<String>> into(String folder);
  }

  /** Publishes files that can be read only once, in their own order, or only asynchronously. */
  CompletableFuture<Void> publish(String name, String version, Staging staging, int keep) {
    String folder = WORK + "/incoming/" + stagings++;
    return deleteAll(folder)
        .thenCompose(empty -> staging.into(folder))
        .thenComposeAsync(
            names -> {
              Map<String, ShardSource> files = new TreeMap<>();
              names.forEach(file -> files.put(file, out -> copy(folder + "/" + file, out)));
              return publish(name, version, files, keep);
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
        names.add(Names.file(entry.getName()));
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

  /** Brings a version to this node, or repairs this node's copy. */
  CompletableFuture<CheckpointInfo> fetch(String name, String version, CheckpointId id) {
    return checkpoints
        .fetch(id)
        .thenApply(
            info -> {
              String job = info.metadata().get("job");
              if (!(job + "/").startsWith(name + "/" + version + "/")) {
                throw new RefusedException("checkpoint " + id + " has the files of " + job);
              }
              return info;
            });
  }

  /** Makes the copy for a loader. */
  CompletableFuture<ModelFiles> open(String name, String version, CheckpointInfo info) {
    String folder = folderOf(name, version);
    SortedMap<String, Long> sizes = new TreeMap<>();
    info.shards().forEach(shard -> sizes.put(fileOf(info, shard.name()), shard.bytes()));
    return deleteAll(folder)
        .thenCompose(empty -> extract(checkpoints, info, folder, shard -> fileOf(info, shard)))
        .thenApply(names -> new ModelFiles(storage, folder, name, version, sizes));
  }

  /** Deletes the copy of {@link #open}. */
  void close(String name, String version) {
    deleteSoon(folderOf(name, version));
  }

  /** Removes the folder of {@link #open} from a loader's message, to leave room for the cause. */
  String withoutFolder(String message, String name, String version) {
    return storage
        .locate(folderOf(name, version))
        .map(folder -> message.replace(folder + folder.getFileSystem().getSeparator(), ""))
        .orElse(message);
  }

  private static String folderOf(String name, String version) {
    return WORK + "/open/" + name + "/" + version;
  }

  private CompletableFuture<List<String>> extract(
      CheckpointStore source, CheckpointInfo info, String folder, UnaryOperator<String> fileOf) {
    CompletableFuture<?> all = CompletableFuture.allOf();
    for (ShardInfo shard : info.shards()) {
      String path = folder + "/" + fileOf.apply(shard.name());
      all =
          all.thenCompose(
                  done ->
                      scope.<OutputStream>blocking(disk, () -> StorageStreams.write(storage, path)))
              .thenCompose(out -> closing(out, source.read(info, shard.name(), out)));
    }
    return all.thenApply(
        done -> info.shards().stream().map(ShardInfo::name).map(fileOf).sorted().toList());
  }

  private CompletableFuture<Void> closing(OutputStream out, CompletableFuture<Void> written) {
    return written
        .handle((done, reportedBelow) -> out)
        .thenCompose(
            ended ->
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
    scope.then(
        deleteAll(folder),
        (done, failure) -> {
          if (failure != null && !scope.isClosed()) {
            log.warn(
                "copies of models not deleted folder={} reason={}",
                folder,
                Failures.reason(failure));
          }
        });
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
                      .map(Catalog.Content::dropped)
                      .orElse(scope.nowNanos() - sinceNanos > UNNAMED_NANOS);
              return isOver ? checkpoints.delete(info.id()) : CompletableFuture.allOf();
            },
            scope);
  }
}
