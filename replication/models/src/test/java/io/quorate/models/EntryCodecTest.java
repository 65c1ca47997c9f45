package io.quorate.models;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.models.core.ModelEntry;
import io.quorate.models.core.RolloutWave;
import io.quorate.models.core.VersionRollout;
import io.quorate.replication.checkpoint.CheckpointId;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class EntryCodecTest {
  private static final CheckpointId FILES = new CheckpointId(1, NodeId.of("a"));
  private static final String CHECKPOINT = "0e3030303030303030303030312d61";

  @Test
  void an_entry_has_its_golden_bytes() {
    ReleaseOptions plan =
        new ReleaseOptions(
            List.of(2.0),
            Duration.ofNanos(3),
            4,
            2,
            Duration.ofNanos(5),
            10_000,
            Duration.ofMinutes(10),
            false);
    ModelEntry entry =
        new ModelEntry(
            "m",
            Map.of("2", FILES),
            Optional.of("1"),
            Optional.empty(),
            Optional.of(new VersionRollout(7, "2", plan, true, false, 2, RolloutWave.ALL)),
            7,
            List.of(new ModelEntry.Event(0, ModelEntry.Kind.ROLLED_BACK, "3", "x")),
            Optional.empty());
    String two = HexFormat.of().formatHex(new ByteWriter().float64(2).toByteArray());
    String golden =
        "01016d01310007"
            + "010132"
            + CHECKPOINT
            + "0101320100"
            + two
            + "01"
            + two
            + "0304"
            + two
            + "05"
            + "01000000000000000003"
            + "01330178";

    assertThat(HexFormat.of().formatHex(ModelEntryCodec.INSTANCE.encode(entry))).isEqualTo(golden);
    assertThat(ModelEntryCodec.INSTANCE.decode(HexFormat.of().parseHex(golden))).isEqualTo(entry);
    assertThatThrownBy(() -> ModelEntryCodec.INSTANCE.decode(new byte[] {2}))
        .isInstanceOf(MalformedException.class);
  }

  @Test
  void the_content_of_a_version_has_its_golden_bytes() {
    ModelCatalog.Content content = new ModelCatalog.Content("d", FILES, true);
    String golden = "010164" + CHECKPOINT + "01";

    assertThat(HexFormat.of().formatHex(content.encode())).isEqualTo(golden);
    assertThat(ModelCatalog.Content.decode(HexFormat.of().parseHex(golden))).isEqualTo(content);
  }
}
