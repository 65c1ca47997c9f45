package io.quorate.replication.checkpoint;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * The list of the shards that hold the embedding rows of an archived checkpoint.
 *
 * <p>The rows are shards {@code quorate-rows-N} of the checkpoint, so pins and deletions cover
 * them. The archived manifest names only this index, as the shard {@code quorate-rows}: a reader of
 * release 0.4.0 downloads every shard of a manifest, and the rows may exceed its disk. The
 * manifests on the nodes do not name the index, since a save does not wait for it.
 *
 * <pre>
 * 4 bytes   version, 1
 * for each part, to the end:
 *   4 bytes   length
 *   4 bytes   CRC32C
 *   32 bytes  SHA-256
 * </pre>
 */
record ArchiveRowIndex(List<ShardInfo> parts) {
  static final String NAME = "quorate-rows";
  private static final int VERSION = 1;
  private static final int SHA_BYTES = 32;
  private static final Pattern SNAPSHOT = Pattern.compile("\\d+-\\d+-\\d+");
  private static final Pattern TRAINING_JOB = Pattern.compile("\\S+ model=.*", Pattern.DOTALL);

  ArchiveRowIndex {
    parts = List.copyOf(parts);
  }

  /**
   * The snapshot of the rows, if a training job with tables has saved {@code info}. A new key
   * cannot mark these checkpoints, because a master of 0.4.0 refuses unknown metadata.
   */
  static Optional<String> snapshotOf(CheckpointInfo info) {
    return Optional.ofNullable(info.metadata().get("rows"))
        .filter(SNAPSHOT.asMatchPredicate())
        .filter(_ -> TRAINING_JOB.matcher(info.metadata().getOrDefault("job", "")).matches());
  }

  /** The index that an archived manifest names. */
  static Optional<ShardInfo> shardIn(CheckpointInfo archived) {
    return snapshotOf(archived)
        .flatMap(_ -> archived.shards().stream().filter(its -> its.name().equals(NAME)).findAny());
  }

  /** Returns the manifest that names {@code index}, or no index if that is empty. */
  static CheckpointInfo naming(CheckpointInfo info, Optional<ShardInfo> index) {
    Optional<ShardInfo> former = shardIn(info);
    if (former.equals(index)) {
      return info;
    }
    List<ShardInfo> shards = new ArrayList<>(info.shards());
    former.ifPresent(shards::remove);
    index.ifPresent(shards::add);
    shards.sort(Comparator.comparing(ShardInfo::name));
    return new CheckpointInfo(
        info.id(), info.step(), info.savedAtMillis(), info.metadata(), shards);
  }

  /** Returns the manifest as the nodes have it. */
  static CheckpointInfo plain(CheckpointInfo info) {
    return naming(info, Optional.empty());
  }

  static String nameOfPart(int part) {
    return NAME + "-" + part;
  }

  byte[] encode() {
    ByteWriter out = new ByteWriter().int32(VERSION);
    for (ShardInfo part : parts) {
      out.int32(Math.toIntExact(part.bytes())).int32(part.crc32c());
      out.bytes(HexFormat.of().parseHex(part.sha256()));
    }
    return out.toByteArray();
  }

  static ArchiveRowIndex decode(byte[] bytes) {
    ByteReader in = new ByteReader(bytes);
    int version = in.int32();
    if (version != VERSION) {
      throw in.malformed("archived rows have version " + version + "; update this node");
    }
    List<ShardInfo> parts = new ArrayList<>();
    while (in.remaining() > 0) {
      parts.add(
          new ShardInfo(
              nameOfPart(parts.size()),
              in.int32(),
              in.int32(),
              HexFormat.of().formatHex(in.bytes(SHA_BYTES))));
    }
    return new ArchiveRowIndex(parts);
  }
}
