package io.quorate.replication.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Clock;
import io.quorate.core.NodeId;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** Tests the end of a transfer whose store closes in the middle of a shard. */
class ArchiveShardTransferTest {
  private long nowNanos;

  private final Clock clock =
      new Clock() {
        @Override
        public long monotonicNanos() {
          return nowNanos;
        }

        @Override
        public long wallMillis() {
          return 0;
        }
      };

  @Test
  void an_upload_stops_in_the_middle_of_a_shard() {
    MemoryArchive archive = new MemoryArchive();
    ArchiveShardTransfer transfers = new ArchiveShardTransfer(archive, clock);
    CheckpointId id = new CheckpointId(1, NodeId.of("trainer"));
    ShardSource source =
        out -> {
          out.write(new byte[10]);
          transfers.close();
          nowNanos += Duration.ofSeconds(3).toNanos();
          out.write(new byte[10]);
        };

    assertThatThrownBy(() -> transfers.upload(id, new ShardDigest().finish("w"), source))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("closed");
    assertThat(archive.objects).isEmpty();
  }
}
