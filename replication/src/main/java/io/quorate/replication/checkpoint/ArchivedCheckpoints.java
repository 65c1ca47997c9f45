package io.quorate.replication.checkpoint;

import io.quorate.core.codec.MalformedException;
import io.quorate.core.storage.StorageException;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The checkpoints in an archive, by job. All methods block and belong to one thread at a time. */
final class ArchivedCheckpoints {
  private static final Logger log = LoggerFactory.getLogger(ArchivedCheckpoints.class);

  /** Each failure may take as long as the archive's time-out, and uploads wait meanwhile. */
  private static final int MAX_FAILURES = 3;

  /** Not a possible name of a job. */
  private static final String UNREADABLE = " ";

  private final CheckpointArchive archive;
  private final int keepLast;

  /** Job of each checkpoint in the archive whose manifest was read. */
  private final Map<CheckpointId, String> jobs = new TreeMap<>();

  /**
   * Attempts to delete checkpoints that may still have objects. The manifest is deleted first, so
   * {@link CheckpointArchive#list} may no longer return them.
   */
  private final Map<CheckpointId, Integer> deletions = new TreeMap<>();

  ArchivedCheckpoints(CheckpointArchive archive, int keepLast) {
    this.archive = archive;
    this.keepLast = keepLast;
  }

  List<CheckpointId> newestFirst() throws IOException {
    // Some servers list a key twice. The second entry would be deleted as an old checkpoint.
    return archive.list().stream().distinct().sorted(Comparator.reverseOrder()).toList();
  }

  /**
   * Reads a manifest.
   *
   * @throws StorageException if the manifest is damaged or was written by a newer release
   */
  CheckpointInfo info(CheckpointId id) throws IOException {
    byte[] manifest = archive.readManifest(id);
    if (ManifestCodec.isNewer(manifest)) {
      throw new StorageException(
          "archived checkpoint " + id + " was written by a newer release; update this node");
    }
    CheckpointInfo info;
    try {
      info = ManifestCodec.INSTANCE.decode(manifest);
    } catch (MalformedException e) {
      throw damaged("manifest of archived checkpoint " + id + " is damaged: " + e.getMessage());
    }
    if (!info.id().equals(id)) {
      throw damaged("archived checkpoint " + id + " has the manifest of " + info.id());
    }
    return info;
  }

  /**
   * Reads back a manifest that was just written: some servers and proxies confirm an upload that
   * they have altered or discarded.
   *
   * @throws IOException if the manifest is missing or differs
   */
  void requireStored(CheckpointInfo info, byte[] manifest) throws IOException {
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

  static StorageException damaged(String problem) {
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
      } catch (FileNotFoundException | NoSuchFileException | StorageException e) {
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
   * @param isPinned selects older checkpoints that stay
   * @throws IOException the first failure
   */
  void deleteOld(CheckpointInfo uploaded, Predicate<CheckpointId> isPinned) throws IOException {
    String job = Retention.jobOf(uploaded);
    List<CheckpointId> ids = newestFirst();
    jobs.keySet().retainAll(ids);
    List<IOException> failures = new ArrayList<>();
    int kept = 0;
    for (CheckpointId id : ids) {
      try {
        if (jobOf(id).equals(job) && ++kept > keepLast) {
          deletions.putIfAbsent(id, 0);
        }
      } catch (IOException e) {
        failures.add(e);
        if (failures.size() == MAX_FAILURES) {
          break;
        }
      }
    }
    // A checkpoint may have been pinned since its deletion failed.
    deletions.keySet().removeIf(id -> isPinned.test(id) && ids.contains(id));
    if (deletions.containsKey(uploaded.id())) {
      log.warn(
          "deleting a checkpoint right after its upload because the archive has newer ones; check"
              + " whether another node saves the same job id={} newest={}",
          uploaded.id(),
          ids.stream().findFirst().orElse(uploaded.id()));
    }
    List<CheckpointId> leastTriedFirst = new ArrayList<>(deletions.keySet());
    leastTriedFirst.sort(Comparator.comparing(deletions::get));
    for (CheckpointId id : leastTriedFirst) {
      deletions.merge(id, 1, Integer::sum);
      try {
        archive.delete(id);
        deletions.remove(id);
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
