package io.quorate.replication.parameters.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.NodeId;
import io.quorate.core.codec.MalformedException;
import io.quorate.replication.parameters.ParameterTable;
import io.quorate.replication.training.TrainingOptions;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class MessagesTest {
  private static final ParameterJobSettings JOB =
      new ParameterJobSettings(
          TrainingOptions.of("job", "m", 3, 1), List.of(ParameterTable.of("t", 2)), 4);
  private static final long[] KEYS = {5, -1, Long.MAX_VALUE};
  private static final SnapshotId SNAPSHOT = new SnapshotId(3, 200, 1);

  private static final List<ParameterRequest> QUESTIONS =
      List.of(
          new ParameterRequest.Fetch(7, 300, 0, KEYS),
          ParameterRequest.add(7, 300, 1, 2, 0.5, 3, out -> out.varint(1).varint(3).varint(0)),
          new ParameterRequest.Copy(7, 1, 3, 400),
          new ParameterRequest.Snapshot(SNAPSHOT, 9, 1),
          new ParameterRequest.Look(SNAPSHOT, 0, KEYS),
          new ParameterRequest.Renew(SNAPSHOT, SNAPSHOT, 0, KEYS),
          new ParameterRequest.Ping(),
          new ParameterRequest.Describe(SNAPSHOT),
          new ParameterRequest.GaveUp("why"),
          new ParameterRequest.Put(7, 300, 0, KEYS, new float[] {1, -2, 3, 0, 0, 5}),
          new ParameterRequest.Scan(SNAPSHOT, 0, 3, -7));

  private static List<ParameterResponse> answers() {
    ParameterResponse.Values values = ParameterResponse.Values.of(3);
    values.floats().put(new float[] {-0f, 1.5f, Float.MIN_VALUE});
    BitSet some = BitSet.valueOf(new long[] {5});
    return List.of(
        values,
        new ParameterResponse.Taken(),
        new ParameterResponse.Later("why"),
        new ParameterResponse.Refused("why"),
        new ParameterResponse.Part(500, new byte[] {1, 2}),
        new ParameterResponse.Written(some),
        new ParameterResponse.Over(),
        new ParameterResponse.Renewed(some, new float[] {1, -2}),
        new ParameterResponse.Described("slots=2 shards=1 t=1+4", "why"),
        new ParameterResponse.Scanned(KEYS, new float[] {1, -2, 3, 0, 0, 5}, false, 9));
  }

  @Test
  void what_is_read_is_what_was_written() {
    for (ParameterRequest question : QUESTIONS) {
      byte[] message = question.encode();
      ParameterRequest read = ParameterRequest.decode(message, JOB);
      assertThat(read).hasSameClassAs(question);
      assertThat(read.encode()).isEqualTo(message);
    }
    for (ParameterResponse answer : answers()) {
      byte[] message = answer.encode();
      ParameterResponse read = ParameterResponse.decode(message);
      assertThat(read).hasSameClassAs(answer);
      assertThat(read.encode()).isEqualTo(message);
    }
    float[] floats = new float[3];
    ((ParameterResponse.Values) ParameterResponse.decode(answers().get(0).encode()))
        .floats()
        .get(floats);
    assertThat(floats).containsExactly(-0f, 1.5f, Float.MIN_VALUE);
  }

  @Test
  void new_messages_look_the_same_in_every_release() {
    HexFormat hex = HexFormat.of();
    assertThat(hex.formatHex(new ParameterRequest.Describe(SNAPSHOT).encode()))
        .isEqualTo("0108" + "0000000000000003" + "00000000000000c8" + "00000001");
    assertThat(hex.formatHex(new ParameterRequest.GaveUp("why").encode()))
        .isEqualTo("0109" + "03776879");
    assertThat(
            hex.formatHex(
                new ParameterRequest.Put(3, 200, 0, new long[] {5}, new float[] {1, 2}).encode()))
        .isEqualTo(
            "010a"
                + "0000000000000003"
                + "c801"
                + "00"
                + "010000000000000005"
                + "020000803f00000040");
    assertThat(hex.formatHex(new ParameterRequest.Scan(SNAPSHOT, 0, 3, 5).encode()))
        .isEqualTo(
            "010b"
                + "0000000000000003"
                + "00000000000000c8"
                + "00000001"
                + "0003"
                + "0000000000000005");
    assertThat(
            hex.formatHex(
                new ParameterResponse.Scanned(new long[] {5}, new float[] {1, 2}, true, 0)
                    .encode()))
        .isEqualTo(
            "010a" + "010000000000000005" + "020000803f00000040" + "01" + "0000000000000000");
    assertThat(hex.formatHex(new ParameterResponse.Described("t", "why").encode()))
        .isEqualTo("0109" + "0174" + "03776879");
  }

  @Test
  void a_table_shard_or_slot_that_the_job_lacks_is_malformed() {
    for (ParameterRequest question :
        List.of(
            new ParameterRequest.Fetch(7, 300, 1, KEYS),
            ParameterRequest.add(7, 300, 1, JOB.shards, 0.5, 1, out -> out.varint(0)),
            new ParameterRequest.Copy(7, 1, 4, 400),
            new ParameterRequest.Look(SNAPSHOT, 1, KEYS),
            new ParameterRequest.Renew(SNAPSHOT, SNAPSHOT, 1, KEYS),
            new ParameterRequest.Put(7, 300, 1, KEYS, new float[6]),
            new ParameterRequest.Scan(SNAPSHOT, 1, 3, -7),
            new ParameterRequest.Scan(SNAPSHOT, 0, 4, -7))) {
      assertThatThrownBy(() -> ParameterRequest.decode(question.encode(), JOB))
          .isInstanceOf(MalformedException.class)
          .hasMessageContaining("must be below");
    }
  }

  @Test
  void a_status_and_a_plan_keep_their_bytes() {
    String one = "0000000000000001";
    String snapshot = "0000000000000003" + "00000000000000c8" + "00000001";
    BitSet some = BitSet.valueOf(new long[] {5});
    byte[] hello =
        new ParameterRequest.Hello(
                "d",
                new RowServerStatus(
                    true, false, 1, 1, 2, some, Map.of(SNAPSHOT, some), new byte[] {9}))
            .encode();
    List<Optional<NodeId>> sources = List.of(Optional.of(NodeId.of("n")), Optional.empty());
    byte[] planned =
        new ParameterResponse.Planned(
                new SlotAssignmentPlan(
                    1,
                    1,
                    true,
                    false,
                    SNAPSHOT,
                    SNAPSHOT,
                    SNAPSHOT,
                    List.of(SNAPSHOT),
                    4,
                    "p",
                    new byte[] {9},
                    2,
                    some,
                    sources))
            .encode();

    assertThat(HexFormat.of().formatHex(hello))
        .isEqualTo(
            "01000164" + "0100" + one + one + "02" + "0105" + "01" + snapshot + "0105" + "0109");
    assertThat(HexFormat.of().formatHex(planned))
        .isEqualTo(
            "0100"
                + one
                + one
                + "0100"
                + snapshot.repeat(3)
                + "01"
                + snapshot
                + "0401700109020105"
                + "01016e020100");
    assertThat(ParameterRequest.decode(hello, JOB).encode()).isEqualTo(hello);
    assertThat(ParameterResponse.decode(planned).encode()).isEqualTo(planned);
  }

  @Test
  void a_message_made_to_measure_is_not_copied() {
    ParameterRequest.Add add = (ParameterRequest.Add) QUESTIONS.get(1);

    assertThat(add.encode()).isSameAs(add.slots().array());
    assertThat(ParameterRequest.add(7, 1, 1, 2, 1, 9, out -> out.int8(1)).slots().remaining())
        .isOne();
  }

  @Test
  void damaged_messages_are_refused_and_nothing_else() {
    SplittableRandom random = new SplittableRandom(8);
    int refused = 0;
    for (int i = 0; i < 20_000; i++) {
      byte[] message =
          i % 2 == 0
              ? QUESTIONS.get(random.nextInt(QUESTIONS.size())).encode().clone()
              : answers().get(random.nextInt(answers().size())).encode();
      message[random.nextInt(message.length)] = (byte) random.nextInt();
      byte[] snapshot = Arrays.copyOf(message, random.nextInt(message.length + 1));
      try {
        if (i % 2 == 0) {
          ParameterRequest.decode(snapshot, JOB);
        } else {
          ParameterResponse.decode(snapshot);
        }
      } catch (MalformedException e) {
        refused++;
      }
    }
    assertThat(refused).isBetween(10_000, 19_999);
  }
}
