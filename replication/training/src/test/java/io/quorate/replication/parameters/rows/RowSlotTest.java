package io.quorate.replication.parameters.rows;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.codec.ByteWriter;
import io.quorate.core.storage.Storage;
import io.quorate.replication.parameters.ParameterTable;
import io.quorate.replication.parameters.RowOptimizer;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.RowFloatCodec;
import io.quorate.replication.parameters.core.SnapshotId;
import io.quorate.replication.training.Speculation;
import io.quorate.replication.training.SyncPolicy;
import io.quorate.replication.training.TrainingOptions;
import java.util.List;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class RowSlotTest {
  private static final ParameterTable TABLE =
      ParameterTable.of("t", 1).withOptimizer(RowOptimizer.sgd(1)).withInitialScale(0);
  private static final TrainingOptions OPTIONS = TrainingOptions.of("job", "m", 3, 1);

  private final ParameterJobSettings job = new ParameterJobSettings(OPTIONS, List.of(TABLE), 2);

  private static RowSlot slot(ParameterJobSettings job) {
    RowMemoryBudget memory = new RowMemoryBudget(1 << 20);
    RowRecordPool records =
        new RowRecordPool(Storage.inMemory(), "rows", job.table(0).floats, memory);
    VersionedSlotTable rows = new VersionedSlotTable(job.table(0), records, memory);
    RowSlot slot = new RowSlot(0, job, new VersionedSlotTable[] {rows}, new GradientSum());
    slot.complete(0, new long[3], new TreeMap<>());
    return slot;
  }

  private static SlotContribution gradient(long key, float value) {
    ByteWriter out = new ByteWriter().varint(1).int64(key);
    int at = out.reserve(Float.BYTES);
    RowFloatCodec.in(out.array(), at, 1).put(value);
    byte[] bytes = out.toByteArray();
    return new SlotContribution(1, bytes, 0, bytes.length);
  }

  private static float value(RowSlot slot, long key, long step) {
    float[] out = new float[1];
    VersionedSlotTable rows = slot.tables[0];
    rows.read(key, rows.find(key), out, 0, step);
    return out[0];
  }

  @Test
  void p9_the_order_in_which_gradients_arrive_does_not_change_a_bit() {
    float[] parts = {1e8f, 1, -1e8f};
    RowSlot first = slot(job);
    RowSlot second = slot(job);
    for (int shard = 0; shard < 3; shard++) {
      first.take(shard, 0, gradient(5, parts[shard]));
      second.take(2 - shard, 0, gradient(5, parts[2 - shard]));
    }

    assertThat(first.advanceTo(1, slot -> {})).isTrue();
    assertThat(second.advanceTo(1, slot -> {})).isTrue();

    assertThat(value(second, 5, 1)).isEqualTo(value(first, 5, 1));
    assertThat(parts[0] + parts[1] + parts[2]).isNotEqualTo(parts[2] + parts[0] + parts[1]);
  }

  @Test
  void p6_a_gradient_that_comes_again_counts_once_and_another_one_in_its_place_is_noticed() {
    RowSlot slot = slot(job);
    for (int shard = 0; shard < 3; shard++) {
      assertThat(slot.take(shard, 0, gradient(5, 3))).isEqualTo(RowSlot.Outcome.TAKEN);
      assertThat(slot.take(shard, 0, gradient(5, 3))).isEqualTo(RowSlot.Outcome.TAKEN);
    }
    assertThat(slot.take(1, 0, gradient(5, 4))).isEqualTo(RowSlot.Outcome.DIFFERS);
    slot.advanceTo(1, s -> {});
    assertThat(slot.take(1, 0, gradient(5, 3))).isEqualTo(RowSlot.Outcome.TAKEN);

    assertThat(value(slot, 5, 1)).isEqualTo(-3);
  }

  @Test
  void a_step_waits_for_all_shards_and_a_copy_that_missed_one_says_so() {
    RowSlot slot = slot(job);
    slot.take(0, 0, gradient(5, 1));
    slot.take(2, 0, gradient(5, 1));

    assertThat(slot.advanceTo(1, s -> {})).isFalse();
    assertThat(slot.take(1, 1, gradient(5, 1))).isEqualTo(RowSlot.Outcome.MISSED);
  }

  @Test
  void without_lock_step_each_shards_gradients_are_applied_as_they_come() {
    ParameterJobSettings free =
        new ParameterJobSettings(
            OPTIONS.withSync(new SyncPolicy.Async()).withSpeculation(Speculation.none()),
            List.of(TABLE),
            2);
    RowSlot slot = slot(free);

    slot.take(1, 0, gradient(5, 1));
    slot.take(1, 1, gradient(5, 1));
    slot.take(1, 1, gradient(5, 1));

    assertThat(value(slot, 5, 0)).isEqualTo(-2);
    assertThat(slot.lowestClock()).isZero();
  }

  @Test
  void p4_a_row_that_has_expired_is_as_if_it_had_never_been() {
    ParameterJobSettings forgetful =
        new ParameterJobSettings(OPTIONS, List.of(TABLE.withExpiryAfter(10)), 2);
    RowSlot slot = slot(forgetful);
    VersionedSlotTable rows = slot.tables[0];
    rows.apply(new long[] {5}, 1, new float[] {1}, 1, 100);

    assertThat(value(slot, 5, 110)).isEqualTo(-1);
    assertThat(value(slot, 5, 111)).isZero();

    rows.apply(new long[] {5}, 1, new float[] {3}, 1, 120);
    assertThat(value(slot, 5, 121)).isEqualTo(-3);
    rows.sweep(131);
    assertThat(rows.has(5)).isFalse();
  }

  @Test
  void rows_can_be_read_as_they_were_at_a_cut_until_it_is_forgotten() {
    VersionedSlotTable rows = slot(job).tables[0];
    SnapshotId one = new SnapshotId(1, 1, 0);
    SnapshotId two = new SnapshotId(1, 2, 0);
    rows.apply(new long[] {5}, 1, new float[] {1}, 1, 0);
    rows.snapshot(one);
    rows.apply(new long[] {6}, 1, new float[] {1}, 1, 1);
    rows.snapshot(two);
    rows.apply(new long[] {5}, 1, new float[] {1}, 1, 2);
    rows.apply(new long[] {6}, 1, new float[] {1}, 1, 2);

    assertThat(at(rows, one)).containsExactly(-1, 0);
    assertThat(at(rows, two)).containsExactly(-1, -1);
    assertThat(rows.changed()).containsExactly(5, 6);
    rows.forgetBefore(two);
    assertThat(rows.has(one)).isFalse();
    assertThat(at(rows, two)).containsExactly(-1, -1);
  }

  private static float[] at(VersionedSlotTable rows, SnapshotId snapshot) {
    float[] out = new float[2];
    rows.read(5, rows.find(5, snapshot), out, 0, snapshot.step());
    rows.read(6, rows.find(6, snapshot), out, 1, snapshot.step());
    return out;
  }
}
