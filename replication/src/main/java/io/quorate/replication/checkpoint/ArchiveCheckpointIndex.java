package io.quorate.replication.checkpoint;

import io.quorate.core.codec.MalformedException;
import io.quorate.core.storage.StorageException;
import java.io.ByteArrayOutputStream;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The checkpoints in an archive, by job. {@link #newestFirst}, {@link #highestSequence}, {@link
 * #info}, {@link #hasRows}, {@link #rowsOf}, {@link #read} and {@link #markIntact} are as
 * thread-safe as the archive; the other methods belong to one thread at a time.
 */
final class ArchiveCheckpointIndex {
  private static final Logger log = LoggerFactory.getLogger(ArchiveCheckpointIndex.class);

  /** Each failure may take as long as the archive's time-out, and uploads wait meanwhile. */
  private static final int MAX_FAILURES = 3;

  /** The pins of other nodes that are read again after each upload. */
  private static final int MAX_REREAD_PINS = 16;

  /** Not a possible name of a job. */
  private static final String UNREADABLE = " ";

  /** Finds the pins of archived checkpoints, which may take requests. */
  interface PinLookup {
    boolean isPinned(CheckpointId id) throws IOException;
  }

  private final CheckpointArchive archive;
  private final ArchiveShardTransfer transfers;
  private final ArchivePinTable pins;
  private final int keepLast;

  /** Job of each checkpoint in the archive whose manifest was read. */
  private final Map<CheckpointId, String> jobs = new TreeMap<>();

  /** Checkpoints in the archive whose unusable manifest was logged. */
  private final Set<CheckpointId> reported = new TreeSet<>();

  /**
   * Attempts to delete checkpoints that may still have objects. The manifest is deleted first, so
   * {@link CheckpointArchive#list} may no longer return them. An old checkpoint with a pin in the
   * archive stays here too, since any node may remove that pin.
   */
  private final Map<CheckpointId, Integer> deletions = new TreeMap<>();

  /** Checkpoints of the last list that this store has uploaded, or read and found intact. */
  private final Map<CheckpointId, CheckpointInfo> intact = new ConcurrentSkipListMap<>();

  /** The highest sequence in any list; 0 if all were empty, and -1 before the first. */
  private final AtomicLong highestSequence = new AtomicLong(-1);

  ArchiveCheckpointIndex(CheckpointArchive archive, ArchiveShardTransfer transfers, int keepLast) {
    this.archive = archive;
    this.transfers = transfers;
    this.pins = new ArchivePinTable(archive, transfers);
    this.keepLast = keepLast;
  }

  ArchivePinTable pins() {
    return pins;
  }

  ArchiveShardTransfer transfers() {
    return transfers;
  }

  List<CheckpointId> newestFirst() throws IOException {
    // Some servers list a key twice. The second entry would be deleted as an old checkpoint.
    List<CheckpointId> ids =
        archive.list().stream().distinct().sorted(Comparator.reverseOrder()).toList();
    highestSequence.accumulateAndGet(ids.isEmpty() ? 0 : ids.get(0).sequence(), Math::max);
    intact.keySet().retainAll(new TreeSet<>(ids));
    return ids;
  }

  /** Returns the highest sequence ever listed, even if damaged; empty before the first list. */
  OptionalLong highestSequence() {
    long highest = highestSequence.get();
    return highest < 0 ? OptionalLong.empty() : OptionalLong.of(highest);
  }

  /**
   * Reads a manifest, and returns it as the nodes have it.
   *
   * @throws StorageException if the manifest is damaged or was written by a newer release
   */
  CheckpointInfo info(CheckpointId id) throws IOException {
    return ArchiveRowIndex.plain(stored(id));
  }

  /** Reads the index of a checkpoint's embedding rows; empty if it was archived without any. */
  Optional<ArchiveRowIndex> rowsOf(CheckpointId id) throws IOException {
    Optional<ShardInfo> index = ArchiveRowIndex.shardIn(stored(id));
    return index.isEmpty()
        ? Optional.empty()
        : Optional.of(ArchiveRowIndex.decode(read(id, index.get())));
  }

  /** Returns whether the manifest in the archive names embedding rows. */
  boolean hasRows(CheckpointId id) throws IOException {
    return ArchiveRowIndex.shardIn(stored(id)).isPresent();
  }

  /** Returns whether {@code info} has embedding rows, and its manifest in the archive has none. */
  boolean lacksRows(CheckpointInfo info) throws IOException {
    return ArchiveRowIndex.snapshotOf(info).isPresent() && !hasRows(info.id());
  }

  /** The newest checkpoint of {@code job} that was archived with embedding rows. */
  Optional<CheckpointId> newestWithRows(String job) throws IOException {
    for (CheckpointId id : newestFirst()) {
      if (jobOf(id).equals(job) && hasRows(id)) {
        return Optional.of(id);
      }
    }
    return Optional.empty();
  }

  /** Reads and verifies a shard that fits into memory. */
  byte[] read(CheckpointId id, ShardInfo shard) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream(Math.toIntExact(shard.bytes()));
    transfers.download(id, shard, out);
    byte[] bytes = out.toByteArray();
    requireIntact(id, shard, ShardDigest.of(shard.name(), bytes));
    return bytes;
  }

  private CheckpointInfo stored(CheckpointId id) throws IOException {
    byte[] manifest = archive.readManifest(id);
    if (ManifestCodec.isNewer(manifest)) {
      throw new StorageException(
          "archived checkpoint " + id + " was written by a newer release; update this node");
    }
    CheckpointInfo info;
    try {
      info = ManifestCodec.INSTANCE.decode(manifest);
    } catch (MalformedException e) {
      throw damaged(
          "manifest of archived checkpoint "
              + id
              + " is damaged; if this repeats, delete the manifest in the archive: "
              + e.getMessage());
    }
    if (!info.id().equals(id)) {
      throw damaged("archived checkpoint " + id + " has the manifest of " + info.id());
    }
    return info;
  }

  /**
   * Writes the manifest of a checkpoint whose shards are uploaded.
   *
   * @return false if the archive has a different checkpoint with this id
   */
  boolean commit(CheckpointInfo info) throws IOException {
    byte[] manifest = ManifestCodec.INSTANCE.encode(info);
    if (archive.writeManifest(info.id(), manifest)) {
      requireStored(info, manifest);
    } else if (!isStored(info)) {
      return false;
    }
    markIntact(info);
    return true;
  }

  /** Records that all shards of a checkpoint were uploaded or downloaded. */
  void markIntact(CheckpointInfo info) {
    intact.put(info.id(), ArchiveRowIndex.plain(info));
  }

  /** Compares with an existing manifest. A damaged one throws: it may be damaged in transit. */
  private boolean isStored(CheckpointInfo info) throws IOException {
    boolean isSame = false;
    try {
      isSame = info(info.id()).equals(ArchiveRowIndex.plain(info));
      return isSame;
    } finally {
      if (!isSame) {
        // Another writer may be ahead, and later saves need larger ids.
        newestFirst();
      }
    }
  }

  /**
   * Reads back a manifest that was just written: some servers and proxies confirm an upload that
   * they have altered or discarded.
   *
   * @throws IOException if the manifest is missing or differs
   */
  private void requireStored(CheckpointInfo info, byte[] manifest) throws IOException {
    byte[] stored;
    try {
      stored = archive.readManifest(info.id());
    } catch (FileNotFoundException | NoSuchFileException e) {
      throw new IOException(
          "the archive confirmed the manifest but does not have it; check its endpoint and proxy",
          e);
    } catch (IOException e) {
      // The upload was confirmed. The deletion of old checkpoints reads again and reports this.
      return;
    }
    if (!Arrays.equals(manifest, stored)) {
      throw new IOException(
          "the archive has altered the manifest; check that the server supports the encoding and"
              + " checksums of the client");
    }
    jobs.put(info.id(), Retention.jobOf(info));
  }

  static void requireIntact(CheckpointId id, ShardInfo expected, ShardInfo found) {
    if (!found.equals(expected)) {
      throw damaged("shard " + expected.name() + " of archived checkpoint " + id + " is damaged");
    }
  }

  private static StorageException damaged(String problem) {
    return new StorageException(StorageException.Problem.DAMAGED, problem);
  }

  /** Returns true if a checkpoint cannot be read because its objects are damaged or missing. */
  static boolean isDamage(Exception failure) {
    return failure instanceof FileNotFoundException
        || failure instanceof NoSuchFileException
        || (failure instanceof StorageException storage
            && storage.problem() == StorageException.Problem.DAMAGED);
  }

  /** Returns the checkpoint's job, or a name that no job has if the manifest cannot be used. */
  String jobOf(CheckpointId id) throws IOException {
    String job = jobs.get(id);
    if (job == null) {
      try {
        job = Retention.jobOf(info(id));
      } catch (FileNotFoundException | NoSuchFileException e) {
        return UNREADABLE;
      } catch (StorageException e) {
        if (reported.add(id)) {
          log.warn(
              "archived checkpoint is not deleted while its manifest is unusable reason={}",
              e.getMessage());
        }
        // Not remembered: the next download may be intact.
        return UNREADABLE;
      }
      jobs.put(id, job);
    }
    return job;
  }

  /**
   * Deletes all but the newest {@code keepLast} checkpoints of the job of {@code uploaded}, and
   * continues deletions that have failed before. A checkpoint that cannot be read or deleted does
   * not keep others.
   *
   * @param isPinned selects older checkpoints that stay, besides those that {@code lookup} finds
   * @throws IOException the first failure
   */
  void deleteOld(CheckpointInfo uploaded, Predicate<CheckpointId> isPinned, PinLookup lookup)
      throws IOException {
    String job = Retention.jobOf(uploaded);
    List<CheckpointId> ids = newestFirst();
    List<IOException> failures = new ArrayList<>();
    List<CheckpointId> own = select(job, ids, failures);
    own.stream().skip(keepLast).forEach(old -> deletions.putIfAbsent(old, 0));
    // A checkpoint may have been pinned since its deletion failed.
    deletions.keySet().removeIf(old -> isPinned.test(old) && ids.contains(old));
    CheckpointId id = uploaded.id();
    CheckpointId newest = own.isEmpty() ? id : own.get(0);
    if (deletions.containsKey(id) && !lookup.isPinned(id)) {
      log.warn(
          "deleting a checkpoint right after its upload because the archive has newer ones; check"
              + " whether another node saves the same job id={} newest={}",
          id,
          newest);
    } else if (newest.compareTo(id) > 0
        && !newest.origin().equals(id.origin())
        && !isPinned.test(id)) {
      log.warn(
          "another node has archived a newer checkpoint of this job, from which a restart will"
              + " resume; stop one of the writers and save again id={} newest={}",
          id,
          newest);
    }
    continueDeletions(ids, lookup, failures);
  }

  /**
   * Frees space in a full archive: deletes the oldest checkpoint of {@code job}, and all beyond
   * {@code keepLast}. The newest intact checkpoint, newer ones and pinned ones stay.
   */
  void deleteOldest(String job, Predicate<CheckpointId> isPinned, PinLookup lookup)
      throws IOException {
    List<IOException> failures = new ArrayList<>();
    List<CheckpointId> ids = newestFirst();
    List<CheckpointId> own = select(job, ids, failures);
    int newestIntact = 0;
    while (newestIntact < own.size() - 1 && !isIntact(own.get(newestIntact), true)) {
      newestIntact++;
    }
    deletions.keySet().removeAll(own);
    boolean isFirst = true;
    for (int i = own.size() - 1; i > newestIntact; i--) {
      if ((isFirst || i >= keepLast) && !lookup.isPinned(own.get(i))) {
        log.warn("deleting an old checkpoint because the archive is full id={}", own.get(i));
        deletions.put(own.get(i), 0);
        isFirst = false;
      }
    }
    deletions.keySet().removeIf(isPinned);
    continueDeletions(ids, lookup, failures);
  }

  /** Reads every byte of a checkpoint, unless it is known to be intact. */
  private boolean isIntact(CheckpointId id, boolean withRows) throws IOException {
    return intact.containsKey(id) || verify(id, withRows);
  }

  /** Reads every byte of a checkpoint, and returns whether it is intact. */
  boolean verify(CheckpointId id, boolean withRows) throws IOException {
    intact.remove(id);
    try {
      CheckpointInfo info = info(id);
      List<ShardInfo> shards = new ArrayList<>(info.shards());
      if (withRows && ArchiveRowIndex.snapshotOf(info).isPresent()) {
        rowsOf(id).ifPresent(rows -> shards.addAll(rows.parts()));
      }
      for (ShardInfo shard : shards) {
        ShardDigest digest = new ShardDigest();
        transfers.download(id, shard, digest);
        requireIntact(id, shard, digest.finish(shard.name()));
      }
      markIntact(info);
      return true;
    } catch (FileNotFoundException | NoSuchFileException | StorageException e) {
      log.error("archived checkpoint unusable id={}", id, e);
      return false;
    }
  }

  /**
   * Returns whether a listed checkpoint is an intact copy of {@code local}. The id may belong to
   * another writer, and the archive may have lost objects.
   *
   * @param isOwn true if this node has saved the checkpoint. Then a shard that cannot be read
   *     counts as damaged. Other nodes may lack the right to upload, and get the exception. They do
   *     not read the embedding rows, which would multiply a large download
   * @throws IOException if the manifest cannot be read: an upload would not replace it
   */
  boolean hasIntact(CheckpointInfo local, boolean isOwn) throws IOException {
    // A node of 0.4.0 has downloaded the index of the rows as one more shard.
    CheckpointInfo plain = ArchiveRowIndex.plain(local);
    if (plain.equals(intact.get(local.id()))) {
      return true;
    }
    try {
      if (!info(local.id()).equals(plain)) {
        return false;
      }
    } catch (FileNotFoundException | NoSuchFileException e) {
      return false;
    }
    try {
      return isIntact(local.id(), isOwn);
    } catch (IOException e) {
      if (!isOwn) {
        throw e;
      }
      log.warn("archived checkpoint not verified id={} reason={}", local.id(), e.toString());
      return false;
    }
  }

  /** Returns the ids that belong to {@code job}, and adds failed reads to {@code failures}. */
  private List<CheckpointId> select(
      String job, List<CheckpointId> ids, List<IOException> failures) {
    Set<CheckpointId> listed = new TreeSet<>(ids);
    jobs.keySet().retainAll(listed);
    reported.retainAll(listed);
    List<CheckpointId> own = new ArrayList<>();
    for (CheckpointId id : ids) {
      try {
        if (jobOf(id).equals(job)) {
          own.add(id);
        }
      } catch (IOException e) {
        failures.add(e);
        if (failures.size() == MAX_FAILURES) {
          break;
        }
      }
    }
    return own;
  }

  /** Runs the pending deletions, and then throws the first of all {@code failures}. */
  private void continueDeletions(
      List<CheckpointId> ids, PinLookup lookup, List<IOException> failures) throws IOException {
    Set<CheckpointId> listed = new TreeSet<>(ids);
    List<CheckpointId> leastTriedFirst = new ArrayList<>(deletions.keySet());
    leastTriedFirst.sort(Comparator.comparing(deletions::get));
    int rereadPins = 0;
    for (CheckpointId id : leastTriedFirst) {
      boolean isRepeated = deletions.merge(id, 1, Integer::sum) > 1;
      try {
        // Without its manifest, a checkpoint is gone, whatever a half-done deletion has left.
        if (!listed.contains(id) || !lookup.isPinned(id)) {
          archive.delete(id);
          deletions.remove(id);
        } else if (isRepeated && ++rereadPins == MAX_REREAD_PINS) {
          break;
        }
      } catch (IOException e) {
        failures.add(e);
        if (failures.size() >= MAX_FAILURES) {
          break;
        }
      }
    }
    if (!failures.isEmpty()) {
      throw failures.get(0);
    }
  }
}
