package io.quorate.replication.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class ArchiveRowIndexTest {
  private static final String SHA = "ab".repeat(32);
  private static final String JOB = "clicks model=v1 shards=4";

  private static CheckpointInfo checkpoint(Map<String, String> metadata) {
    List<ShardInfo> shards = List.of(new ShardInfo("velocity", 4, 1, SHA));
    return new CheckpointInfo(
        CheckpointId.parse("000000000001-a"), 10, 0, new TreeMap<>(metadata), shards);
  }

  @Test
  void the_index_has_its_golden_bytes() {
    ArchiveRowIndex index =
        new ArchiveRowIndex(List.of(new ShardInfo("quorate-rows-0", 5, 7, SHA)));
    String golden = "00000001" + "00000005" + "00000007" + SHA;

    assertThat(HexFormat.of().formatHex(index.encode())).isEqualTo(golden);
    assertThat(ArchiveRowIndex.decode(HexFormat.of().parseHex(golden))).isEqualTo(index);
  }

  @Test
  void an_index_of_a_newer_release_is_refused() {
    assertThatThrownBy(() -> ArchiveRowIndex.decode(new byte[] {0, 0, 0, 2}))
        .hasMessageContaining("update this node");
  }

  @Test
  void the_archived_manifest_differs_from_that_of_the_nodes_by_one_shard() {
    CheckpointInfo local = checkpoint(Map.of("job", JOB, "rows", "1-10-0"));
    ShardInfo index = new ShardInfo("quorate-rows", 44, 1, SHA);
    CheckpointInfo archived = ArchiveRowIndex.naming(local, Optional.of(index));

    assertThat(archived.shards()).containsExactly(index, local.shard("velocity"));
    assertThat(archived.metadata()).isEqualTo(local.metadata());
    assertThat(ArchiveRowIndex.plain(archived)).isEqualTo(local);
  }

  @Test
  void the_metadata_of_applications_is_not_taken_for_that_of_tables() {
    assertThat(ArchiveRowIndex.snapshotOf(checkpoint(Map.of("job", JOB, "rows", "1000"))))
        .isEmpty();
    assertThat(ArchiveRowIndex.snapshotOf(checkpoint(Map.of("job", "etl", "rows", "2027-01-10"))))
        .isEmpty();
  }
}
