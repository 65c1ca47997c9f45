package io.quorate.replication.clock;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Clock;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import io.quorate.replication.Tag;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.Random;
import org.junit.jupiter.api.Test;

/**
 * Tests the files that count the starts of a node and name the start since which its disk is
 * complete.
 */
class IncarnationTest {
  private static final long NOW_MILLIS = 1_000_000;
  private static final Clock CLOCK =
      new Clock() {
        @Override
        public long monotonicNanos() {
          return 0;
        }

        @Override
        public long wallMillis() {
          return NOW_MILLIS;
        }
      };

  private final Storage storage = Storage.inMemory();

  private Incarnation begin() {
    return begin(storage);
  }

  private static Incarnation begin(Storage storage) {
    return Incarnation.begin(
        storage,
        "store",
        NodeId.of("a"),
        CLOCK,
        new Random(1),
        Tag.timeOf(NOW_MILLIS),
        NOW_MILLIS + 60_000);
  }

  private String hexOf(String path) {
    try (StorageFile file = storage.open(path)) {
      byte[] bytes = new byte[(int) file.size()];
      file.read(0, ByteBuffer.wrap(bytes));
      return HexFormat.of().formatHex(bytes);
    }
  }

  @Test
  void later_starts_are_the_actor_of_the_first_one() {
    Incarnation first = begin();

    assertThat(first.actor(true)).isEqualTo(first.epoch());
    assertThat(begin().actor(true)).isEqualTo(first.epoch());
    assertThat(hexOf("store/actor")).isEqualTo("0100000007a1205d8d6319468a");
  }

  @Test
  void a_full_disk_records_that_the_replica_has_caught_up() {
    try (Simulation simulation = Simulation.seeded(1)) {
      SimNode<Incarnation> node = simulation.node(NodeId.of("a"), own -> begin(own.storage()));
      node.disk().freeBytes(0);
      node.service().markCaughtUp();
      node.crash();
      node.disk().heal();
      node.restart();
      assertThat(node.service().caughtUp()).isTrue();

      node.environment().storage().delete("store/identity");
      begin(node.environment().storage());
      assertThat(begin(node.environment().storage()).caughtUp()).isFalse();
    }
  }

  @Test
  void the_bytes_of_the_identity_never_change() {
    Incarnation.begin(storage, "store", NodeId.of("a"), CLOCK, new Random(1), 0x1234, NOW_MILLIS)
        .markCaughtUp();

    assertThat(hexOf("store/identity"))
        .isEqualTo("01" + "0161" + "00000007a1205d8d" + "0000000000001234" + "01" + "e07186f7");
  }

  @Test
  void a_witness_of_version_1_is_read_and_a_damaged_one_marks_a_copy() {
    storage.createDirectories("store");
    RestoredDirectoryDetector witness = new RestoredDirectoryDetector(storage, "store");
    String withoutMarks = "0100" + "e2c3efa5";
    String withMissingMark = "0101" + "066d61726b2d31" + "ff".repeat(16) + "acea1e3d";

    storage.replace("store/witness", HexFormat.of().parseHex(withoutMarks));
    assertThat(witness.seesCopy()).isFalse();
    storage.replace("store/witness", HexFormat.of().parseHex(withMissingMark));
    assertThat(witness.seesCopy()).isTrue();
    storage.replace("store/witness", HexFormat.of().parseHex("0100" + "00000000"));
    assertThat(witness.seesCopy()).isTrue();

    witness.renew(7, new Random(1));
    assertThat(hexOf("store/witness"))
        .matches("0102" + "086d61726b2d372d30.{32}" + "086d61726b2d372d31.{32}" + ".{8}");
    assertThat(witness.seesCopy()).isFalse();
  }

  @Test
  void a_disk_that_may_lack_changes_makes_another_actor() {
    long first = begin().actor(true);

    Incarnation unforced = begin();
    assertThat(unforced.actor(false)).isEqualTo(unforced.epoch());
    Incarnation forced = begin();
    assertThat(forced.actor(true)).isEqualTo(forced.epoch()).isNotEqualTo(first);
    forced.forgetActor();
    assertThat(begin().actor(true)).isNotEqualTo(forced.epoch());
  }

  @Test
  void a_damaged_file_makes_another_actor() {
    long first = begin().actor(true);
    storage.replace("store/actor", new byte[] {1, 2, 3});

    assertThat(begin().actor(true)).isNotEqualTo(first);
    assertThat(begin().actor(true)).isNotEqualTo(first);
  }
}
