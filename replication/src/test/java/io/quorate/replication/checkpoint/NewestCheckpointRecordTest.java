package io.quorate.replication.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import org.junit.jupiter.api.Test;

class NewestCheckpointRecordTest {
  @Test
  void the_stored_form_keeps_its_bytes() {
    CheckpointId id = new CheckpointId(7, NodeId.of("n1"));
    byte[] stored = {1, 7, 2, 'n', '1'};

    assertThat(NewestCheckpointRecord.encode(id)).isEqualTo(stored);
    assertThat(NewestCheckpointRecord.decode(stored)).isEqualTo(id);
  }
}
