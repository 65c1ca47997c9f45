package io.quorate.replication.checkpoint;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.NoSuchFileException;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The pins in an archive. They are small shards that no manifest names, so that every archive
 * stores them, and deletes them with their checkpoint. All methods block.
 *
 * <p>Each holder of a checkpoint has a numbered slot of its own, so a change of one holder's pin
 * leaves the others alone. A holder takes the first free slot, and keeps it after an unpin.
 *
 * <pre>
 * quorate-pin-S-N      change N of slot S, both from 1 on: odd changes pin, even ones unpin
 * quorate-pin-S-HASH   the holder of slot S; HASH are the first 16 digits of this shard's SHA-256
 * </pre>
 *
 * <p>The content is the UTF-8 text {@code 1 ID S N} or {@code 1 ID S holder HOLDER}, where 1 is the
 * version. The holder of an anonymous pin is empty. An archive can only be asked for shards of
 * known content, and cannot delete a single one. So only their existence counts, and writers that
 * make the same change write the same bytes. Shards have no conditional write either: two holders
 * share a slot if their first pins of a checkpoint overlap in time.
 */
final class ArchivePinTable {
  private static final int HASH_DIGITS = 16;

  /**
   * Only pins are read although they may be missing, so a user's archive may throw any exception
   * for them. A shard then counts as missing if this many reads fail while its manifest is
   * readable.
   */
  private static final int DOUBTFUL_READS = 5;

  private record Mark(CheckpointId id, ShardInfo shard, byte[] content) {}

  private final CheckpointArchive archive;
  private final ArchiveShardTransfer transfers;
  private final AtomicLong reads = new AtomicLong();

  /** True once the archive has reported a missing shard as its interface requires. */
  private volatile boolean namesMissingShards;

  ArchivePinTable(CheckpointArchive archive, ArchiveShardTransfer transfers) {
    this.archive = archive;
    this.transfers = transfers;
  }

  /** The number of completed searches for a shard. Thread-safe. */
  long reads() {
    return reads.get();
  }

  /** Returns whether {@code id} has a pin of any holder that is not {@code ignored}. */
  boolean isPinned(CheckpointId id, Set<String> ignored) throws IOException {
    for (int slot = 1; isTaken(id, slot); slot++) {
      if (changes(id, slot) % 2 == 1 && !belongsTo(id, slot, ignored)) {
        return true;
      }
    }
    return false;
  }

  boolean isPinnedBy(CheckpointId id, String holder) throws IOException {
    for (int slot = 1; isTaken(id, slot); slot++) {
      if (exists(holderMark(id, slot, holder))) {
        return changes(id, slot) % 2 == 1;
      }
    }
    return false;
  }

  /**
   * Sets the pin of {@code holder}.
   *
   * @param overridesUnpin false if a pin that was removed in the archive stays removed
   */
  void pin(CheckpointId id, String holder, boolean overridesUnpin) throws IOException {
    int slot = 1;
    for (; isTaken(id, slot); slot++) {
      if (exists(holderMark(id, slot, holder))) {
        if (overridesUnpin) {
          set(id, slot, true);
        }
        return;
      }
    }
    // The holder first: a slot without one could not be unpinned by name.
    add(holderMark(id, slot, holder));
    add(changeMark(id, slot, 1));
  }

  void unpin(CheckpointId id, Set<String> holders) throws IOException {
    for (int slot = 1; !holders.isEmpty() && isTaken(id, slot); slot++) {
      if (belongsTo(id, slot, holders)) {
        set(id, slot, false);
      }
    }
  }

  void unpinAllExcept(CheckpointId id, Set<String> kept) throws IOException {
    for (int slot = 1; isTaken(id, slot); slot++) {
      if (!belongsTo(id, slot, kept)) {
        set(id, slot, false);
      }
    }
  }

  private boolean isTaken(CheckpointId id, int slot) throws IOException {
    return exists(changeMark(id, slot, 1));
  }

  private boolean belongsTo(CheckpointId id, int slot, Set<String> holders) throws IOException {
    for (String holder : holders) {
      if (exists(holderMark(id, slot, holder))) {
        return true;
      }
    }
    return false;
  }

  private void set(CheckpointId id, int slot, boolean isPinned) throws IOException {
    int changes = changes(id, slot);
    if ((changes % 2 == 1) != isPinned) {
      add(changeMark(id, slot, changes + 1));
    }
  }

  /** The number of the last change of a taken slot, found with O(log n) requests. */
  private int changes(CheckpointId id, int slot) throws IOException {
    int present = 1;
    int absent = 2;
    while (exists(changeMark(id, slot, absent))) {
      present = absent;
      absent = Math.multiplyExact(absent, 2);
    }
    while (absent - present > 1) {
      int middle = (present + absent) >>> 1;
      if (exists(changeMark(id, slot, middle))) {
        present = middle;
      } else {
        absent = middle;
      }
    }
    return present;
  }

  private static Mark changeMark(CheckpointId id, int slot, int change) {
    return mark(id, slot, String.valueOf(change), String.valueOf(change));
  }

  private static Mark holderMark(CheckpointId id, int slot, String holder) {
    String text = "holder " + holder;
    String hash = mark(id, slot, "holder", text).shard.sha256();
    return mark(id, slot, hash.substring(0, HASH_DIGITS), text);
  }

  private static Mark mark(CheckpointId id, int slot, String suffix, String text) {
    byte[] content = ("1 " + id + " " + slot + " " + text).getBytes(StandardCharsets.UTF_8);
    return new Mark(id, ShardDigest.of("quorate-pin-" + slot + "-" + suffix, content), content);
  }

  /** Compares only the length, since damage must not remove a pin. */
  private boolean exists(Mark mark) throws IOException {
    boolean exists = storedBytes(mark) == mark.content.length;
    reads.incrementAndGet();
    return exists;
  }

  /** The length of the stored shard, or any larger number if it is too long; 0 if it is missing. */
  private long storedBytes(Mark mark) throws IOException {
    for (int attempt = 0; attempt < DOUBTFUL_READS; attempt++) {
      LimitedCounter counter = new LimitedCounter(mark.content.length);
      try {
        transfers.download(mark.id, mark.shard, counter);
        return counter.bytes;
      } catch (FileNotFoundException | NoSuchFileException e) {
        namesMissingShards = true;
        return counter.bytes;
      } catch (IOException | RuntimeException e) {
        if (counter.bytes > mark.content.length) {
          return counter.bytes;
        } else if (namesMissingShards) {
          throw new IOException("cannot read the pin of " + mark.id + ": " + e, e);
        }
        archive.readManifest(mark.id); // throws during an outage
      }
    }
    return 0;
  }

  private void add(Mark mark) throws IOException {
    long storedBytes = storedBytes(mark);
    if (storedBytes == 0) {
      transfers.upload(mark.id, mark.shard, ShardSource.of(mark.content));
    } else if (storedBytes != mark.content.length) {
      // An archive that ignores the names of shards would overwrite the checkpoint.
      throw new IOException(
          "the archive returns another shard for " + mark.shard.name() + " of " + mark.id);
    }
  }

  /** Counts bytes, and ends a download that exceeds the limit. */
  private static final class LimitedCounter extends OutputStream {
    private final long limit;
    private long bytes;

    LimitedCounter(long limit) {
      this.limit = limit;
    }

    @Override
    public void write(int value) throws IOException {
      if (++bytes > limit) {
        throw new IOException("the shard is too long for a pin");
      }
    }
  }
}
