package io.quorate.replication.checkpoint;

import io.quorate.core.RefusedException;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes checkpoints to a stream and reads them back, a buffer at a time. All methods block.
 *
 * <pre>
 * 1 byte    version, 1
 * for each checkpoint, the oldest first:
 *   4 bytes   length of the manifest, then the manifest, which has the checksums of all parts
 *   1 byte    1 if it is pinned, then the holder (modified UTF-8); otherwise 0
 *   bytes     the shards, in the order of the manifest
 * 4 bytes   0
 * </pre>
 */
final class CheckpointBackup {
  private static final Logger log = LoggerFactory.getLogger(CheckpointBackup.class);

  private static final int VERSION = 1;
  private static final int MAX_MANIFEST_BYTES = 16 << 20;
  private static final int BUFFER_BYTES = 64 << 10;

  /** The checkpoints of a stream, and the ids under which they have replaced others. */
  record Restored(List<CheckpointInfo> checkpoints, List<CheckpointId> replaced) {}

  private CheckpointBackup() {}

  /** Writes all intact checkpoints, and returns their number. */
  static long write(CheckpointFiles files, OutputStream stream) throws IOException {
    DataOutputStream out = new DataOutputStream(stream);
    out.writeByte(VERSION);
    List<CheckpointId> ids = new ArrayList<>(files.committed());
    Collections.reverse(ids);
    ids.forEach(files.busy()::hold);
    long count = 0;
    try {
      for (CheckpointId id : ids) {
        Verdict verdict = files.judge(id);
        if (verdict.isGood()) {
          write(files, files.info(id), out);
          count++;
        } else if (verdict.state() == Verdict.State.DAMAGED) {
          log.warn(
              "damaged checkpoint left out of the backup id={} problem={}", id, verdict.problem());
        } else if (verdict.state() != Verdict.State.GONE) {
          throw new RefusedException("checkpoint " + id + " cannot be read: " + verdict.problem());
        }
      }
    } finally {
      ids.forEach(files.busy()::release);
    }
    out.writeInt(0);
    out.flush();
    return count;
  }

  private static void write(CheckpointFiles files, CheckpointInfo info, DataOutputStream out)
      throws IOException {
    byte[] manifest = ManifestCodec.INSTANCE.encode(info);
    out.writeInt(manifest.length);
    out.write(manifest);
    Optional<String> pin = files.pinOf(info.id());
    out.writeBoolean(pin.isPresent());
    if (pin.isPresent()) {
      out.writeUTF(pin.get());
    }
    for (ShardInfo shard : info.shards()) {
      files.copy(info.id(), shard, out);
    }
  }

  /** Stores all checkpoints of the stream under their ids, in the place of any others. */
  static Restored read(CheckpointFiles files, InputStream stream) throws IOException {
    DataInputStream in = new DataInputStream(stream);
    int version = in.readUnsignedByte();
    if (version != VERSION) {
      throw new RefusedException(
          "the backup has version " + version + ", this release reads " + VERSION);
    }
    Restored restored = new Restored(new ArrayList<>(), new ArrayList<>());
    for (int length = in.readInt(); length != 0; length = in.readInt()) {
      if (length < 0 || length > MAX_MANIFEST_BYTES) {
        throw new RefusedException("the backup is damaged: a manifest has " + length + " bytes");
      }
      CheckpointInfo info = ManifestCodec.INSTANCE.decode(in.readNBytes(length));
      Optional<String> pin = in.readBoolean() ? Optional.of(in.readUTF()) : Optional.empty();
      if (files.judge(info.id()).isGood() && !files.info(info.id()).equals(info)) {
        log.warn("checkpoint replaced by the backup's id={}", info.id());
        restored.replaced().add(info.id());
        files.delete(info.id());
      }
      read(files, info, in);
      pin.ifPresent(holder -> files.pin(info.id(), holder));
      restored.checkpoints().add(info);
    }
    return restored;
  }

  private static void read(CheckpointFiles files, CheckpointInfo info, DataInputStream in)
      throws IOException {
    CheckpointId id = info.id();
    if (!files.prepareDownload(info)) {
      for (ShardInfo shard : info.shards()) {
        copy(in, shard.bytes(), OutputStream.nullOutputStream());
      }
      return;
    }
    try {
      for (ShardInfo shard : info.shards()) {
        if (!files
            .writeShard(id, shard.name(), out -> copy(in, shard.bytes(), out))
            .equals(shard)) {
          throw new RefusedException(
              "the backup is damaged in shard " + shard.name() + " of " + id);
        }
      }
      files.commit(info);
    } catch (IOException | RuntimeException e) {
      files.abandonDownload(id);
      throw e;
    }
  }

  private static void copy(DataInputStream in, long bytes, OutputStream out) throws IOException {
    byte[] buffer = new byte[BUFFER_BYTES];
    for (long left = bytes; left > 0; left -= buffer.length) {
      int count = (int) Math.min(left, buffer.length);
      in.readFully(buffer, 0, count);
      out.write(buffer, 0, count);
    }
  }
}
