package io.quorate.replication.training.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.codec.MalformedException;
import io.quorate.replication.training.core.TrainingMessage.Work;
import java.nio.ByteOrder;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** The bytes of the messages among workers, and of the tuning in a checkpoint. */
class PeerMessageTest {
  private static final String TERM = "0000000000000001";
  private static final String WORK = TERM + "02030405";

  private static Map<TrainingMessage, String> golden() {
    Work work = new Work(1, 2, 3, 4, 5);
    String address = "h:9";
    PeerMessage.Segment segment = new PeerMessage.Segment(2, 256, 7);
    Map<TrainingMessage, String> all = new LinkedHashMap<>();
    all.put(new TrainingMessage.Task(work, 2, true), "07" + WORK + "0201");
    all.put(new TrainingMessage.Task(work, 2, true, true, 6), "11" + WORK + "02010106");
    all.put(new PeerMessage.Offer(1, address), "12" + TERM + "03683a39");
    all.put(
        new PeerMessage.Held(work, 0, 2, 7),
        "13" + WORK + "0000000000000000400000000000000000000007");
    all.put(new PeerMessage.AskRoster(1, 6), "14" + TERM + "06");
    all.put(
        new PeerMessage.Roster(1, 6, List.of(new PeerMessage.Member(NodeId.of("a"), address))),
        "15" + TERM + "0601016103683a39");
    all.put(new PeerMessage.Sum(1, segment, 6, List.of(1, 0)), "16" + TERM + "0280020706020100");
    all.put(new PeerMessage.Contribution(1, segment, 3), "17" + TERM + "0280020703");
    all.put(new PeerMessage.Relay(1, segment, 6), "18" + TERM + "0280020706");
    all.put(new PeerMessage.Leaving(1), "19" + TERM);
    all.put(new PeerMessage.Handover(1, List.of(work)), "1a" + TERM + "01" + WORK);
    all.put(new PeerMessage.Next(work), "1b" + WORK);
    all.put(
        new PeerMessage.Supplied(
            new TrainingMessage.Task(work, 2, true), ByteArraySlice.of(new float[] {1})),
        "1c" + WORK + "020100043f800000");
    all.put(new TrainingMessage.Fetch(1, 2, 0, 4, 5), "02" + TERM + "02000405");
    all.put(
        new TrainingMessage.Fetch(1, 2, 0, 4, 5, ByteOrder.LITTLE_ENDIAN),
        "1d" + TERM + "02000405");
    all.put(new PeerMessage.Data("a=1"), "1e03613d31");
    return all;
  }

  @Test
  void floats_are_sent_in_the_requested_byte_order() {
    float[] vector = {7, 1};
    assertThat(TrainingMessage.Floats.encode(vector, 1, 1, ByteOrder.BIG_ENDIAN, byte[]::new))
        .asHexString()
        .isEqualTo("0209043F800000");
    assertThat(TrainingMessage.Floats.encode(vector, 1, 1, ByteOrder.LITTLE_ENDIAN, byte[]::new))
        .asHexString()
        .isEqualTo("0209040000803F");
  }

  @Test
  void each_message_has_its_bytes() {
    golden()
        .forEach(
            (message, hex) -> {
              assertThat(HexFormat.of().formatHex(message.encode())).isEqualTo("02" + hex);
              TrainingMessage decoded = TrainingMessage.decode(message.encode());
              // A slice is equal only to one of the same array.
              assertThat(decoded.encode()).isEqualTo(message.encode());
              if (!(message instanceof PeerMessage.Supplied)) {
                assertThat(decoded).isEqualTo(message);
              }
            });
    for (Class<?> kind : PeerMessage.class.getPermittedSubclasses()) {
      assertThat(golden().keySet()).anyMatch(kind::isInstance);
    }
    assertThat(HexFormat.of().formatHex(new OptimizerTuning(2, 1).encode()))
        .isEqualTo("014000000000000000" + TERM);
  }

  @Test
  void damaged_messages_are_read_or_refused() {
    SplittableRandom random = new SplittableRandom(1);
    int refused = 0;
    for (TrainingMessage message : golden().keySet()) {
      for (int i = 0; i < 2_000; i++) {
        byte[] bytes = message.encode();
        bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
        try {
          TrainingMessage.decode(bytes);
        } catch (MalformedException e) {
          refused++;
        }
      }
    }
    assertThat(refused).isGreaterThan(2_000);
  }
}
