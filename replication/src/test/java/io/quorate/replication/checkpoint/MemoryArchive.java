package io.quorate.replication.checkpoint;

import io.quorate.core.storage.NoSpaceException;
import java.io.ByteArrayOutputStream;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.UnaryOperator;

/** An archive in memory that can simulate failures. */
final class MemoryArchive implements CheckpointArchive {
  final Map<String, byte[]> objects = new TreeMap<>();
  boolean isDown;
  boolean refusesDeletions;
  boolean refusesLists;
  boolean listsTwice;
  boolean refusesPins;
  boolean hidesMissingObjects;
  int pinReads;
  int throttledPinReads;

  /** If true, deletions fail before the manifest is deleted. */
  boolean keepsManifests;

  /** Shards of checkpoints whose id begins like this are refused. */
  String refusedId = "none";

  /** Calls of {@link #writeShard}, except for pins. */
  int attempts;

  /** Calls of {@link #readShard}, except for pins. */
  int downloads;

  /** The number of next shard downloads that arrive damaged. */
  int damagedDownloads;

  /** The number of next manifest downloads that arrive damaged. */
  int damagedManifests;

  /** Manifests of checkpoints whose id begins like this cannot be read. */
  String forbiddenId = "none";

  /** Applied to each manifest before it is stored; {@code null} discards the manifest. */
  UnaryOperator<byte[]> storedManifest = UnaryOperator.identity();

  /** The archive is full when it has this many objects, besides pins. */
  int maxObjects = Integer.MAX_VALUE;

  /** Runs before each shard is written. */
  Runnable beforeWrite = () -> {};

  /** Runs before each deletion of a checkpoint. */
  Runnable beforeDelete = () -> {};

  boolean isThreadSafe;

  /** Runs before the next shard is read. */
  Runnable beforeRead = () -> {};

  private void call() throws IOException {
    if (isDown) {
      throw new IOException("the archive is down");
    }
  }

  private static String name(CheckpointId id, ShardInfo shard) {
    return id + "/" + shard.name() + "." + shard.sha256();
  }

  private static boolean isPin(ShardInfo shard) {
    return shard.name().startsWith("quorate-pin-");
  }

  private byte[] object(String name) throws IOException {
    call();
    byte[] bytes = objects.get(name);
    if (bytes == null) {
      throw hidesMissingObjects ? new IOException("404") : new FileNotFoundException(name);
    }
    return bytes;
  }

  private void requireRoom(String name) throws IOException {
    long large = objects.keySet().stream().filter(its -> !its.contains("/quorate-pin-")).count();
    if (large >= maxObjects && !objects.containsKey(name)) {
      throw new IOException(new NoSpaceException("the archive is full", null));
    }
  }

  @Override
  public boolean isThreadSafe() {
    return isThreadSafe;
  }

  @Override
  public void deleteUnfinishedExcept(CheckpointId refused) throws IOException {
    List<CheckpointId> kept = list();
    kept.add(refused);
    objects.keySet().removeIf(name -> kept.stream().noneMatch(id -> name.startsWith(id + "/")));
  }

  @Override
  public List<CheckpointId> list() throws IOException {
    call();
    if (refusesLists) {
      throw new IOException("no right to list");
    }
    List<CheckpointId> ids = new ArrayList<>();
    for (String name : objects.keySet()) {
      if (name.endsWith("/manifest")) {
        ids.add(CheckpointId.parse(name.substring(0, name.indexOf('/'))));
      }
    }
    if (listsTwice) {
      ids.addAll(List.copyOf(ids));
    }
    return ids;
  }

  @Override
  public void writeShard(CheckpointId id, ShardInfo shard, ShardSource source) throws IOException {
    if (isPin(shard) && refusesPins) {
      throw new IOException("no right to write");
    }
    attempts += isPin(shard) ? 0 : 1;
    call();
    if (id.toString().startsWith(refusedId)) {
      throw new IOException("the archive refuses " + id);
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    source.writeTo(out);
    beforeWrite.run();
    requireRoom(name(id, shard));
    objects.put(name(id, shard), out.toByteArray());
  }

  @Override
  public boolean writeManifest(CheckpointId id, byte[] manifest) throws IOException {
    call();
    requireRoom(id + "/manifest");
    byte[] stored = storedManifest.apply(manifest);
    return stored == null || objects.putIfAbsent(id + "/manifest", stored) == null;
  }

  @Override
  public byte[] readManifest(CheckpointId id) throws IOException {
    if (id.toString().startsWith(forbiddenId)) {
      throw new IOException("no right to read " + id);
    }
    byte[] manifest = object(id + "/manifest");
    if (damagedManifests > 0) {
      damagedManifests--;
      return new byte[] {1, 2, 3};
    }
    return manifest;
  }

  @Override
  public void readShard(CheckpointId id, ShardInfo shard, OutputStream out) throws IOException {
    if (isPin(shard)) {
      pinReads++;
      if (throttledPinReads-- > 0) {
        throw new IllegalStateException("503 Slow Down");
      }
      out.write(object(name(id, shard)));
      return;
    }
    downloads++;
    Runnable first = beforeRead;
    beforeRead = () -> {};
    first.run();
    byte[] bytes = object(name(id, shard)).clone();
    if (damagedDownloads > 0) {
      damagedDownloads--;
      bytes[0]++;
    }
    out.write(bytes);
  }

  @Override
  public void delete(CheckpointId id) throws IOException {
    call();
    beforeDelete.run();
    if (keepsManifests) {
      throw new IOException("no right to delete");
    }
    objects.remove(id + "/manifest");
    if (refusesDeletions) {
      throw new IOException("no right to delete");
    }
    objects.keySet().removeIf(name -> name.startsWith(id + "/"));
  }
}
