package io.quorate.models;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.transport.Address;
import io.quorate.models.core.ModelEntry;
import io.quorate.models.core.OutcomeSpread;
import io.quorate.models.core.OutcomeTally;
import io.quorate.models.core.RegistryListCodec;
import io.quorate.models.core.RegistryReplicaState;
import io.quorate.models.core.RolloutWave;
import io.quorate.models.core.TrialId;
import io.quorate.models.core.TrialTally;
import io.quorate.replication.checkpoint.CheckpointId;
import java.time.Duration;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class MessageCodecTest {
  private static final NodeId NODE = NodeId.of("a");
  private static final Address ADDRESS = new Address("h", 1);
  private static final CheckpointId FILES = new CheckpointId(1, NODE);
  private static final ReleaseOptions PLAN =
      new ReleaseOptions(
          List.of(), Duration.ofNanos(3), 4, 2, Duration.ofNanos(5), 6, Duration.ofNanos(7), true);
  private static final ModelEntry ENTRY = entry();
  private static final RegistryMessage.Cursor CURSOR = new RegistryMessage.Cursor(1, 2);
  private static final RegistryMessage.Page PAGE =
      new RegistryMessage.Page(CURSOR, true, List.of(new ModelListing(ENTRY, 3, Map.of("1", "d"))));

  /** Version 2 is on probation, and version 3 has a pilot. */
  private static final RegistryMessage.Outcomes UPLOAD =
      new RegistryMessage.Outcomes(
          "m",
          new TrialId(1, "2", "1"),
          7,
          1,
          9,
          new OutcomeTally(
              new TreeMap<>(Map.of(new OutcomeTally.Cell(33, 8), new OutcomeTally.Sum(2, 1, 2))),
              OutcomeSpread.NONE,
              OutcomeSpread.of(2, 3)));

  private static final String TALLY_HEX =
      "01082102014000000000000000"
          + ("00" + "00".repeat(32) + "00")
          + ("01" + "4000000000000000" + "00".repeat(8) + "4000000000000000".repeat(2))
          + ("03" + "00".repeat(20) + "01400000000000000003");

  private static ModelEntry entry() {
    ModelEntry entry = ModelEntry.empty("m");
    for (String version : List.of("1", "2", "3")) {
      entry =
          (entry.release().isPresent() ? entry.advanced(0) : entry)
              .published(version, FILES, 5, 0)
              .releasing(version, PLAN, false);
    }
    return entry
        .withRelease(
            entry
                .release()
                .orElseThrow()
                .with(PLAN, new RolloutWave(List.of(new RolloutWave.Pilot(NODE, 9)), 0)))
        .withoutHistory();
  }

  private static List<RegistryMessage> messages() {
    var trial =
        new RegistryReplicaState.OfTrial(
            new TrialId(1, "2", "1"),
            RegistryReplicaState.Stage.FAILED,
            "r",
            true,
            TrialTally.NONE.plus(TrialTally.Count.PAIRS, 5),
            List.of(7L));
    var state =
        new RegistryReplicaState(
            "z",
            ADDRESS,
            "t",
            List.of("m/1"),
            List.of(new RegistryReplicaState.Want(1, "m/2", List.of(NODE))),
            new TreeMap<>(
                Map.of(
                    "m",
                    new RegistryReplicaState.OfModel(
                        true, "1", RegistryReplicaState.Calls.EARLIER, "p", List.of(trial)))));
    return List.of(
        new RegistryMessage.Heartbeat(1, Optional.of(CURSOR), Optional.of(state)),
        new RegistryMessage.Orders(
            Optional.of(PAGE),
            List.of(
                new RegistryMessage.Source(1, new RegistryMessage.Contact(NODE, ADDRESS), true)),
            List.of(ADDRESS)),
        new RegistryMessage.Leave(1),
        new RegistryMessage.Redirect(NODE, Optional.of(ADDRESS)),
        new RegistryMessage.ReadCatalog(CURSOR),
        PAGE,
        new RegistryMessage.ReadManifest("m/1"),
        new RegistryMessage.ReadChunk("m/1", 1, 2),
        new RegistryMessage.Bytes(
            new ModelVersionManifest(List.of(new ModelVersionManifest.Item("f", 1, "s")))
                .encode()
                .toByteArray()),
        new RegistryMessage.Resolve("m", "z"),
        new RegistryMessage.Targets(
            true, List.of(new RegistryMessage.Target("t", "z")), List.of(ADDRESS)),
        UPLOAD,
        new RegistryMessage.Stored(),
        new RegistryMessage.FindOutcomes("m", UPLOAD.trial()),
        new RegistryMessage.Found(true));
  }

  @Test
  void a_tally_with_fewer_or_more_counts_is_read() {
    TrialTally five = TrialTally.NONE.plus(TrialTally.Count.PAIRS, 5);
    for (String hex : List.of("0c0005" + "00".repeat(10), "100005" + "00".repeat(13) + "09")) {
      ByteReader in = new ByteReader(HexFormat.of().parseHex(hex));
      assertThat(TrialTally.ofNumbers(RegistryListCodec.read(in, in::varint))).isEqualTo(five);
    }
  }

  @Test
  void each_message_has_its_golden_bytes() {
    assertThat(messages())
        .<Class<?>>map(RegistryMessage::getClass)
        .containsExactlyInAnyOrder(RegistryMessage.class.getPermittedSubclasses());
    StringBuilder all = new StringBuilder();
    for (RegistryMessage message : messages()) {
      byte[] bytes = RegistryMessageCodec.INSTANCE.encode(message);
      assertThat(RegistryMessageCodec.INSTANCE.decode(bytes))
          .usingRecursiveComparison()
          .isEqualTo(message);
      all.append(HexFormat.of().formatHex(bytes));
    }
    assertThat(all.toString())
        .isEqualTo(
            "010100000000000000010100000000000000010201017a03683a31017401036d2f310101036d2f"
                + "3201016101016d010131010170010101320131020172010f000500000000000000000000000000010000"
                + "000000000007010201000000000000000102010101016d01320131030301310e30303030303030"
                + "30303030312d6101320e3030303030303030303030312d6101330e303030303030303030303031"
                + "2d6101013300010000000000000000000304400000000000000005000101030003044000000000"
                + "000000050607010101610000000000000009000000000000000001020132013100030440000000"
                + "00000000050607010001310301013101640101016103683a31010103683a310103000000000000"
                + "0001010401610103683a3101050000000000000001020106000000000000000102010101016d01"
                + "320131030301310e3030303030303030303030312d6101320e3030303030303030303030312d61"
                + "01330e3030303030303030303030312d6101013300010000000000000000000304400000000000"
                + "000005000101030003044000000000000000050607010101610000000000000009000000000000"
                + "00000102013201310003044000000000000000050607010001310301013101640107036d2f3101"
                + "08036d2f31010201090701010166010173010a016d017a010b01010174017a0103683a31"
                + ("010c016d0101320131" + "0000000000000007" + "0109" + TALLY_HEX + "010d")
                + ("010e016d0101320131" + "010f01"));
  }

  @Test
  void stored_outcomes_have_their_golden_bytes_and_count_an_upload_once() {
    StoredOutcomes once = StoredOutcomes.empty(UPLOAD.trial()).plus(List.of(UPLOAD, UPLOAD), 9);

    assertThat(HexFormat.of().formatHex(once.encode()))
        .isEqualTo("01010132013109" + TALLY_HEX + "01" + "0000000000000007" + "0109");
    assertThat(StoredOutcomes.decode(once.encode()).plus(List.of(UPLOAD), 9)).isEqualTo(once);
    StoredOutcomes later = once.plus(List.of(UPLOAD), 1_000_000);
    assertThat(later.senders()).isEmpty();
    assertThat(later.tally().onTrial().count()).isOne();
  }

  @Test
  void a_verdict_has_its_golden_bytes() {
    GateVerdict verdict =
        new GateVerdict(
            new ModelResults.Gate(
                "2",
                ModelResults.Decision.REFUSED,
                Instant.ofEpochMilli(5),
                "d",
                OptionalDouble.of(2),
                OptionalDouble.empty()),
            6);

    assertThat(HexFormat.of().formatHex(verdict.encode()))
        .isEqualTo("010132010000000000000005016401400000000000000000" + "0000000000000006");
    assertThat(GateVerdict.decode(verdict.encode())).isEqualTo(verdict);
  }

  @Test
  void damaged_messages_are_read_or_refused_as_malformed() {
    Random random = new Random(1);
    List<byte[]> whole = messages().stream().map(RegistryMessageCodec.INSTANCE::encode).toList();
    int refused = 0;
    for (int i = 0; i < 10_000; i++) {
      byte[] bytes = whole.get(i % whole.size()).clone();
      bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
      try {
        RegistryMessageCodec.INSTANCE.decode(bytes);
      } catch (MalformedException e) {
        refused++;
      }
    }
    assertThat(refused).isBetween(1_000, 9_000);
  }

  @Test
  void a_manifest_cannot_name_a_file_outside_its_folder() {
    byte[] bytes =
        new ModelVersionManifest(List.of(new ModelVersionManifest.Item("../f", 1, "s")))
            .encode()
            .toByteArray();
    assertThatIllegalArgumentException()
        .isThrownBy(() -> ModelVersionManifest.read(new ByteReader(bytes)))
        .withMessageContaining("../f");
  }

  @Test
  void a_rollout_is_ignored_once_an_older_node_has_changed_the_entry() {
    byte[] rollout = RolloutCodec.write(new ByteWriter(), ENTRY).toByteArray();
    ModelEntry older = ModelEntryCodec.INSTANCE.decode(ModelEntryCodec.INSTANCE.encode(ENTRY));
    ModelEntry changed =
        older.rolledBack("2", "", 0).releasing("3", ReleaseOptions.defaults(), false);

    assertThat(RolloutCodec.read(new ByteReader(rollout), older))
        .isEqualTo(ENTRY)
        .isNotEqualTo(older);
    assertThat(RolloutCodec.read(new ByteReader(rollout), changed)).isEqualTo(changed);
  }

  @Test
  void the_file_of_last_known_models_of_an_older_node_is_read() {
    byte[] entry = ModelEntryCodec.INSTANCE.encode(ENTRY);
    byte[] file = new ByteWriter().varint(1).bytes(entry).toByteArray();
    assertThat(ModelCatalogFollower.decode(new ByteReader(file)))
        .containsExactly(new ModelListing(ModelEntryCodec.INSTANCE.decode(entry), 0, Map.of()));
  }
}
