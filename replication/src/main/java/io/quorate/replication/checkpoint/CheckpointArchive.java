package io.quorate.replication.checkpoint;

import java.io.IOException;
import java.io.OutputStream;
import java.util.List;

/**
 * Stores copies of checkpoints outside the cluster, for example in a bucket: for machines that lose
 * their disks, and for readers elsewhere. Pass it to {@link CheckpointStore#open}.
 *
 * <p>Methods may block. They are called by one thread at a time, unless {@link #isThreadSafe}
 * returns true. Failed calls are repeated later. Reading a missing object throws {@link
 * java.io.FileNotFoundException} or {@link java.nio.file.NoSuchFileException}: then the checkpoint
 * is damaged, and an older one is read. Writing to a full archive throws an {@link IOException}
 * whose cause is a {@link io.quorate.core.storage.NoSpaceException}: then old checkpoints are
 * deleted. Any other {@code IOException} means that the archive cannot be reached.
 *
 * <p>Pins are small shards whose names begin with {@code quorate-pin-}. They are written after the
 * manifest, and often read although they are missing. The rows of embedding tables are shards whose
 * names begin with {@code quorate-rows}. They are written before the manifest.
 */
public interface CheckpointArchive {
  /** Lists the checkpoints with a manifest, in any order. */
  List<CheckpointId> list() throws IOException;

  /**
   * Writes a shard; repeated from the beginning after a failure. Two writers may write shards with
   * the same names for one id. Each must be able to read its own shards, which {@link
   * ShardInfo#sha256} distinguishes.
   *
   * @param source writes the shard's bytes, and verifies them
   */
  void writeShard(CheckpointId id, ShardInfo shard, ShardSource source) throws IOException;

  /**
   * Writes the manifest, after all shards, unless one exists.
   *
   * @return false if a manifest exists, which then stays unchanged
   */
  boolean writeManifest(CheckpointId id, byte[] manifest) throws IOException;

  /** Reads the bytes written by {@link #writeManifest}. */
  byte[] readManifest(CheckpointId id) throws IOException;

  /** Writes a shard's bytes to {@code out}; the caller verifies them. */
  void readShard(CheckpointId id, ShardInfo shard, OutputStream out) throws IOException;

  /** Deletes the manifest, then the shards; does nothing if they do not exist. */
  void delete(CheckpointId id) throws IOException;

  /**
   * Deletes shards without a manifest that interrupted saves and deletions have left. Called after
   * each archived checkpoint. Other nodes may be writing shards, so only those that have not
   * changed for a safe time, such as two days, may be deleted. The default does nothing.
   */
  default void deleteUnfinished() throws IOException {}

  /**
   * Deletes shards without a manifest from a full archive, sooner than {@link #deleteUnfinished}.
   * Earlier uploads of the same node have ended; those of other nodes may still be running. The
   * default calls {@link #deleteUnfinished}.
   *
   * @param refused the checkpoint that did not fit; its upload will be repeated
   */
  default void deleteUnfinishedExcept(CheckpointId refused) throws IOException {
    deleteUnfinished();
  }

  /**
   * Returns true if several threads may call this archive at once. Then {@link
   * CheckpointStore#latest} does not wait for a running upload. The default is false.
   */
  default boolean isThreadSafe() {
    return false;
  }
}
