package io.quorate.examples.stores;

import io.quorate.replication.checkpoint.CheckpointArchive;
import io.quorate.replication.checkpoint.CheckpointId;
import io.quorate.replication.checkpoint.ShardInfo;
import io.quorate.replication.checkpoint.ShardSource;
import java.io.ByteArrayOutputStream;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;

/** An archive in memory, which outlasts simulations. */
final class MemoryBucket implements CheckpointArchive {
  final Map<CheckpointId, byte[]> manifests = new TreeMap<>();

  /** The shards, under {@code ID/NAME/SHA}. */
  final Map<String, byte[]> shards = new TreeMap<>();

  /** Receives the name of each shard before it is read. */
  Consumer<String> beforeRead = _ -> {};

  /** Receives the name of each shard before it is written. */
  Consumer<String> beforeWrite = _ -> {};

  @Override
  public List<CheckpointId> list() {
    return List.copyOf(manifests.keySet());
  }

  @Override
  public void writeShard(CheckpointId id, ShardInfo shard, ShardSource source) throws IOException {
    beforeWrite.accept(shard.name());
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    source.writeTo(out);
    shards.put(keyOf(id, shard), out.toByteArray());
  }

  @Override
  public boolean writeManifest(CheckpointId id, byte[] manifest) {
    return manifests.putIfAbsent(id, manifest) == null;
  }

  @Override
  public byte[] readManifest(CheckpointId id) throws IOException {
    return found(manifests.get(id));
  }

  @Override
  public void readShard(CheckpointId id, ShardInfo shard, OutputStream out) throws IOException {
    beforeRead.accept(shard.name());
    out.write(found(shards.get(keyOf(id, shard))));
  }

  @Override
  public void delete(CheckpointId id) {
    manifests.remove(id);
    shards.keySet().removeIf(name -> name.startsWith(id + "/"));
  }

  private static String keyOf(CheckpointId id, ShardInfo shard) {
    return id + "/" + shard.name() + "/" + shard.sha256();
  }

  private static byte[] found(byte[] object) throws IOException {
    if (object == null) {
      throw new FileNotFoundException();
    }
    return object;
  }
}
