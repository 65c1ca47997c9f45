package io.quorate.life;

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

/** An archive in memory. */
final class MapArchive implements CheckpointArchive {
  private final Map<CheckpointId, byte[]> manifests = new TreeMap<>();
  private final Map<String, byte[]> shards = new TreeMap<>();

  boolean forbidsDeletions;

  /** The number of coming writes that fail after they have read their shard. */
  int failingWrites;

  /** Runs before each shard is written. */
  Runnable beforeWrite = () -> {};

  @Override
  public List<CheckpointId> list() {
    return List.copyOf(manifests.keySet());
  }

  @Override
  public void writeShard(CheckpointId id, ShardInfo shard, ShardSource source) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    beforeWrite.run();
    source.writeTo(out);
    if (failingWrites-- > 0) {
      throw new IOException("503 Slow Down");
    }
    shards.put(id + "/" + shard.name(), out.toByteArray());
  }

  @Override
  public boolean writeManifest(CheckpointId id, byte[] manifest) {
    return manifests.putIfAbsent(id, manifest) == null;
  }

  @Override
  public byte[] readManifest(CheckpointId id) {
    return manifests.get(id);
  }

  @Override
  public void readShard(CheckpointId id, ShardInfo shard, OutputStream out) throws IOException {
    byte[] bytes = shards.get(id + "/" + shard.name());
    if (bytes == null) {
      throw new FileNotFoundException(shard.name());
    }
    out.write(bytes);
  }

  @Override
  public void delete(CheckpointId id) throws IOException {
    if (forbidsDeletions) {
      throw new IOException("403 Access Denied");
    }
    manifests.remove(id);
    shards.keySet().removeIf(name -> name.startsWith(id + "/"));
  }
}
