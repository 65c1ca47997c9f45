package io.quorate.replication.replica;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.NodeId;
import io.quorate.core.codec.MalformedException;
import io.quorate.replication.Tag;
import io.quorate.replication.local.store.Key;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The bytes by which replicas learn what they share, and how far they may rely on each other. */
class RepairMessageTest {
  private static final List<NodeId> SET = List.of(NodeId.of("a"), NodeId.of("b"));
  private static final RepairMessage.Standing STANDING =
      new RepairMessage.Standing(true, false, 5);

  @Test
  void the_bytes_of_what_is_asked_and_told_of_groups_do_not_change() {
    assertBytes(new RepairMessage.Root(new RepairMessage.Scope(300, SET)), "0101ac020201610162");
    assertBytes(
        new RepairMessage.Summary(STANDING, 7), "0106" + "01000000000000000005" + "0000000000000007");
    assertBytes(new RepairMessage.Groups(new RepairMessage.Scope(300, List.of())), "010cac0200");
    assertBytes(
        new RepairMessage.Shared(STANDING, List.of(new RepairMessage.Group(SET, 3, 300))),
        "010d" + "01000000000000000005" + "01" + "0201610162" + "03ac02");
    assertBytes(new RepairMessage.Elsewhere(4), "010b04");
    assertBytes(
        new RepairMessage.SharedRoots(STANDING, List.of(new RepairMessage.SetRoot(SET, 7))),
        "010e" + "01000000000000000005" + "01" + "0201610162" + "0000000000000007");
  }

  @Test
  void sizes_travel_only_in_the_kinds_that_older_releases_refuse() {
    RepairMessage.Scope scope = new RepairMessage.Scope(1, List.of());
    assertBytes(new RepairMessage.Leaves(scope, List.of(7), false), "010301000107");
    assertBytes(new RepairMessage.Leaves(scope, List.of(7), true), "010f01000107");
    Key key = new Key(new byte[] {9});
    String listed = "010109" + HexFormat.of().formatHex(Tag.CODEC.encode(Tag.NONE));
    assertBytes(
        new RepairMessage.Versions(List.of(new RepairMessage.Version(key, Tag.NONE, 0)), false),
        "0108" + listed);
    assertBytes(
        new RepairMessage.Versions(List.of(new RepairMessage.Version(key, Tag.NONE, 300)), true),
        "0110" + listed + "ac02");
  }

  @Test
  void the_bytes_of_a_descent_through_the_tree_do_not_change() {
    RepairMessage.Scope scope = new RepairMessage.Scope(1, List.of());
    assertBytes(new RepairMessage.Children(scope, 2, List.of(300)), "010201000201ac02");
    assertBytes(new RepairMessage.Fetch(scope, List.of(new Key(new byte[] {9}))), "01040100010109");
    assertBytes(new RepairMessage.Push(scope, List.of()), "0105010000");
    assertBytes(new RepairMessage.Cells(List.of()), "010900");
    assertBytes(new RepairMessage.Taken(), "010a");
    byte[] hashes = RepairMessage.CODEC.encode(new RepairMessage.Hashes(new long[] {7}));
    assertThat(HexFormat.of().formatHex(hashes)).isEqualTo("0107" + "01" + "0000000000000007");
    assertThat(RepairMessage.CODEC.encode(RepairMessage.CODEC.decode(hashes))).isEqualTo(hashes);
  }

  private static void assertBytes(RepairMessage message, String hex) {
    byte[] bytes = RepairMessage.CODEC.encode(message);
    assertThat(HexFormat.of().formatHex(bytes)).isEqualTo(hex);
    assertThat(RepairMessage.CODEC.decode(bytes)).isEqualTo(message);
  }

  @Test
  void truncated_messages_are_malformed() {
    byte[] bytes =
        RepairMessage.CODEC.encode(
            new RepairMessage.Shared(STANDING, List.of(new RepairMessage.Group(SET, 3, 300))));
    for (int length = 0; length < bytes.length; length++) {
      byte[] shorter = Arrays.copyOf(bytes, length);
      assertThatThrownBy(() -> RepairMessage.CODEC.decode(shorter))
          .isInstanceOf(MalformedException.class);
    }
  }
}
