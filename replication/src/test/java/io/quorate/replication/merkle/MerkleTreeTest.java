package io.quorate.replication.merkle;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.replication.Tag;
import io.quorate.replication.local.store.Key;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Item P21. */
class MerkleTreeTest {
  private static final NodeId NODE = NodeId.of("a");

  private static Key key(int key) {
    return new Key(("key" + key).getBytes(StandardCharsets.UTF_8));
  }

  @Test
  void p21_the_tree_equals_its_recomputation_after_any_changes() {
    Random random = new Random(5);
    Map<Integer, Tag> held = new TreeMap<>();
    MerkleTree inline = new MerkleTree();
    for (int i = 1; i <= 20_000; i++) {
      int key = random.nextInt(3_000);
      Tag after = random.nextInt(4) == 0 ? Tag.NONE : new Tag(i, NODE, 1);
      Tag before = held.put(key, after);
      inline.put(key(key), before == null ? Tag.NONE : before, after);
    }
    MerkleTree again = new MerkleTree();
    held.forEach((key, tag) -> again.put(key(key), Tag.NONE, tag));

    for (int level = 0; level < MerkleTree.DEPTH; level++) {
      for (int index = 0; index < 1 << 4 * level; index++) {
        assertThat(inline.children(level, index)).isEqualTo(again.children(level, index));
      }
    }
    assertThat(inline.root()).isEqualTo(again.root());
  }

  /** Peers of all versions compare these hashes, whatever part of the tree a node stores. */
  @Test
  void every_node_of_a_tree_of_any_size_is_the_xor_of_the_entries_below_it() {
    MerkleTree tree = new MerkleTree();
    long[] leaves = new long[MerkleTree.LEAVES];
    int count = 0;
    for (int size : List.of(1, 3, 33, 500, 600, 9_000, 200_000)) {
      for (; count < size; count++) {
        Tag tag = new Tag(count + 1, NODE, 1);
        MerkleTree alone = new MerkleTree();
        alone.put(key(count), Tag.NONE, tag);
        leaves[MerkleTree.leafOf(key(count).hash())] ^= alone.root();
        tree.put(key(count), Tag.NONE, tag);
      }
      long[] below = leaves;
      for (int level = MerkleTree.DEPTH - 1; level >= 0; level--) {
        long[] nodes = new long[below.length / MerkleTree.FAN_OUT];
        for (int index = 0; index < nodes.length; index++) {
          int from = index * MerkleTree.FAN_OUT;
          long[] children = Arrays.copyOfRange(below, from, from + MerkleTree.FAN_OUT);
          assertThat(tree.children(level, index)).as("%s keys", size).isEqualTo(children);
          nodes[index] = Arrays.stream(children).reduce(0, (a, b) -> a ^ b);
        }
        below = nodes;
      }
      assertThat(tree.root()).isEqualTo(below[0]);
      assertThat(tree.size()).isEqualTo(size);
    }
  }

  @Test
  void the_hash_of_a_key_and_its_version_never_changes() {
    assertThat(rootOf(new Tag(1, NODE, 1))).isEqualTo(0x4a2c600942e839c6L);
  }

  /** Keys are counted in while others write them, so changes may come before what they change. */
  @Test
  void the_order_of_changes_has_no_effect() {
    Tag first = new Tag(1, NODE, 1);
    Tag second = new Tag(2, NODE, 1);
    MerkleTree tree = new MerkleTree();
    for (int i = 0; i < 2_000; i++) {
      tree.put(key(i), first, i % 2 == 0 ? second : Tag.NONE);
    }
    for (int i = 0; i < 2_000; i++) {
      tree.put(key(i), Tag.NONE, first);
    }
    MerkleTree expected = new MerkleTree();
    for (int i = 0; i < 2_000; i += 2) {
      expected.put(key(i), Tag.NONE, second);
    }

    assertThat(tree.root()).isEqualTo(expected.root());
    assertThat(tree.size()).isEqualTo(1_000);
    assertThat(tree.differing(0, 0, expected.children(0, 0))).isEmpty();
  }

  @Test
  void p21_the_same_key_twice_or_two_keys_under_one_tag_do_not_cancel() {
    MerkleTree tree = new MerkleTree();
    tree.put(key(1), Tag.NONE, new Tag(1, NODE, 1));
    tree.put(key(1), new Tag(1, NODE, 1), new Tag(2, NODE, 1));
    assertThat(tree.root()).isNotZero();

    MerkleTree other = new MerkleTree();
    other.put(key(1), Tag.NONE, new Tag(1, NODE, 1));
    other.put(key(2), Tag.NONE, new Tag(1, NODE, 1));
    assertThat(other.root()).isNotZero();
  }

  @Test
  void p21_a_range_that_was_emptied_equals_one_that_never_held_anything() {
    MerkleTree tree = new MerkleTree();
    tree.put(key(1), Tag.NONE, new Tag(1, NODE, 1));
    tree.put(key(1), new Tag(1, NODE, 1), Tag.NONE);

    assertThat(tree.root()).isEqualTo(new MerkleTree().root());
  }

  @Test
  void time_writer_and_epoch_all_reach_the_hash() {
    long base = rootOf(new Tag(1, NODE, 1));

    assertThat(rootOf(new Tag(2, NODE, 1))).isNotEqualTo(base);
    assertThat(rootOf(new Tag(1, NODE, 2))).isNotEqualTo(base);
    assertThat(rootOf(new Tag(1, NodeId.of("b"), 1))).isNotEqualTo(base);
  }

  @Test
  void descending_where_children_differ_finds_exactly_the_leaves_that_differ() {
    MerkleTree ours = new MerkleTree();
    MerkleTree theirs = new MerkleTree();
    for (int key = 0; key < 50_000; key++) {
      ours.put(key(key), Tag.NONE, new Tag(1, NODE, 1));
      theirs.put(key(key), Tag.NONE, new Tag(key % 1_000 == 0 ? 2 : 1, NODE, 1));
    }

    List<Integer> nodes = List.of(0);
    for (int level = 0; level < MerkleTree.DEPTH; level++) {
      List<Integer> next = new ArrayList<>();
      for (int node : nodes) {
        next.addAll(ours.differing(level, node, theirs.children(level, node)));
      }
      nodes = next;
    }

    List<Integer> expected = new ArrayList<>();
    for (int key = 0; key < 50_000; key += 1_000) {
      expected.add(MerkleTree.leafOf(key(key).hash()));
    }
    assertThat(nodes).containsExactlyElementsOf(expected.stream().sorted().distinct().toList());
  }

  private static long rootOf(Tag tag) {
    MerkleTree tree = new MerkleTree();
    tree.put(key(1), Tag.NONE, tag);
    return tree.root();
  }
}
