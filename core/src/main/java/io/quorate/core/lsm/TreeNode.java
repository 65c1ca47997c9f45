package io.quorate.core.lsm;

import io.quorate.core.codec.ByteReader;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;

/**
 * A node of a {@link ByteTree}: up to {@value #MAX_ITEMS} {@link TreeCellFormat} in the order of
 * their keys. The node knows the bytes with which all of its keys begin, and has the next eight
 * bytes of each key in one array. So a search touches few cache lines, even if all keys begin with
 * {@code "user/"}.
 *
 * <p>The first key of an inner node counts as lower than all others. Each other key is a lower
 * bound of the child beside it.
 */
final class TreeNode {
  static final int MAX_ITEMS = 64;

  /** The number of prefixes in a cache line. */
  private static final int LINE_ITEMS = 8;

  private static final VarHandle LONGS =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);

  final Object owner;
  final boolean leaf;
  final byte[][] cells;

  /**
   * The children of an inner node. In a leaf: the values that are not in their cells. Null until
   * there is one, so that most leaves have half as many references to move, copy and trace.
   */
  private Object[] items;

  int count;

  private final long[] prefixes;

  /** The number of bytes with which all keys begin; {@link #prefixes} has the bytes after them. */
  private int common;

  /** The first eight bytes of a key; as many of them count as are common. */
  private long head;

  TreeNode(Object owner, boolean leaf) {
    this.owner = owner;
    this.leaf = leaf;
    this.prefixes = new long[MAX_ITEMS];
    this.cells = new byte[MAX_ITEMS][];
  }

  TreeNode(TreeNode other, Object owner) {
    this.owner = owner;
    this.leaf = other.leaf;
    this.prefixes = other.prefixes.clone();
    this.cells = other.cells.clone();
    this.items = other.items == null ? null : other.items.clone();
    this.count = other.count;
    this.common = other.common;
    this.head = other.head;
  }

  TreeNode child(int at) {
    return (TreeNode) items[at];
  }

  /** The child or the value at {@code at}; null if the value is in its cell. */
  Object item(int at) {
    return items == null ? null : items[at];
  }

  void setItem(int at, Object item) {
    if (items == null && item != null) {
      items = new Object[MAX_ITEMS];
    }
    if (items != null) {
      items[at] = item;
    }
  }

  /** As {@link Arrays#binarySearch}: the place of {@code key}, or -1 minus the place for it. */
  int search(byte[] key) {
    int order = common == 0 ? 0 : compareToCommon(key, 0, key.length, 0);
    if (order != 0) {
      return order < 0 ? -1 : -1 - count;
    }
    long prefix = prefix(key, common, key.length);
    int low = firstFrom(prefix);
    int high = low;
    while (high < count && prefixes[high] == prefix) {
      high++;
    }
    return search(key, low, high);
  }

  /**
   * The first place whose prefix is not less than {@code prefix}. Counts instead of halving: there
   * are no branches to mispredict, and the loads do not wait for each other.
   */
  private int firstFrom(long prefix) {
    int line = 0;
    for (int i = LINE_ITEMS; i < count; i += LINE_ITEMS) {
      line += prefixes[i] < prefix ? LINE_ITEMS : 0;
    }
    int from = leaf ? line : Math.max(1, line);
    int end = Math.min(count, line + LINE_ITEMS);
    int place = from;
    for (int i = from; i < end; i++) {
      place += prefixes[i] < prefix ? 1 : 0;
    }
    return place;
  }

  /** As {@link #floor}, but rarely reads cells, and may be wrong. The node must not be empty. */
  int guess(ByteReader key) {
    long prefix = prefix(key.array(), key.position() + common, key.position() + key.remaining());
    int place = firstFrom(prefix);
    if (!leaf && place < count && prefixes[place] == prefix) {
      // All keys of one store of a cluster have the same prefix in the root.
      return floor(
          Arrays.copyOfRange(key.array(), key.position(), key.position() + key.remaining()));
    }
    return place < count && prefixes[place] == prefix ? place : Math.max(0, place - 1);
  }

  /** Loads the prefixes into the processor's cache; the result has no meaning. */
  long touch() {
    long sum = 0;
    for (int i = 0; i < count; i += LINE_ITEMS) {
      sum += prefixes[i];
    }
    return sum + cells.length + (items == null ? 0 : items.length);
  }

  /** Searches among keys with equal prefixes. */
  private int search(byte[] key, int from, int to) {
    int low = from;
    int high = to;
    while (low < high) {
      int middle = (low + high) >>> 1;
      int order = TreeCellFormat.compare(cells[middle], key);
      if (order == 0) {
        return middle;
      }
      if (order < 0) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return -1 - low;
  }

  /** The place of the highest key that is at or before {@code key}; 0 if there is none. */
  int floor(byte[] key) {
    int at = search(key);
    return at >= 0 ? at : Math.max(0, -2 - at);
  }

  void add(byte[] cell, Object item) {
    count++;
    set(count - 1, cell, item);
  }

  /** Inserts an item; returns the new node to the right if this one was split, or null. */
  TreeNode insert(int at, byte[] cell, Object item) {
    if (count < MAX_ITEMS) {
      move(at, at + 1);
      set(at, cell, item);
      return null;
    }
    TreeNode right = new TreeNode(owner, leaf);
    // Keys that come in ascending order leave full nodes behind.
    int middle = at == count ? count : count / 2;
    for (int i = middle; i < count; i++) {
      right.add(cells[i], item(i));
      setItem(i, null);
    }
    Arrays.fill(cells, middle, count, null);
    count = middle;
    narrow();
    if (at > middle || middle == MAX_ITEMS) {
      right.insert(at - middle, cell, item);
    } else {
      insert(at, cell, item);
    }
    return right;
  }

  void removeAt(int at) {
    move(at + 1, at);
    cells[count] = null;
    setItem(count, null);
  }

  /** Eight bytes of a key that ends at {@code end}, as a signed number that sorts as keys do. */
  private static long prefix(byte[] array, int from, int end) {
    if (end - from >= Long.BYTES) {
      return (long) LONGS.get(array, from) ^ Long.MIN_VALUE;
    }
    long prefix = 0;
    for (int i = from; i < from + Long.BYTES; i++) {
      prefix = prefix << 8 | (i < end ? array[i] & 0xff : 0);
    }
    return prefix ^ Long.MIN_VALUE;
  }

  private static long prefix(byte[] cell, int skipped) {
    return prefix(cell, TreeCellFormat.KEY + skipped, TreeCellFormat.keyEnd(cell));
  }

  /** Compares a key with the common beginning; rarely has to read the cell {@code other}. */
  private int compareToCommon(byte[] array, int from, int end, int other) {
    int rest = Long.SIZE - Byte.SIZE * Math.min(common, Long.BYTES);
    int order = Long.compare(prefix(array, from, end) >> rest, head >> rest);
    return order != 0 || common <= Long.BYTES
        ? order
        : Arrays.compareUnsigned(
            array,
            from,
            Math.min(from + common, end),
            cells[other],
            TreeCellFormat.KEY,
            TreeCellFormat.KEY + common);
  }

  /** Writes an item to the free place {@code at}, which already counts. */
  private void set(int at, byte[] cell, Object item) {
    cells[at] = cell;
    setItem(at, item);
    int keyEnd = TreeCellFormat.keyEnd(cell);
    int other = at == 0 ? 1 : 0;
    if (count == 1) {
      setCommon(keyEnd - TreeCellFormat.KEY);
    } else if (common > 0
        && (keyEnd < TreeCellFormat.KEY + common
            || compareToCommon(cell, TreeCellFormat.KEY, keyEnd, other) != 0)) {
      setCommon(shared(cell, cells[other]));
    } else {
      prefixes[at] = prefix(cell, common);
    }
  }

  /**
   * Lengthens the common beginning after a split. The first key of an inner node may be greater
   * than others, so the common beginning is that of the first, the second and the last key.
   */
  private void narrow() {
    int shared = Math.min(shared(cells[0], cells[count - 1]), shared(cells[0], cells[1]));
    if (shared > common) {
      setCommon(shared);
    }
  }

  private void setCommon(int bytes) {
    common = bytes;
    head = prefix(cells[0], 0);
    for (int i = 0; i < count; i++) {
      prefixes[i] = prefix(cells[i], common);
    }
  }

  /** The number of bytes with which the keys of both cells begin. */
  private static int shared(byte[] one, byte[] other) {
    int end = TreeCellFormat.keyEnd(one);
    int differs =
        Arrays.mismatch(
            one, TreeCellFormat.KEY, end, other, TreeCellFormat.KEY, TreeCellFormat.keyEnd(other));
    return differs < 0 ? end - TreeCellFormat.KEY : differs;
  }

  private void move(int from, int to) {
    System.arraycopy(prefixes, from, prefixes, to, count - from);
    System.arraycopy(cells, from, cells, to, count - from);
    if (items != null) {
      System.arraycopy(items, from, items, to, count - from);
    }
    count += to - from;
  }
}
