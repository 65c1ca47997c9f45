package io.quorate.replication.parameters.rows;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.storage.FaultyStorage;
import io.quorate.core.storage.Storage;
import io.quorate.replication.parameters.ParameterTable;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.ParameterResponse;
import io.quorate.replication.parameters.core.SnapshotId;
import io.quorate.replication.training.TrainingOptions;
import java.util.List;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class SnapshotSaverTest {
  private static final SnapshotId SNAPSHOT = new SnapshotId(1, 10, 0);
  private static final SnapshotId SECOND = new SnapshotId(1, 20, 0);
  private static final SnapshotId THIRD = new SnapshotId(1, 30, 0);

  private final ParameterJobSettings job =
      new ParameterJobSettings(
          TrainingOptions.of("job", "m", 1, 1), List.of(ParameterTable.of("t", 1)), 2);
  private final FaultyStorage storage = new FaultyStorage(Storage.inMemory());

  private RowSlot slot(int number) {
    RowMemoryBudget memory = new RowMemoryBudget(1 << 20);
    RowRecordPool records =
        new RowRecordPool(storage, "rows-" + number, job.table(0).floats, memory);
    VersionedSlotTable rows = new VersionedSlotTable(job.table(0), records, memory);
    RowSlot slot = new RowSlot(number, job, new VersionedSlotTable[] {rows}, new GradientSum());
    slot.complete(10, new long[1], new TreeMap<>());
    return slot;
  }

  @Test
  void a_slot_that_is_late_does_not_replace_a_finished_cut() {
    storage.createDirectories("cuts");
    SnapshotFileStore files = new SnapshotFileStore(storage, "cuts", job);
    SnapshotSaver saver = new SnapshotSaver(job, files, Runnable::run, Runnable::run);
    saver.add(slot(0), SNAPSHOT, new byte[0]);
    saver.finish(SNAPSHOT);

    saver.add(slot(1), SNAPSHOT, new byte[0]);
    saver.finish(SNAPSHOT);

    assertThat(files.slots(SNAPSHOT).stream()).containsExactly(0);
    assertThat(files.newest().orElseThrow().before()).isEmpty();
  }

  @Test
  void the_cut_after_a_failed_one_has_the_changes_of_both() {
    SnapshotSaver saver = saver();
    RowSlot slot = slot(0);
    changeAndSave(saver, slot, SNAPSHOT);
    storage.failFrom(1, FaultyStorage.Fault.NO_SPACE);
    ParameterResponse failed = changeAndSave(saver, slot, SECOND);
    storage.heal();

    changeAndSave(saver, slot, THIRD);

    assertThat(restoredKeys(THIRD, 0)).containsExactlyInAnyOrder(10, 20, 30);
    assertThat(failed).isInstanceOf(ParameterResponse.Refused.class);
  }

  @Test
  void a_slot_that_is_two_cuts_late_spoils_no_cut() {
    SnapshotSaver saver = saver();
    RowSlot punctual = slot(0);
    RowSlot late = slot(1);
    changeAndSave(saver, punctual, SECOND);
    changeAndSave(saver, late, SNAPSHOT);
    changeAndSave(saver, late, SECOND);

    saver.add(punctual, THIRD, new byte[0]);
    changeAndSave(saver, late, THIRD);

    assertThat(restoredKeys(THIRD, 0)).containsExactly(20);
    assertThat(restoredKeys(THIRD, 1)).containsExactlyInAnyOrder(10, 20, 30);
    assertThat(restoredKeys(SNAPSHOT, 1)).containsExactly(10);
  }

  @Test
  void a_cut_refers_to_the_one_before_it() {
    SnapshotSaver saver = saver();
    RowSlot slot = slot(0);
    changeAndSave(saver, slot, SNAPSHOT);

    changeAndSave(saver, slot, SECOND);

    assertThat(new SnapshotFileStore(storage, "cuts", job).newest().orElseThrow().before())
        .contains(SNAPSHOT);
    assertThat(restoredKeys(SECOND, 0)).containsExactlyInAnyOrder(10, 20);
  }

  private SnapshotSaver saver() {
    storage.createDirectories("cuts");
    return new SnapshotSaver(
        job, new SnapshotFileStore(storage, "cuts", job), Runnable::run, Runnable::run);
  }

  /** Adds a row whose key is the step of {@code snapshot}, and saves the snapshot. */
  private static ParameterResponse changeAndSave(
      SnapshotSaver saver, RowSlot slot, SnapshotId snapshot) {
    slot.tables[0].put(snapshot.step(), new float[1], 0, snapshot.step());
    saver.add(slot, snapshot, new byte[0]);
    return saver.finish(snapshot);
  }

  /** The keys of a slot after a restart. */
  private long[] restoredKeys(SnapshotId snapshot, int number) {
    RowSlot slot = slot(number);
    new SnapshotFileStore(storage, "cuts", job)
        .restore(snapshot, found -> found == number ? slot : null);
    return slot.tables[0].keys();
  }
}
