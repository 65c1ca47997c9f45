package io.quorate.replication.replica;

import io.quorate.core.NodeId;
import io.quorate.core.checksum.ChecksummedFile;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The generation of this replica's directory, and the highest generation that each peer has stated.
 * A directory takes a higher generation than its predecessors when it is new or is found to be an
 * old copy, and it advances while its data changes. A directory of a release without generations
 * has generation 0. Owned by the event loop.
 *
 * <p>The file {@code generations}:
 *
 * <pre>
 * 1 byte    version, 1
 * varint    count, then of each node, including this one: name (text), generation (8)
 * 4 bytes   CRC32C of all before
 * </pre>
 */
public final class DirectoryGenerationFile {
  private static final Logger log = LoggerFactory.getLogger(DirectoryGenerationFile.class);
  private static final int VERSION = 1;
  private static final int MAX_BYTES = 16 << 20;

  private final Storage storage;
  private final String path;
  private final NodeId self;
  private final Function<Runnable, CompletableFuture<?>> disk;
  private final Map<NodeId, Long> generations = new TreeMap<>();

  /** The last write that has begun or is queued. */
  private CompletableFuture<Void> saved = CompletableFuture.completedFuture(null);

  private boolean isWriteQueued;
  private boolean hasWriteFailed;
  private boolean isRenewed;

  /** The generation that was found at the start, or taken by the last renewal. */
  private long first;

  /** The highest own generation that this run has written. */
  private long stored;

  /**
   * Creates an empty record; call {@link #load} next.
   *
   * @param disk runs a blocking task; its future completes on the loop
   */
  DirectoryGenerationFile(
      Storage storage,
      String directory,
      NodeId self,
      Function<Runnable, CompletableFuture<?>> disk) {
    this.storage = storage;
    this.path = directory + "/generations";
    this.self = self;
    this.disk = disk;
  }

  /**
   * Reads the file, and gives a new or copied directory its generation. Blocks.
   *
   * @param startNumber the number of this start, which follows the wall time on such a directory
   */
  void load(Repair.DiskState state, long startNumber) {
    boolean isDamaged = false;
    try {
      read();
    } catch (CorruptionException | MalformedException e) {
      log.warn("damaged file replaced, the peers will state their generations path={}", path, e);
      generations.clear();
      isDamaged = true;
    }
    boolean isNew = state == Repair.DiskState.NEW && own() == 0;
    if (isDamaged || isNew || state == Repair.DiskState.OLD_COPY) {
      isRenewed = true;
      generations.put(self, Math.max(own() + 1, startNumber));
      ChecksummedFile.write(storage, path, encode());
    }
    first = own();
  }

  private void read() {
    Optional<ByteReader> content = ChecksummedFile.find(storage, path, MAX_BYTES);
    if (content.isEmpty()) {
      return;
    }
    ByteReader in = content.get();
    int version = in.uint8();
    if (version != VERSION) {
      throw new StorageException(
          path + " was written by a newer release, in form " + version + ": start that release");
    }
    for (int i = in.count(Long.BYTES, "nodes"); i > 0; i--) {
      generations.put(NodeId.of(in.text(64, "node")), in.int64());
    }
  }

  private ByteWriter encode() {
    ByteWriter out = new ByteWriter().int8(VERSION).varint(generations.size());
    generations.forEach((node, generation) -> out.text(node.value()).int64(generation));
    return out;
  }

  long own() {
    return of(self);
  }

  /** The generation before any {@link #advance} of this run, by which peers judge the directory. */
  long first() {
    return first;
  }

  /** The highest generation that a peer may remember, since a restart would find it again. */
  long durable() {
    return Math.max(first, stored);
  }

  /** Makes all earlier copies of this directory recognizable; completes as {@link #record} does. */
  CompletableFuture<Void> advance() {
    return record(self, own() + 1);
  }

  /** The highest known generation of {@code node}; 0 if none is known. */
  long of(NodeId node) {
    return generations.getOrDefault(node, 0L);
  }

  /** Returns whether the directory took its generation during this run: then it is the latest. */
  boolean isRenewed() {
    return isRenewed;
  }

  /** Gives this directory a generation above {@code other}; completes as {@link #record} does. */
  CompletableFuture<Void> renewAbove(long other) {
    isRenewed = true;
    first = Math.max(own(), other + 1);
    return record(self, other + 1);
  }

  /**
   * Raises the generation of {@code node}. Completes once the file is written or the write has
   * failed: replicas with a full disk must still sync, so that they can drop tombstones.
   */
  CompletableFuture<Void> record(NodeId node, long generation) {
    boolean isHigher = generation > of(node);
    if (isHigher) {
      generations.put(node, generation);
    }
    if ((isHigher || hasWriteFailed) && !isWriteQueued) {
      isWriteQueued = true;
      saved = saved.thenCompose(before -> write());
    }
    return saved;
  }

  private CompletableFuture<Void> write() {
    isWriteQueued = false;
    ByteWriter content = encode();
    long own = own();
    return disk.apply(() -> ChecksummedFile.write(storage, path, content))
        .handle((written, failure) -> {
          hasWriteFailed = failure != null;
          if (hasWriteFailed) {
            log.warn("generations of directories not stored path={}", path, failure);
          } else {
            stored = own;
          }
          return null;
        });
  }
}
