package io.quorate.replication.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.replication.checkpoint.DeletionRecord.Tombstone;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The format and the bound of the record of deleted checkpoints. */
class DeletionRecordTest {
  private static Tombstone tombstone(int sequence) {
    return new Tombstone(new CheckpointId(sequence, NodeId.of("a")), 258);
  }

  @Test
  void the_record_keeps_its_bytes() {
    byte[] bytes = DeletionRecord.encode(List.of(tombstone(7)));

    assertThat(bytes).asHexString().isEqualTo("0101" + "070161" + "0000000000000102");
    assertThat(DeletionRecord.decode(bytes)).containsExactly(tombstone(7));
  }

  @Test
  void a_full_record_loses_its_oldest_tombstone_only_for_a_new_one() {
    int most = DeletionRecord.MAX_TOMBSTONES;
    List<Tombstone> full =
        IntStream.rangeClosed(1, most).mapToObj(DeletionRecordTest::tombstone).toList();

    assertThat(DeletionRecord.plus(full, tombstone(5))).isEqualTo(full);
    assertThat(DeletionRecord.plus(full, tombstone(most + 1)))
        .hasSize(most)
        .startsWith(tombstone(2))
        .endsWith(tombstone(most + 1));
  }
}
