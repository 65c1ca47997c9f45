package io.quorate.replication.checkpoint;

import io.quorate.core.RefusedException;
import io.quorate.core.admin.Recoverable.Comparison;
import io.quorate.core.storage.StorageException;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.ArrayList;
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

  /** A checkpoint with the holder of its pin. */
  record Item(CheckpointInfo info, Optional<String> pin) {}

  /** Holds all checkpoints, the oldest first, so that no collection deletes them. */
  static List<Item> hold(CheckpointFiles files) {
    List<Item> held = new ArrayList<>();
    try {
      for (CheckpointId id : files.committed()) {
        files.busy().backups().hold(id);
        try {
          held.add(0, new Item(files.info(id), files.pinOf(id)));
        } catch (StorageException e) {
          files.busy().backups().release(id);
          leaveOut(id, files.judge(id), files.pinned(id));
        }
      }
    } catch (RuntimeException e) {
      release(files, held);
      throw e;
    }
    return held;
  }

  static void release(CheckpointFiles files, List<Item> held) {
    held.forEach(item -> files.busy().backups().release(item.info().id()));
  }

  /** A job resumes from an earlier checkpoint, but nothing replaces a pinned one. */
  private static void leaveOut(CheckpointId id, CheckpointVerdict verdict, boolean pinned) {
    if (verdict.state() == CheckpointVerdict.State.DAMAGED && !pinned) {
      log.warn("damaged checkpoint left out of the backup id={} problem={}", id, verdict.problem());
    } else if (verdict.state() != CheckpointVerdict.State.GONE || pinned) {
      throw new RefusedException("checkpoint " + id + " cannot be read: " + verdict.problem());
    }
  }

  /** Writes the intact ones of {@code items}, and returns their number. */
  static long write(CheckpointFiles files, List<Item> items, OutputStream stream)
      throws IOException {
    DataOutputStream out = new DataOutputStream(stream);
    out.writeByte(VERSION);
    long count = 0;
    for (Item item : items) {
      CheckpointVerdict verdict = files.judge(item.info().id());
      if (verdict.isGood()) {
        write(files, item.info(), item.pin(), out);
        count++;
      } else {
        leaveOut(item.info().id(), verdict, item.pin().isPresent());
      }
    }
    out.writeInt(0);
    out.flush();
    return count;
  }

  private static void write(
      CheckpointFiles files, CheckpointInfo info, Optional<String> pin, DataOutputStream out)
      throws IOException {
    byte[] manifest = ManifestCodec.INSTANCE.encode(info);
    out.writeInt(manifest.length);
    out.write(manifest);
    out.writeBoolean(pin.isPresent());
    if (pin.isPresent()) {
      out.writeUTF(pin.get());
    }
    for (ShardInfo shard : info.shards()) {
      files.copy(info.id(), shard, out);
    }
  }

  private static DataInputStream open(InputStream stream) throws IOException {
    DataInputStream in = new DataInputStream(stream);
    int version = in.readUnsignedByte();
    if (version != VERSION) {
      throw new RefusedException(
          "the backup has version " + version + ", this release reads " + VERSION);
    }
    return in;
  }

  /** Reads the next checkpoint up to its shards; empty at the end. */
  private static Optional<Item> next(DataInputStream in) throws IOException {
    int length = in.readInt();
    if (length == 0) {
      return Optional.empty();
    } else if (length < 0 || length > MAX_MANIFEST_BYTES) {
      throw new RefusedException("the backup is damaged: a manifest has " + length + " bytes");
    }
    CheckpointInfo info = ManifestCodec.INSTANCE.decode(in.readNBytes(length));
    return Optional.of(
        new Item(info, in.readBoolean() ? Optional.of(in.readUTF()) : Optional.empty()));
  }

  /** Compares the manifests. Checkpoints without a pin expire. */
  static Comparison compare(CheckpointFiles files, InputStream stream) throws IOException {
    DataInputStream in = open(stream);
    Comparison sum = Comparison.NONE;
    for (Optional<Item> item = next(in); item.isPresent(); item = next(in)) {
      CheckpointInfo info = item.get().info();
      sum =
          sum.plus(
              files.isCommitted(info.id())
                  ? Comparison.ofPresent(
                      !files.judge(info.id()).isGood() || files.info(info.id()).equals(info))
                  : Comparison.ofAbsent(item.get().pin().isEmpty()));
      for (ShardInfo shard : info.shards()) {
        in.skipNBytes(shard.bytes());
      }
    }
    return sum;
  }

  /**
   * Stores all checkpoints of the stream under their ids, in the place of any others. Holds each
   * one and adds it to {@code held}, which the caller releases even after a failure.
   */
  static Restored read(CheckpointFiles files, InputStream stream, List<Item> held)
      throws IOException {
    DataInputStream in = open(stream);
    Restored restored = new Restored(new ArrayList<>(), new ArrayList<>());
    for (Optional<Item> item = next(in); item.isPresent(); item = next(in)) {
      CheckpointInfo info = item.get().info();
      Optional<String> pin = item.get().pin();
      if (files.judge(info.id()).isGood() && !files.info(info.id()).equals(info)) {
        log.warn("checkpoint replaced by the backup's id={}", info.id());
        restored.replaced().add(info.id());
        files.delete(info.id());
      }
      files.busy().backups().hold(info.id());
      held.add(item.get());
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
