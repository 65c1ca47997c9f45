package io.quorate.replication.parameters.rows;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import io.quorate.replication.parameters.ParameterTable;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.SnapshotId;
import io.quorate.replication.training.TrainingOptions;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class SnapshotFileStoreTest {
  private static final ParameterJobSettings JOB = job("job", 2, ParameterTable.of("t", 1));
  private static final SnapshotId FIRST = new SnapshotId(1, 10, 0);
  private static final SnapshotId SECOND = new SnapshotId(1, 20, 0);
  private static final SnapshotId THIRD = new SnapshotId(1, 30, 0);

  private final Storage storage = Storage.inMemory();

  private static ParameterJobSettings job(String name, int slots, ParameterTable... tables) {
    return new ParameterJobSettings(TrainingOptions.of(name, "m", 1, 1), List.of(tables), slots);
  }

  @BeforeEach
  void makeDirectory() {
    storage.createDirectories("rows");
  }

  private SnapshotFileStore open(ParameterJobSettings job) {
    return new SnapshotFileStore(storage, "rows", job);
  }

  private void write(ParameterJobSettings job, SnapshotId id, Optional<SnapshotId> before) {
    SnapshotFileStore.Writer writer = open(job).write(id, before, new byte[0]);
    writer.end();
    writer.makeDurable();
  }

  private static List<SnapshotId> ids(SnapshotFileStore files) {
    return files.all().stream().map(SnapshotFileStore.Snapshot::id).toList();
  }

  @Test
  void a_cut_is_there_with_all_that_it_needs_or_not_at_all() {
    write(JOB, FIRST, Optional.empty());
    write(JOB, SECOND, Optional.of(FIRST));
    assertThat(ids(open(JOB))).containsExactly(FIRST, SECOND);

    storage.delete("rows/job-job/cut-" + FIRST);
    assertThat(open(JOB).all()).isEmpty();
    assertThat(open(JOB).describe(SECOND).problem()).contains("missing: 1-10-0");
  }

  @Test
  @Timeout(value = 20, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void cuts_that_need_each_other_are_refused() {
    write(JOB, FIRST, Optional.of(SECOND));
    write(JOB, SECOND, Optional.of(FIRST));

    assertThat(open(JOB).all()).isEmpty();
  }

  @Test
  void another_job_neither_sees_nor_deletes_them() {
    write(JOB, FIRST, Optional.empty());

    SnapshotFileStore other = open(job("other", 2, ParameterTable.of("t", 1)));
    other.keep(SnapshotId.BEGIN, List.of(), SECOND, 1);

    assertThat(other.all()).isEmpty();
    assertThat(ids(open(JOB))).containsExactly(FIRST);
  }

  @Test
  void other_options_are_named_and_delete_nothing() {
    write(JOB, FIRST, Optional.empty());

    SnapshotFileStore moreSlots = open(job("job", 4, ParameterTable.of("t", 1)));
    SnapshotFileStore wider = open(job("job", 2, ParameterTable.of("t", 3)));

    assertThat(moreSlots.all()).isEmpty();
    assertThat(moreSlots.describe(FIRST).problem()).contains("slots=2 there, slots=4 here");
    assertThat(wider.describe(FIRST).problem()).contains("table t: width=1 there, width=3 here");
    moreSlots.keep(SnapshotId.BEGIN, List.of(SECOND), SECOND, 1);
    assertThat(ids(open(JOB))).containsExactly(FIRST);
  }

  @Test
  void an_additional_table_leaves_them_usable() {
    write(JOB, FIRST, Optional.empty());

    ParameterJobSettings more =
        job("job", 2, ParameterTable.of("new", 5), ParameterTable.of("t", 1));

    assertThat(ids(open(more))).containsExactly(FIRST);
    assertThat(open(more).isBase(FIRST)).isFalse();
  }

  @Test
  void a_damaged_file_stays_and_is_named() {
    write(JOB, FIRST, Optional.empty());
    String path = "rows/job-job/cut-" + FIRST;
    try (StorageFile file = storage.open(path)) {
      file.write(file.size() - 1, ByteBuffer.wrap(new byte[] {99}));
    }

    assertThat(open(JOB).all()).isEmpty();
    assertThat(open(JOB).describe(FIRST).problem()).contains(path);
    assertThat(storage.exists(path)).isTrue();
  }

  @Test
  void only_cuts_of_this_run_are_deleted_when_no_checkpoint_needs_them() {
    SnapshotId otherRun = new SnapshotId(0, 50, 0);
    write(JOB, otherRun, Optional.empty());
    write(JOB, FIRST, Optional.empty());
    write(JOB, SECOND, Optional.empty());
    write(JOB, THIRD, Optional.empty());
    SnapshotFileStore files = open(JOB);

    files.keep(SnapshotId.BEGIN, List.of(SECOND), SECOND, 1);

    assertThat(ids(files)).containsExactly(otherRun, SECOND, THIRD);
    assertThat(ids(open(JOB))).containsExactly(otherRun, SECOND, THIRD);
  }

  @Test
  void cuts_of_a_former_master_are_deleted_once_their_checkpoints_are_gone() {
    write(JOB, FIRST, Optional.empty());
    SnapshotId next = new SnapshotId(2, 20, 0);
    SnapshotFileStore files = open(JOB);
    files.keep(FIRST, List.of(FIRST), FIRST, 2);
    SnapshotFileStore.Writer writer = files.write(next, Optional.empty(), new byte[0]);
    writer.end();
    writer.makeDurable();
    writer.publish();
    assertThat(ids(files)).containsExactly(FIRST, next);

    // This node was down when the first checkpoint was deleted.
    SnapshotFileStore reopened = open(JOB);
    reopened.keep(next, List.of(next), next, 3);
    assertThat(ids(reopened)).containsExactly(next);
    assertThat(storage.list("rows/job-job")).containsExactly("cut-2-20-0", "run-2-has-2-20-0");
  }

  @Test
  void a_restore_replaces_earlier_restores_except_the_base_of_another_cut() {
    SnapshotId unused = new SnapshotId(2, 10, 0);
    SnapshotId newest = new SnapshotId(3, 10, 0);
    List.of(FIRST, unused, newest).forEach(id -> write(JOB, id, Optional.empty()));
    SnapshotFileStore.Writer trained = open(JOB).write(SECOND, Optional.of(FIRST), new byte[1]);
    trained.end();
    trained.makeDurable();

    open(JOB).keep(newest, List.of(newest), newest, 4);

    assertThat(ids(open(JOB))).containsExactly(FIRST, SECOND, newest);
  }

  @Test
  void cuts_of_release_0_1_move_to_the_job_whose_checkpoint_names_them() {
    write(JOB, FIRST, Optional.empty());
    write(JOB, SECOND, Optional.of(FIRST));
    for (SnapshotId id : List.of(FIRST, SECOND)) {
      storage.rename("rows/job-job/cut-" + id, "rows/cut-" + id);
    }

    SnapshotFileStore files = open(JOB);
    assertThat(ids(files)).containsExactly(FIRST, SECOND);
    files.restore(SECOND, slot -> null);

    assertThat(storage.list("rows")).containsExactly("job-job");
    assertThat(ids(open(JOB))).containsExactly(FIRST, SECOND);
  }
}
