package io.quorate.replication.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.replication.checkpoint.NewestCheckpointRecord.Entry;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class NewestCheckpointRecordTest {
  @Test
  void the_stored_form_keeps_its_bytes() {
    CheckpointId id = new CheckpointId(7, NodeId.of("n1"));
    byte[] stored = {1, 7, 2, 'n', '1'};

    assertForm(new Entry(id, Optional.of(id)), stored);
    assertForm(new Entry(id, Optional.empty()), new byte[] {1, 7, 2, 'n', '1', 0});
    assertForm(
        new Entry(id, Optional.of(new CheckpointId(5, NodeId.of("n2")))),
        new byte[] {1, 7, 2, 'n', '1', 1, 5, 2, 'n', '2'});
  }

  private static void assertForm(Entry entry, byte[] stored) {
    assertThat(entry.encode()).isEqualTo(stored);
    assertThat(Entry.decode(stored)).isEqualTo(entry);
  }
}
