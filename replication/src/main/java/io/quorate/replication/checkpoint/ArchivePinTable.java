package io.quorate.replication.checkpoint;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.NoSuchFileException;
import java.util.List;
import java.util.Optional;

/**
 * The pins in an archive. They are small shards that no manifest names, so that every archive
 * stores them, and deletes them with their checkpoint. All methods block.
 *
 * <pre>
 * quorate-pin-N        change N of the pin, from 1 on: odd changes set it, even ones remove it
 * quorate-pin-N-HASH   a holder of that pin; HASH are the first 16 digits of this shard's SHA-256
 * </pre>
 *
 * <p>The content is the UTF-8 text {@code 1 ID N}, where 1 is the version. A holder's shard adds a
 * space and the holder, which is empty for an anonymous pin. An archive can only be asked for
 * shards of known content, and cannot delete a single one. So only their existence counts, and
 * writers that make the same change write the same bytes.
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

  /** True once the archive has reported a missing shard as its interface requires. */
  private volatile boolean namesMissingShards;

  ArchivePinTable(CheckpointArchive archive, ArchiveShardTransfer transfers) {
    this.archive = archive;
    this.transfers = transfers;
  }

  boolean isPinned(CheckpointId id) throws IOException {
    return changes(id) % 2 == 1;
  }

  boolean isPinnedBy(CheckpointId id, String holder) throws IOException {
    return isHeld(id, changes(id), holder);
  }

  /** Sets a pin. As on a node, only an anonymous pin takes over an existing one. */
  void pin(CheckpointId id, String holder) throws IOException {
    int changes = changes(id);
    if (changes % 2 == 0) {
      add(mark(id, changes + 1, Optional.of(holder)));
      add(mark(id, changes + 1, Optional.empty()));
    } else if (holder.isEmpty()) {
      add(mark(id, changes, Optional.of(holder)));
    }
  }

  /** Removes the pin of {@code holder}, or any pin if that is empty. */
  void unpin(CheckpointId id, String holder) throws IOException {
    int changes = changes(id);
    if (holder.isEmpty() ? changes % 2 == 1 : isHeld(id, changes, holder)) {
      add(mark(id, changes + 1, Optional.empty()));
    }
  }

  /** Returns whether a pin would remain after {@link #unpin} for each of {@code holders}. */
  boolean isPinnedExceptBy(CheckpointId id, List<String> holders) throws IOException {
    int changes = changes(id);
    for (String holder : holders) {
      if (holder.isEmpty() || isHeld(id, changes, holder)) {
        return false;
      }
    }
    return changes % 2 == 1;
  }

  private boolean isHeld(CheckpointId id, int changes, String holder) throws IOException {
    return changes % 2 == 1
        && exists(mark(id, changes, Optional.of(holder)))
        && !exists(mark(id, changes, Optional.of("")));
  }

  /** The number of the last change, found with O(log n) requests. */
  private int changes(CheckpointId id) throws IOException {
    int present = 0;
    int absent = 1;
    while (exists(mark(id, absent, Optional.empty()))) {
      present = absent;
      absent = Math.multiplyExact(absent, 2);
    }
    while (absent - present > 1) {
      int middle = (present + absent) >>> 1;
      if (exists(mark(id, middle, Optional.empty()))) {
        present = middle;
      } else {
        absent = middle;
      }
    }
    return present;
  }

  private static Mark mark(CheckpointId id, int change, Optional<String> holder) {
    String text = "1 " + id + " " + change + holder.map(its -> " " + its).orElse("");
    byte[] content = text.getBytes(StandardCharsets.UTF_8);
    ShardInfo plain = ShardDigest.of("quorate-pin-" + change, content);
    String name =
        plain.name() + (holder.isEmpty() ? "" : "-" + plain.sha256().substring(0, HASH_DIGITS));
    return new Mark(
        id, new ShardInfo(name, plain.bytes(), plain.crc32c(), plain.sha256()), content);
  }

  /** Compares only the length, since damage must not remove a pin. */
  private boolean exists(Mark mark) throws IOException {
    return storedBytes(mark) == mark.content.length;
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
