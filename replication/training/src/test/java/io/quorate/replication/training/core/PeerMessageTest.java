package io.quorate.replication.training.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteWriter;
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
    PeerMessage.Round round = new PeerMessage.Round(1, 2, 6);
    ByteArraySlice bytes = ByteArraySlice.of(new byte[] {8, 9});
    Map<TrainingMessage, String> all = new LinkedHashMap<>();
    all.put(new TrainingMessage.Task(work, 2, true), "07" + WORK + "0201");
    all.put(new TrainingMessage.Task(work, 2, true, true, 0, false), "11" + WORK + "02010100");
    all.put(new TrainingMessage.Task(work, 2, false, false, 6, true), "20" + WORK + "02000601");
    all.put(new PeerMessage.Offer(1, address, false), "12" + TERM + "03683a39");
    all.put(new PeerMessage.Offer(1, address, true), "1f" + TERM + "03683a39");
    all.put(
        new PeerMessage.Ready(work, 6, 0, 2, 7),
        "21" + WORK + "060000000000000000400000000000000000000007");
    all.put(
        new PeerMessage.Roster(round, List.of(new PeerMessage.Member(NodeId.of("a"), address)), 7),
        "22" + TERM + "020601016103683a3907");
    all.put(
        new PeerMessage.Exchange(round, 7, true, List.of(new ShardSumTree.Subtree(2, 4)), bytes),
        "23" + TERM + "02060000000701010204020809");
    all.put(
        new PeerMessage.Commit(round, 2, 3, 7, bytes),
        "24" + TERM + "020640000000000000000300000007020809");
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
    putMessagesOfWorkers(all, work, bytes);
    putMessagesOfReplicas(all, round, new PeerMessage.Member(NodeId.of("a"), address));
    return all;
  }

  private static void putMessagesOfWorkers(
      Map<TrainingMessage, String> all, Work work, ByteArraySlice bytes) {
    all.put(new TrainingMessage.Join("x", 7), "00017807");
    all.put(new TrainingMessage.Poll(1, 5), "01" + TERM + "05");
    all.put(
        new TrainingMessage.Part(work, 6, 8, 0, 2, 7, bytes),
        "03" + WORK + "0608" + "0000000000000000" + "4000000000000000" + "00000007020809");
    all.put(new TrainingMessage.Busy(work), "04" + WORK);
    all.put(new TrainingMessage.Failed(work, "x"), "05" + WORK + "0178");
    all.put(new TrainingMessage.Welcome(1), "06" + TERM);
    all.put(new TrainingMessage.Idle(), "08");
    all.put(new TrainingMessage.Floats(bytes), "09020809");
    all.put(new TrainingMessage.Taken(), "0a");
    all.put(new TrainingMessage.Stale(), "0b");
    all.put(new TrainingMessage.JoinAgain(), "0c");
    all.put(new TrainingMessage.Finished(), "0d");
    all.put(new TrainingMessage.Rejected("x"), "0e0178");
    all.put(new TrainingMessage.Leave(1), "0f" + TERM);
    all.put(new TrainingMessage.OtherData("x"), "100178");
  }

  private static void putMessagesOfReplicas(
      Map<TrainingMessage, String> all, PeerMessage.Round round, PeerMessage.Member member) {
    ReplicaStamp stamp = new ReplicaStamp(3, 2, 6, new OptimizerTuning(2, 1));
    String stampBytes = "0302064000000000000000" + TERM;
    all.put(new ReplicaMessage.StateOffer(1, "h:9", stamp), "25" + TERM + "03683a39" + stampBytes);
    all.put(
        new ReplicaMessage.Restore(1, stamp, member), "26" + TERM + stampBytes + "016103683a39");
    all.put(
        new ReplicaMessage.HolderRoster(round, List.of(member), List.of(0, 0), stamp),
        "27" + TERM + "020601016103683a39020000" + stampBytes);
    all.put(
        new ReplicaMessage.Pull(
            new ReplicaMessage.Sum(round, new ShardSumTree.Subtree(2, 4)), 7, 8),
        "28" + TERM + "020602040708");
    all.put(
        new ReplicaMessage.Pull(new ReplicaMessage.Total(round), 7, 8), "29" + TERM + "02060708");
    all.put(
        new ReplicaMessage.Pull(new ReplicaMessage.State(stamp, 1), 7, 8),
        "2a" + stampBytes + "010708");
    all.put(new ReplicaMessage.Blame(member.id(), "x"), "2b01610178");
    all.put(new ReplicaMessage.Applied(7), "2c00000007");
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
  void heads_that_senders_write_themselves_have_the_same_bytes() {
    ByteArraySlice bytes = ByteArraySlice.of(new byte[] {8, 9});
    TrainingMessage.Part part =
        new TrainingMessage.Part(new Work(1, 2, 3, 4, 5), 6, 8, 1, 2, 7, bytes);
    PeerMessage.Exchange exchange =
        new PeerMessage.Exchange(
            new PeerMessage.Round(1, 2, 6),
            7,
            true,
            List.of(new ShardSumTree.Subtree(2, 4)),
            bytes);
    ByteWriter head = exchange.writeHead(new ByteWriter().int8(TrainingMessage.VERSION));

    assertThat(part.encode(byte[]::new)).isEqualTo(part.encode());
    assertThat(head.int8(8).int8(9).toByteArray()).isEqualTo(exchange.encode());
  }

  @Test
  void each_message_has_its_bytes() {
    golden()
        .forEach((message, hex) -> {
          assertThat(HexFormat.of().formatHex(message.encode())).isEqualTo("02" + hex);
          TrainingMessage decoded = TrainingMessage.decode(message.encode());
          // A slice is equal only to one of the same array.
          assertThat(decoded.encode()).isEqualTo(message.encode());
          if (!message.toString().contains("ByteArraySlice")) {
            assertThat(decoded).isEqualTo(message);
          }
        });
    for (Class<?> family :
        List.of(
            TrainingMessage.class,
            PeerMessage.class,
            PeerMessage.OfRound.class,
            ReplicaMessage.class)) {
      for (Class<?> kind : family.getPermittedSubclasses()) {
        assertThat(golden().keySet()).anyMatch(kind::isInstance);
      }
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
