package io.quorate.replication.checkpoint;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.NoSuchFileException;
import java.util.HexFormat;
import java.util.OptionalInt;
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
 * quorate-pin-S-N           change N of slot S, both from 1 on: odd changes pin, even ones unpin
 * quorate-pin-S-HASH        the holder of slot S; HASH are the first 16 digits of its SHA-256
 * quorate-pin-S-claim-P-D   a holder claims slot S; D is digit P of its HASH, from 0 on, modulo 4
 * quorate-pin-S-skipped     later slots may be in use, even if slot S has no holder
 * </pre>
 *
 * <p>The content is the UTF-8 text {@code 1 ID S}, where 1 is the version, and then a space and
 * {@code N}, {@code holder HOLDER}, {@code claim-P-D} or {@code skipped}. The holder of an
 * anonymous pin is empty. An archive can only be asked for shards of known content, and cannot
 * delete a single one. So only their existence counts, and writers that make the same change write
 * the same bytes.
 *
 * <p>Shards have no conditional write either. To claim a slot, a holder writes the first six digits
 * of its HASH modulo 4, and after each one searches for the three other digits of that place. At
 * the first place where two holders differ, at least one finds the other's digit, and moves to a
 * later slot. Two holders share a slot only if their first pins overlap in time and all six digits
 * agree, as they do for one pair in 4,096.
 */
final class ArchivePinTable {
  private static final int HASH_DIGITS = 16;
  private static final int CLAIM_PLACES = 6;
  private static final int CLAIM_BASE = 4;

  /**
   * Only pins are read although they may be missing, so a user's archive may throw any exception
   * for them. A shard then counts as missing if this many reads fail while its manifest is
   * readable.
   */
  private static final int DOUBTFUL_READS = 5;

  private record Mark(CheckpointId id, ShardInfo shard, byte[] content) {}

  /** A slot with a holder, or else the first free one. */
  private record Slot(int number, boolean hasHolder) {}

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
    for (Slot slot = first(id); slot.hasHolder; slot = after(id, slot.number)) {
      if (changes(id, slot.number) % 2 == 1 && !belongsTo(id, slot.number, ignored)) {
        return true;
      }
    }
    return false;
  }

  /** A holder may have several slots, if several nodes have claimed one in its name at once. */
  boolean isPinnedBy(CheckpointId id, String holder) throws IOException {
    for (Slot slot = first(id); slot.hasHolder; slot = after(id, slot.number)) {
      if (exists(holderMark(id, slot.number, holder)) && changes(id, slot.number) % 2 == 1) {
        return true;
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
    Slot slot = first(id);
    for (; slot.hasHolder; slot = after(id, slot.number)) {
      if (exists(holderMark(id, slot.number, holder))) {
        if (overridesUnpin) {
          set(id, slot.number, true);
        }
        return;
      }
    }
    int own = claimFrom(id, slot.number, holder);
    // The holder first: a slot without one could not be unpinned by name.
    add(holderMark(id, own, holder));
    add(changeMark(id, own, 1));
  }

  void unpin(CheckpointId id, Set<String> holders) throws IOException {
    if (holders.isEmpty()) {
      return;
    }
    for (Slot slot = first(id); slot.hasHolder; slot = after(id, slot.number)) {
      if (belongsTo(id, slot.number, holders)) {
        set(id, slot.number, false);
      }
    }
  }

  void unpinAllExcept(CheckpointId id, Set<String> kept) throws IOException {
    for (Slot slot = first(id); slot.hasHolder; slot = after(id, slot.number)) {
      if (!belongsTo(id, slot.number, kept)) {
        set(id, slot.number, false);
      }
    }
  }

  private Slot first(CheckpointId id) throws IOException {
    return after(id, 0);
  }

  private Slot after(CheckpointId id, int previous) throws IOException {
    int slot = previous + 1;
    for (; !exists(changeMark(id, slot, 1)); slot++) {
      if (!exists(skipMark(id, slot))) {
        return new Slot(slot, false);
      }
    }
    return new Slot(slot, true);
  }

  /** Returns the first slot from {@code free} on that no other holder can take any more. */
  private int claimFrom(CheckpointId id, int free, String holder) throws IOException {
    int slot = free;
    OptionalInt lostWith = claim(id, slot, holder);
    while (lostWith.isPresent()) {
      // Both holders may have lost. Their digits differ, so they do not meet at the next slot.
      for (int skips = 0; skips <= lostWith.getAsInt(); skips++) {
        add(skipMark(id, slot++));
      }
      lostWith = claim(id, slot, holder);
    }
    return slot;
  }

  /** Returns the holder's digit at the first place that has another digit too, if there is one. */
  private OptionalInt claim(CheckpointId id, int slot, String holder) throws IOException {
    String hash = holderMark(id, slot, holder).shard.sha256();
    for (int place = 0; place < CLAIM_PLACES; place++) {
      int own = HexFormat.fromHexDigit(hash.charAt(place)) % CLAIM_BASE;
      add(claimMark(id, slot, place, own));
      for (int other = 0; other < CLAIM_BASE; other++) {
        if (other != own && exists(claimMark(id, slot, place, other))) {
          return OptionalInt.of(own);
        }
      }
    }
    return OptionalInt.empty();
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

  private static Mark claimMark(CheckpointId id, int slot, int place, int digit) {
    String text = "claim-" + place + "-" + digit;
    return mark(id, slot, text, text);
  }

  private static Mark skipMark(CheckpointId id, int slot) {
    return mark(id, slot, "skipped", "skipped");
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
