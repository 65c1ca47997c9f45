package io.quorate.replication.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.replication.checkpoint.DeletionRecord.Tombstone;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The format of the record of deleted checkpoints. */
class DeletionRecordTest {
  private static Tombstone tombstone(int sequence) {
    return new Tombstone(new CheckpointId(sequence, NodeId.of("a")), 258, true);
  }

  @Test
  void the_record_keeps_its_bytes() {
    byte[] bytes = DeletionRecord.encode(List.of(tombstone(7)));

    assertThat(bytes).asHexString().isEqualTo("0101" + "070161" + "0000000000000102" + "01");
    assertThat(DeletionRecord.decode(bytes)).containsExactly(tombstone(7));
  }

  @Test
  void a_tombstone_spares_a_later_checkpoint_with_the_same_id() {
    CheckpointId id = tombstone(7).id();
    List<ShardInfo> shards = List.of(new ShardInfo("weights", 0, 0, "0".repeat(64)));
    List<CheckpointInfo> saves =
        Stream.of(257, 258, 259)
            .map(millis -> new CheckpointInfo(id, 1, millis, new TreeMap<>(), shards))
            .toList();

    assertThat(saves).map(tombstone(7)::covers).containsExactly(false, true, false);
    assertThat(saves).map(new Tombstone(id, 258, false)::covers).containsExactly(true, true, false);
  }
}
