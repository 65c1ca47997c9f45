package io.quorate.replication.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.NodeId;
import io.quorate.core.codec.MalformedException;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

class CheckpointMessageTest {
  @Test
  void the_messages_about_spares_keep_their_bytes() {
    CheckpointId id = new CheckpointId(7, NodeId.of("n1"));

    assertForm(new CheckpointMessage.IsSpare(), new byte[] {1, 11});
    assertForm(new CheckpointMessage.Keep(id, 3), new byte[] {1, 13, 7, 2, 'n', '1', 3});
  }

  @Test
  void the_question_about_deletions_and_a_batch_keep_their_bytes() {
    CheckpointId id = new CheckpointId(7, NodeId.of("n"));

    assertForm(new CheckpointMessage.Deletions(5), new byte[] {1, 14, 5});
    assertForm(new CheckpointMessage.Learn(5), new byte[] {1, 16, 5});
    assertForm(
        new CheckpointMessage.Batch(List.of(new CheckpointMessage.Fetch(id, "w", 2, 3))),
        new byte[] {1, 15, 1, 9, 1, 6, 7, 1, 'n', 1, 'w', 2, 3});
  }

  @Test
  void the_messages_about_copies_and_pins_keep_their_bytes() {
    CheckpointId id = new CheckpointId(7, NodeId.of("n"));

    assertForm(new CheckpointMessage.ListAll(), new byte[] {1, 1});
    assertForm(new CheckpointMessage.Begin(id), new byte[] {1, 2, 7, 1, 'n'});
    assertForm(new CheckpointMessage.Describe(id), new byte[] {1, 5, 7, 1, 'n'});
    assertForm(new CheckpointMessage.Pin(id, "h"), new byte[] {1, 7, 7, 1, 'n', 1, 'h'});
    assertForm(new CheckpointMessage.Unpin(id, ""), new byte[] {1, 8, 7, 1, 'n', 0});
    assertForm(new CheckpointMessage.Collect(), new byte[] {1, 9});
    byte[] chunk = {1, 3, 7, 1, 'n', 1, 'w', 2, 8, 9};
    assertThat(
            CheckpointMessage.CODEC.encode(
                new CheckpointMessage.Chunk(id, "w", 2, new byte[] {8, 9})))
        .isEqualTo(chunk);
    assertThat(CheckpointMessage.CODEC.encode(CheckpointMessage.CODEC.decode(chunk)))
        .isEqualTo(chunk);
  }

  @Test
  void a_batch_has_only_chunks_and_fetches() {
    byte[] nested = {1, 15, 1, 3, 1, 15, 0};

    assertThatThrownBy(() -> CheckpointMessage.CODEC.decode(nested))
        .isInstanceOf(MalformedException.class)
        .hasMessageContaining("neither a chunk nor a fetch");
  }

  private static void assertForm(CheckpointMessage message, byte[] bytes) {
    assertThat(CheckpointMessage.CODEC.encode(message)).isEqualTo(bytes);
    assertThat(CheckpointMessage.CODEC.decode(bytes)).isEqualTo(message);
    for (int length = 0; length < bytes.length; length++) {
      byte[] truncated = Arrays.copyOf(bytes, length);
      assertThatThrownBy(() -> CheckpointMessage.CODEC.decode(truncated))
          .isInstanceOf(MalformedException.class);
    }
  }
}
