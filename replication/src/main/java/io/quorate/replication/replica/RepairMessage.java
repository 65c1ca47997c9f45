package io.quorate.replication.replica;

import static io.quorate.core.codec.format.Formats.BLOCK;
import static io.quorate.core.codec.format.Formats.BOOL;
import static io.quorate.core.codec.format.Formats.INT64;
import static io.quorate.core.codec.format.Formats.LONGS;
import static io.quorate.core.codec.format.Formats.NODES;
import static io.quorate.core.codec.format.Formats.UINT8;
import static io.quorate.core.codec.format.Formats.VARINT;
import static io.quorate.core.codec.format.Formats.VARLONG;
import static io.quorate.core.codec.format.Formats.field;
import static io.quorate.core.codec.format.Formats.implied;
import static io.quorate.core.codec.format.Formats.list;
import static io.quorate.core.codec.format.Formats.mapped;
import static io.quorate.core.codec.format.Formats.record;
import static io.quorate.core.codec.format.Formats.varint;
import static java.lang.invoke.MethodHandles.lookup;

import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.format.Formats;
import io.quorate.replication.Tag;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import java.util.List;

/**
 * The messages between two replicas that compare their keys.
 *
 * <pre>
 * 1 byte    version, 1
 * 1 byte    kind
 * Root      (1) epoch (varint), set (count, then texts)
 * Children  (2) the same, level (1), count, then node indexes (varints)
 * Leaves    (3) the same, count, then leaf indexes (varints)
 * Fetch     (4) the same, count, then keys (blocks)
 * Push      (5) the same, count, then of each key (block) and cell
 * Summary   (6) serving (1), used (1), floor (8), root hash (8)
 * Hashes    (7) count, then hashes (8)
 * Versions  (8) count, then of each key (block) and tag
 * Cells     (9) count, then of each key (block) and cell
 * Taken     (10)
 * Elsewhere (11) epoch (varint)
 * Groups    (12) epoch (varint), set (empty)
 * Shared    (13) serving (1), used (1), floor (8), count, then of each group its set, keys (varint)
 *                and bytes (varint)
 * SharedRoots (14) serving (1), used (1), floor (8), count, then of each set its nodes and root (8)
 * Leaves    (15) as 3, and asks for sizes
 * Versions  (16) as 8, with the size of the cell (varint) after each tag
 * </pre>
 */
sealed interface RepairMessage {
  /** Which comparison is meant: the placement's epoch, and the set that shares the keys. */
  record Scope(long epoch, List<NodeId> set) {}

  /** Asked about a scope. */
  sealed interface Ask extends RepairMessage {
    Scope scope();
  }

  record Root(Scope scope) implements Ask {}

  record Children(Scope scope, int level, List<Integer> nodes) implements Ask {}

  record Leaves(Scope scope, List<Integer> leaves, boolean withSizes) implements Ask {}

  record Fetch(Scope scope, List<Key> keys) implements Ask {}

  record Push(Scope scope, List<Held> cells) implements Ask {}

  /** Which sets share keys with the asker? */
  record Groups(Scope scope) implements Ask {}

  /**
   * The degree to which others may rely on a replica.
   *
   * @param serving whether it has caught up, so that it answers quorums
   * @param used whether its disk holds anything, or has
   * @param floor below it, versions of absent keys were forgotten
   */
  record Standing(boolean serving, boolean used, long floor) {}

  /** The root of the other node's tree. */
  record Summary(Standing standing, long root) implements RepairMessage {}

  /** The sets of nodes with which the other shares keys, the asker among them. */
  record Shared(Standing standing, List<Group> groups) implements RepairMessage {}

  /**
   * Keys that are shared by the same nodes.
   *
   * @param keys how many
   * @param bytes about how many their records take
   */
  record Group(List<NodeId> set, long keys, long bytes) {}

  /** The root hashes of all trees that the other node shares with the asker. */
  record SharedRoots(Standing standing, List<SetRoot> roots) implements RepairMessage {}

  /** The root hash of the keys that {@code set} shares. */
  record SetRoot(List<NodeId> set, long root) {}

  record Hashes(long[] hashes) implements RepairMessage {}

  record Versions(List<Version> versions, boolean withSizes) implements RepairMessage {}

  record Cells(List<Held> cells) implements RepairMessage {}

  /** The pushed cells are durable. */
  record Taken() implements RepairMessage {}

  /** The other is at another epoch. */
  record Elsewhere(long epoch) implements RepairMessage {}

  /**
   * A key and the version that is held of it.
   *
   * @param bytes the approximate size of key and cell; 0 if the peer has not sent it
   */
  record Version(Key key, Tag tag, int bytes) {}

  /** A key and the cell that is held of it. */
  record Held(Key key, Cell cell) {}

  /** The table above. */
  Codec<RepairMessage> CODEC = describe();

  private static Codec<RepairMessage> describe() {
    int maxValueBytes = 64 << 20;
    Codec<Scope> scope = record(lookup(), Scope.class, VARLONG, NODES);
    Codec<Standing> standing = record(lookup(), Standing.class, BOOL, BOOL, INT64);
    Codec<List<Integer>> indexes = list("indexes", 1, VARINT);
    Codec<Key> key = mapped(BLOCK, Key::new, Key::bytes);
    Codec<Cell> cell = field((out, held) -> held.write(out), in -> Cell.read(in, maxValueBytes));
    Codec<List<Held>> cells = list("cells", 20, record(lookup(), Held.class, key, cell));
    Codec<Group> group = record(lookup(), Group.class, NODES, VARLONG, VARLONG);
    Codec<SetRoot> root = record(lookup(), SetRoot.class, NODES, INT64);
    Codec<Version> unsized = record(lookup(), Version.class, key, Tag.CODEC, implied(0));
    Codec<Version> sized =
        record(lookup(), Version.class, key, Tag.CODEC, varint(2 * maxValueBytes, "size"));
    return Formats.<RepairMessage>messages(lookup(), 1, "repair message")
        .kind(1, Root.class, scope)
        .kind(2, Children.class, scope, UINT8, indexes)
        .kindIf(15, Leaves.class, Leaves::withSizes, scope, indexes, implied(true))
        .kind(3, Leaves.class, scope, indexes, implied(false))
        .kind(4, Fetch.class, scope, list("keys", 1, key))
        .kind(5, Push.class, scope, cells)
        .kind(6, Summary.class, standing, INT64)
        .kind(7, Hashes.class, LONGS)
        .kindIf(16, Versions.class, Versions::withSizes, list("versions", 19, sized), implied(true))
        .kind(8, Versions.class, list("versions", 19, unsized), implied(false))
        .kind(9, Cells.class, cells)
        .kind(10, Taken.class)
        .kind(11, Elsewhere.class, VARLONG)
        .kind(12, Groups.class, scope)
        .kind(13, Shared.class, standing, list("groups", 3, group))
        .kind(14, SharedRoots.class, standing, list("roots", 1 + Long.BYTES, root));
  }
}
