package io.quorate.replication.parameters.rows;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.storage.Storage;
import io.quorate.replication.parameters.ParameterTable;
import io.quorate.replication.parameters.RowOptimizer;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.ParameterRequest;
import io.quorate.replication.parameters.core.ParameterResponse;
import io.quorate.replication.parameters.core.SnapshotId;
import io.quorate.replication.training.TrainingOptions;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class SlotRowReaderTest {
  private static final int KEYS = 100;
  private static final SnapshotId SNAPSHOT = new SnapshotId(1, 1, 0);
  private static final ParameterJobSettings JOB =
      new ParameterJobSettings(
          TrainingOptions.of("job", "m", 1, 1),
          List.of(ParameterTable.of("t", 1).withOptimizer(RowOptimizer.sgd(1)).withInitialScale(0)),
          2);

  private final RowSlot[] slots = new RowSlot[2];
  private final SlotRowReader reads = new SlotRowReader(JOB, slots);

  /** The value of each key is its number. */
  private void fill() {
    RowMemoryBudget memory = new RowMemoryBudget(1 << 20);
    RowRecordPool records =
        new RowRecordPool(Storage.inMemory(), "rows", JOB.table(0).floats, memory);
    for (int s = 0; s < slots.length; s++) {
      VersionedSlotTable rows = new VersionedSlotTable(JOB.table(0), records, memory);
      slots[s] = new RowSlot(s, JOB, new VersionedSlotTable[] {rows}, new GradientSum());
      slots[s].complete(0, new long[1], new TreeMap<>());
    }
    for (long key = 0; key < KEYS; key++) {
      VersionedSlotTable rows = slots[JOB.slotOf(key)].tables[0];
      rows.apply(new long[] {key}, 1, new float[] {-key}, 1, 0);
    }
    for (RowSlot slot : slots) {
      slot.snapshot(SNAPSHOT);
    }
  }

  private static long[] values(ParameterResponse answer) {
    float[] floats = new float[KEYS];
    ((ParameterResponse.Values) answer).floats().get(0, floats);
    long[] values = new long[KEYS];
    Arrays.setAll(values, i -> (long) floats[i]);
    return values;
  }

  @Test
  void a_lookup_that_comes_between_changes_nothing() {
    fill();
    long[] up = LongStream.range(0, KEYS).toArray();
    long[] down = LongStream.range(0, KEYS).map(i -> KEYS - 1 - i).toArray();
    Runnable lookup =
        () ->
            assertThat(values(reads.look(new ParameterRequest.Look(SNAPSHOT, 0, down))))
                .isEqualTo(down);

    ParameterResponse answer =
        reads.fetch(
            new ParameterRequest.Fetch(1, 1, 0, up),
            slot -> {
              lookup.run();
              return Optional.empty();
            },
            lookup);

    assertThat(values(answer)).isEqualTo(up);
  }
}
