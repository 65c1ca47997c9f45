package io.quorate.consensus.raft.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import java.util.HexFormat;
import java.util.Map;
import org.junit.jupiter.api.Test;

class FailureHistoryTest {
  private final FailureHistory history = new FailureHistory();
  private final FailureHistory restored = new FailureHistory();

  @Test
  void the_rows_of_a_snapshot_have_fixed_bytes() {
    history.failed(1);
    ByteWriter table = new ByteWriter();
    new ClientSessionTable<String>(1).write(table, Codec.STRING, history.rows(9, true));

    String id = "8080808080808020";
    assertThat(HexFormat.of().formatHex(table.toByteArray()))
        .isEqualTo(
            "05"
                + ("80" + id + "000900")
                + ("81" + id + "000000")
                + ("82" + id + "00802000")
                + ("83" + id + "00b9f3ddf10900")
                + ("84" + id + "000100"));
    Map<Long, Long> rows =
        new ClientSessionTable<String>(1).read(new ByteReader(table.toByteArray()), Codec.STRING);
    assertThat(restored.restore(9, rows)).as("diverged").isTrue();
    assertThat(restored.at(9).sum()).isEqualTo(history.at(9).sum());
    assertThat(restored.at(8)).isNull();
  }

  @Test
  void rows_that_an_earlier_release_has_copied_into_a_later_snapshot_are_ignored() {
    history.failed(1);
    restored.restore(20, history.rows(9, false));
    assertThat(restored.at(20)).isEqualTo(new FailureHistory.Checksum(20, 20, 20, 0));
  }

  @Test
  void a_replica_with_a_snapshot_of_an_earlier_release_adopts_the_checksum_of_another() {
    history.failed(5);
    restored.restore(20, Map.of());
    history.failed(25);
    restored.failed(25);
    assertThat(restored.between(20, 30)).isEqualTo(history.between(20, 30));

    restored.adopt(history.at(30));

    assertThat(restored.at(30).origin()).isZero();
    assertThat(restored.at(30).sum()).isEqualTo(history.at(30).sum());
  }
}
