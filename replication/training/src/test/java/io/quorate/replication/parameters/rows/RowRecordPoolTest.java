package io.quorate.replication.parameters.rows;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.storage.Storage;
import java.util.HashMap;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class RowRecordPoolTest {
  private static final int FLOATS = 64;

  @Test
  void ten_times_as_many_as_fit_into_memory_keep_their_content() {
    Storage storage = Storage.inMemory();
    RowMemoryBudget memory = new RowMemoryBudget(1 << 20);
    RowRecordPool records = new RowRecordPool(storage, "rows", FLOATS, memory);
    int fit = (1 << 20) / (Float.BYTES * FLOATS);
    Map<Integer, Float> expected = new HashMap<>();
    SplittableRandom random = new SplittableRandom(2);

    for (int i = 0; i < 10 * fit; i++) {
      expected.put(records.allocate(), 0f);
    }
    for (int i = 0; i < 20 * fit; i++) {
      int record = random.nextInt(10 * fit);
      float value = i;
      if (random.nextInt(10) == 0) {
        records.release(record);
        record = records.allocate();
      } else if (random.nextInt(10) == 0) {
        int copy = records.copy(record);
        assertThat(value(records, copy)).isEqualTo(expected.get(record));
        records.release(copy);
      }
      int frame = records.load(record);
      records.array(frame)[records.at(frame) + FLOATS - 1] = value;
      records.changed(frame);
      expected.put(record, value);
    }

    assertThat(expected).allSatisfy((r, value) -> assertThat(value(records, r)).isEqualTo(value));
    assertThat(memory.hasRoomFor(0)).isTrue();
    assertThat(storage.exists("rows")).isTrue();

    records.close();
    assertThat(storage.exists("rows")).isFalse();
  }

  private static float value(RowRecordPool records, int record) {
    int frame = records.load(record);
    return records.array(frame)[records.at(frame) + FLOATS - 1];
  }

  @Test
  void hot_rows_make_room_for_an_index_that_grows() {
    RowMemoryBudget memory = new RowMemoryBudget(2 << 20);
    RowRecordPool records = new RowRecordPool(Storage.inMemory(), "rows", FLOATS, memory);
    for (int i = 0; i < 8_000; i++) {
      int frame = records.load(records.allocate());
      records.array(frame)[records.at(frame) + FLOATS - 1] = i;
    }

    memory.take(1 << 20);

    for (int i = 0; i < 8_000; i++) {
      assertThat(value(records, i)).isEqualTo(i);
    }
    assertThat(memory.hasRoomFor(0)).isTrue();
  }
}
