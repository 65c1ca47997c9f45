package io.quorate.consensus.store.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Frozen;
import io.quorate.core.codec.ByteReader;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class HeapRecordTableTest {
  private static final byte[] KEY = {1, 2};

  private final RecordTable records = new HeapRecordTable(Optional.empty());

  @Test
  void a_snapshot_keeps_the_value_that_is_overwritten_before_it_is_written() throws IOException {
    put(1);
    Frozen snapshot = records.snapshot(new SnapshotHeader(1, false));
    put(2);
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    snapshot.writeTo(bytes);

    DataInputStream in = new DataInputStream(new ByteArrayInputStream(bytes.toByteArray()));
    int format = in.readByte();
    assertThat(in.readLong()).isEqualTo(1);
    records.restore(format, in);
    assertThat(records.get(KEY).value()).containsExactly(1);
  }

  @Test
  void views_and_records_that_were_read_outlive_snapshots_and_overwrites() throws IOException {
    put(1);
    StoreRecord read = records.get(KEY);
    put(2);
    List<Long> versions = new ArrayList<>();

    try (RecordTable.View view = records.freeze()) {
      records.snapshot(new SnapshotHeader(2, false)).writeTo(new ByteArrayOutputStream());
      records.snapshot(new SnapshotHeader(2, false)).writeTo(new ByteArrayOutputStream());
      put(3);
      view.visit(StoreMachine.lowest(), null, (key, record) -> versions.add(record.version()));
    }

    assertThat(read.value()).containsExactly(1);
    assertThat(versions).containsExactly(2L);
  }

  @Test
  void the_key_to_prefetch_is_that_of_the_first_condition_or_else_of_the_first_change() {
    List<StoreMutation> changes = List.of(new StoreMutation(KEY, new byte[9], 0));
    List<KeyCondition> conditions =
        List.of(new KeyCondition(new byte[] {7}, KeyCondition.Kind.ABSENT, 0));

    assertThat(firstKey(new StoreCommand(List.of(), changes, List.of()))).isEqualTo(KEY);
    assertThat(firstKey(new StoreCommand(conditions, changes, List.of()))).containsExactly(7);
    assertThat(firstKey(new StoreCommand(List.of(), List.of(), List.of()))).isEmpty();
  }

  private void put(int number) {
    records.put(KEY, new StoreRecord(new byte[] {(byte) number}, number, 0));
  }

  private static byte[] firstKey(StoreCommand command) {
    ByteReader key = new ByteReader(StoreCommand.CODEC.encode(command));
    StoreCommand.narrowToFirstKey(key);
    return key.bytes(key.remaining());
  }
}
