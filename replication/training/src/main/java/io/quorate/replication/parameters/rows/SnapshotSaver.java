package io.quorate.replication.parameters.rows;

import io.quorate.core.storage.StorageException;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.ParameterResponse;
import io.quorate.replication.parameters.core.SnapshotId;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.Executor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Saves snapshots of one node's rows: one snapshot at a time, each slot when it reaches the
 * snapshot. Owned by the rows' thread; another thread waits for the disk.
 */
final class SnapshotSaver {
  private static final Logger log = LoggerFactory.getLogger(SnapshotSaver.class);

  private final ParameterJobSettings job;
  private final SnapshotFileStore files;
  private final Executor rows;
  private final Executor disk;

  /** The snapshot that was saved or restored last. A slot may have passed other snapshots since. */
  private Optional<SnapshotId> last = Optional.empty();

  private Optional<SnapshotFileStore.Writer> writer = Optional.empty();

  /** Snapshots that are being written to disk, and the reasons why others could not be saved. */
  private final Set<SnapshotId> forced = new TreeSet<>();

  private final Map<SnapshotId, String> unsaved = new TreeMap<>();

  SnapshotSaver(ParameterJobSettings job, SnapshotFileStore files, Executor rows, Executor disk) {
    this.job = job;
    this.files = files;
    this.rows = rows;
    this.disk = disk;
  }

  /** Continues from {@code base}, to which the rows were reset. */
  void restored(SnapshotId base) {
    last = Optional.of(base);
  }

  /** Discards the state, since all rows are dropped. */
  void reset() {
    writer.ifPresent(SnapshotFileStore.Writer::abandon);
    writer = Optional.empty();
    last = Optional.empty();
  }

  /** Saves {@code slot} at snapshot {@code id}, unless it was saved before. */
  void add(RowSlot slot, SnapshotId id, byte[] placement) {
    if (slot.tables[0].has(id)) {
      return;
    }
    if (forced.contains(id) || unsaved.containsKey(id) || !files.slots(id).isEmpty()) {
      // The file is complete or has failed, and a second one would lack the earlier slots. The next
      // snapshot has all rows of this slot.
      slot.snapshot(id);
      return;
    }
    if (writer.isPresent() && !writer.get().id().equals(id)) {
      // Not requested yet, but the next snapshot contains only the changes since this one.
      finish();
    }
    try {
      if (writer.isEmpty()) {
        writer = Optional.of(files.write(id, before(slot), placement));
      }
      writer.get().add(slot);
    } catch (StorageException e) {
      writer.ifPresentOrElse(now -> giveUp(now, e), () -> failed(id, e));
    }
    slot.snapshot(id);
  }

  /**
   * The snapshot to which a file that begins with {@code slot} can refer. Empty if the slot has
   * passed another snapshot last, or if the changes outweigh the rows.
   */
  private Optional<SnapshotId> before(RowSlot slot) {
    return last.filter(slot.tables[0]::isNewest).filter(files::isBase);
  }

  /** The answer for a completed snapshot; empty if it is not complete. */
  Optional<ParameterResponse> finished(SnapshotId id) {
    if (!files.slots(id).isEmpty()) {
      return Optional.of(new ParameterResponse.Written(files.slots(id)));
    }
    return forced.contains(id)
        ? Optional.of(new ParameterResponse.Later("snapshot " + id + " is being saved"))
        : Optional.empty();
  }

  /** Completes the snapshot, and returns its state. */
  ParameterResponse finish(SnapshotId id) {
    finish();
    return unsaved.containsKey(id)
        ? new ParameterResponse.Refused(unsaved.get(id))
        : finished(id).orElseGet(() -> new ParameterResponse.Written(files.slots(id)));
  }

  /** Passes the snapshot to the disk's thread, so that requests for rows need not wait. */
  private void finish() {
    if (writer.isEmpty()) {
      return;
    }
    SnapshotFileStore.Writer whole = writer.get();
    writer = Optional.empty();
    last = Optional.of(whole.id());
    try {
      whole.end();
    } catch (StorageException e) {
      giveUp(whole, e);
      return;
    }
    forced.add(whole.id());
    disk.execute(() -> {
      Optional<StorageException> problem = Optional.empty();
      try {
        whole.makeDurable();
      } catch (StorageException e) {
        problem = Optional.of(e);
      }
      Optional<StorageException> found = problem;
      rows.execute(() -> forced(whole, found));
    });
  }

  private void forced(SnapshotFileStore.Writer whole, Optional<StorageException> problem) {
    forced.remove(whole.id());
    problem.ifPresentOrElse(e -> giveUp(whole, e), whole::publish);
  }

  /** Training continues without this snapshot; the next one has all rows. */
  private void giveUp(SnapshotFileStore.Writer given, StorageException problem) {
    given.abandon();
    writer = writer.filter(now -> now != given);
    failed(given.id(), problem);
  }

  private void failed(SnapshotId id, StorageException problem) {
    unsaved.clear();
    unsaved.put(id, problem.getMessage());
    log.warn("rows not saved job={}", job.name, problem);
  }
}
