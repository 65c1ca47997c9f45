package io.quorate.core.lsm;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * A map in memory whose keys are ordered by their unsigned bytes. Belongs to one thread at a time;
 * another thread may read the result of {@link #freeze}.
 *
 * <p>This is a B+-tree of {@link TreeNode}s. Small values are stored encoded, in their {@link
 * TreeCellFormat}. Freezing costs nothing: while a frozen copy is open, the map copies each older
 * node before it changes it, and overwrites no cell.
 *
 * @param <V> the values, which must not change
 */
public final class ByteTree<V> {
  private static final int FEW_ITEMS = TreeNode.MAX_ITEMS / 4;

  /** Larger values remain objects, since copying them would cost more than it saves. */
  private static final int MAX_ENCODED_BYTES = 4 << 10;

  /** The header of a cell's array, and its share of a node that is two thirds full. */
  private static final int ENTRY_BYTES = 44;

  /** A visitor that takes this many entries of a leaf will probably take the others too. */
  private static final int SCAN_ITEMS = 2;

  private final ValueFormat<V> format;
  private final ByteWriter encoded = new ByteWriter(0);

  /** The number of open frozen copies; shared with them. */
  private final AtomicInteger copies;

  /** Marks the nodes that were made after the last freeze; null in a frozen copy. */
  private Object owner;

  /** Null in a frozen copy that was released. */
  private TreeNode root;

  private long size;
  private long bytes;

  /** Keeps the compiler from removing the loads that only fill the processor's cache. */
  @SuppressWarnings("unused")
  private long touched;

  /** Receives entries in the order of their keys. */
  public interface Visitor<V> {
    /** Returns whether to continue. */
    boolean visit(byte[] key, V value);
  }

  /** Receives entries as bytes, which are valid until the call returns. */
  public interface EncodedVisitor {
    void visit(ByteReader key, ByteReader value) throws IOException;
  }

  /** Creates an empty map. */
  public ByteTree(ValueFormat<V> format) {
    this.format = format;
    this.copies = new AtomicInteger();
    this.owner = new Object();
    this.root = new TreeNode(owner, true);
  }

  private ByteTree(ByteTree<V> original) {
    this.format = original.format;
    this.copies = original.copies;
    this.root = original.root;
    this.size = original.size;
    this.bytes = original.bytes;
  }

  /** Returns the value of {@code key}, or null. */
  public V get(byte[] key) {
    TreeNode leaf = leafOf(key);
    int at = leaf.search(key);
    return at < 0 ? null : value(leaf, at);
  }

  /**
   * Loads the entries of {@code keys} into the processor's cache. One lookup waits for memory
   * several times in a row; here each step is taken for all keys, so that their waits overlap.
   */
  public void prefetch(List<ByteReader> keys) {
    if (root().leaf) {
      return;
    }
    TreeNode[] nodes = new TreeNode[keys.size()];
    int[] places = new int[nodes.length];
    Arrays.fill(nodes, root);
    long sum = 0;
    while (nodes.length > 0) {
      for (int i = 0; i < nodes.length; i++) {
        places[i] = nodes[i].guess(keys.get(i));
      }
      if (nodes[0].leaf) {
        break;
      }
      for (int i = 0; i < nodes.length; i++) {
        nodes[i] = nodes[i].child(places[i]);
      }
      for (TreeNode node : nodes) {
        sum += node.touch();
      }
    }
    for (int i = 0; i < nodes.length; i++) {
      sum += TreeCellFormat.touch(nodes[i].cells[places[i]]);
    }
    touched = sum;
  }

  public void put(byte[] key, V value) {
    store(key, encoded, encode(value) ? null : value);
  }

  /** Returns whether a value that takes {@code heapBytes} as an object is stored encoded. */
  public static boolean isSmall(long heapBytes) {
    return heapBytes <= MAX_ENCODED_BYTES;
  }

  /** Puts a {@linkplain #isSmall small} value that the codec has written to {@code value}. */
  public void putEncoded(byte[] key, ByteWriter value) {
    store(key, value, null);
  }

  /** Puts {@code large}, or the bytes of {@code small} if {@code large} is null. */
  private void store(byte[] key, ByteWriter small, V large) {
    ownRoot();
    TreeNode right = put(root, key, small, large);
    if (right != null) {
      TreeNode top = new TreeNode(owner, false);
      top.add(bound(root), root);
      top.add(bound(right), right);
      root = top;
    }
  }

  /** Removes {@code key}, if it is present. */
  public void remove(byte[] key) {
    if (leafOf(key).search(key) < 0) {
      return;
    }
    ownRoot();
    remove(root, key);
    while (!root.leaf && root.count == 1) {
      root = root.child(0);
    }
    if (root.count == 0) {
      root = new TreeNode(owner, true);
    }
  }

  /** Adds keys in ascending order to a map that nothing else changes meanwhile. */
  public final class Appender {
    /** The last leaf, if it may have room. */
    private TreeNode last;

    /** Adds {@code key}, which is greater than all present keys. */
    public void append(byte[] key, V value) {
      if (last != null && last.count < TreeNode.MAX_ITEMS) {
        insert(last, last.count, key, encoded, encode(value) ? null : value);
      } else {
        put(key, value);
        last = leafOf(key);
      }
    }
  }

  /** Returns whether the map has no entries. */
  public boolean isEmpty() {
    return size == 0;
  }

  /** The number of entries. */
  public long size() {
    return size;
  }

  /** An estimate of the memory for all keys and values. */
  public long heapBytes() {
    return bytes;
  }

  /**
   * Returns a read-only copy of the map, which later changes to this one do not affect. These
   * changes are slower until the copy is {@linkplain #release released}.
   */
  public ByteTree<V> freeze() {
    requireWritable();
    owner = new Object();
    copies.incrementAndGet();
    return new ByteTree<>(this);
  }

  /** Ends the use of a frozen copy. Does nothing if it has ended, or if this map is no copy. */
  public synchronized void release() {
    if (owner == null && root != null) {
      root = null;
      copies.decrementAndGet();
    }
  }

  /**
   * Visits the keys of {@code [from, to)} in ascending order until {@code visitor} returns false.
   *
   * @param to null for no end
   * @return false if the visitor returned false
   */
  public boolean visit(byte[] from, byte[] to, Visitor<? super V> visitor) {
    return visit(root(), from, to, visitor);
  }

  /**
   * Counts the keys of {@code [from, to)} in O(leaves), without reading them.
   *
   * @param to null for no end
   * @param limit the count stops here
   */
  public int count(byte[] from, byte[] to, int limit) {
    return count(root(), from, to, limit);
  }

  private static int count(TreeNode node, byte[] from, byte[] to, int limit) {
    if (node.leaf) {
      int end = to == null ? node.count : keysBefore(node, to);
      return Math.min(limit, Math.max(0, end - keysBefore(node, from)));
    }
    int count = 0;
    int last = to == null ? node.count - 1 : node.floor(to);
    for (int at = node.floor(from); at <= last && count < limit; at++) {
      count += count(node.child(at), from, to, limit - count);
    }
    return count;
  }

  private static int keysBefore(TreeNode leaf, byte[] key) {
    int at = leaf.search(key);
    return at < 0 ? -1 - at : at;
  }

  /**
   * Visits all entries in ascending order, with their values as the codec writes them. Unlike
   * {@link #visit}, this makes no copies of small values.
   */
  public void visitEncoded(EncodedVisitor visitor) throws IOException {
    visitEncoded(root(), new ByteWriter(), visitor);
  }

  private void visitEncoded(TreeNode node, ByteWriter large, EncodedVisitor visitor)
      throws IOException {
    touchCells(node, 0);
    for (int at = 0; at < node.count; at++) {
      byte[] cell = node.cells[at];
      if (!node.leaf) {
        visitEncoded(node.child(at), large, visitor);
      } else if (TreeCellFormat.hasValue(cell)) {
        visitor.visit(TreeCellFormat.keyReader(cell), TreeCellFormat.value(cell));
      } else {
        large.clear();
        format.codec().write(large, value(node, at));
        visitor.visit(
            TreeCellFormat.keyReader(cell), new ByteReader(large.array(), 0, large.size()));
      }
    }
  }

  /** Loads the cells of a leaf into the processor's cache, so that the waits for them overlap. */
  private void touchCells(TreeNode node, int from) {
    long sum = 0;
    for (int at = from; node.leaf && at < node.count; at++) {
      sum += TreeCellFormat.touch(node.cells[at]);
    }
    touched = sum;
  }

  /** The number of levels. */
  int height() {
    int height = 1;
    for (TreeNode node = root(); !node.leaf; node = node.child(0)) {
      height++;
    }
    return height;
  }

  private TreeNode root() {
    if (root == null) {
      throw new IllegalStateException("the frozen copy was released");
    }
    return root;
  }

  private TreeNode leafOf(byte[] key) {
    TreeNode node = root();
    while (!node.leaf) {
      node = node.child(node.floor(key));
    }
    return node;
  }

  @SuppressWarnings("unchecked") // The items of leaves are values.
  private V value(TreeNode leaf, int at) {
    byte[] cell = leaf.cells[at];
    return TreeCellFormat.hasValue(cell)
        ? format.codec().read(TreeCellFormat.value(cell))
        : (V) leaf.item(at);
  }

  private long heapBytes(TreeNode leaf, int at) {
    byte[] cell = leaf.cells[at];
    long item = TreeCellFormat.hasValue(cell) ? 0 : format.heapBytes().applyAsLong(value(leaf, at));
    return ENTRY_BYTES + cell.length + item;
  }

  private void requireWritable() {
    if (owner == null) {
      throw new IllegalStateException("a frozen copy is read-only");
    }
  }

  private boolean isShared(TreeNode node) {
    return node.owner != owner && copies.get() > 0;
  }

  private void ownRoot() {
    requireWritable();
    if (isShared(root)) {
      root = new TreeNode(root, owner);
    }
  }

  /** Returns a child of an own node, copied if it was shared. */
  private TreeNode ownChild(TreeNode node, int at) {
    if (isShared(node.child(at))) {
      node.setItem(at, new TreeNode(node.child(at), owner));
    }
    return node.child(at);
  }

  /** The key that stands beside {@code node} in its parent. */
  private static byte[] bound(TreeNode node) {
    return TreeCellFormat.withoutValue(node.cells[0]);
  }

  /** Puts into an own node; returns the new node to its right if it was split, or null. */
  private TreeNode put(TreeNode node, byte[] key, ByteWriter small, V large) {
    if (!node.leaf) {
      int at = node.floor(key);
      TreeNode right = put(ownChild(node, at), key, small, large);
      return right == null ? null : node.insert(at + 1, bound(right), right);
    }
    int at = node.search(key);
    if (at < 0) {
      return insert(node, -1 - at, key, small, large);
    }
    if (large == null && copies.get() == 0 && TreeCellFormat.fits(node.cells[at], small)) {
      TreeCellFormat.overwrite(node.cells[at], small);
      return null;
    }
    bytes -= heapBytes(node, at);
    node.cells[at] = large == null ? TreeCellFormat.of(key, small) : TreeCellFormat.of(key);
    node.setItem(at, large);
    bytes += heapBytes(node, at);
    return null;
  }

  private TreeNode insert(TreeNode leaf, int at, byte[] key, ByteWriter small, V large) {
    byte[] cell = large == null ? TreeCellFormat.of(key, small) : TreeCellFormat.of(key);
    size++;
    bytes += ENTRY_BYTES + cell.length;
    bytes += large == null ? 0 : format.heapBytes().applyAsLong(large);
    return leaf.insert(at, cell, large);
  }

  /** Writes {@code value} to {@link #encoded}, or returns false if it has to remain an object. */
  private boolean encode(V value) {
    if (value == format.deleted() || !isSmall(format.heapBytes().applyAsLong(value))) {
      return false;
    }
    encoded.clear();
    format.codec().write(encoded, value);
    return true;
  }

  /** Removes a present key from an own node. */
  private void remove(TreeNode node, byte[] key) {
    int at = node.floor(key);
    if (node.leaf) {
      size--;
      bytes -= heapBytes(node, at);
      node.removeAt(at);
      return;
    }
    TreeNode child = ownChild(node, at);
    remove(child, key);
    if (child.count == 0) {
      node.removeAt(at);
    } else if (child.count < FEW_ITEMS && node.count > 1) {
      merge(node, at == 0 ? 0 : at - 1);
    }
  }

  /** Joins the children {@code at} and {@code at + 1} of an own node if both fit into one. */
  private void merge(TreeNode node, int at) {
    TreeNode right = node.child(at + 1);
    if (node.child(at).count + right.count > TreeNode.MAX_ITEMS) {
      return;
    }
    TreeNode left = ownChild(node, at);
    for (int i = 0; i < right.count; i++) {
      // The first key of an inner node has no meaning; its bound is in the parent.
      boolean bound = i == 0 && !right.leaf;
      left.add(bound ? node.cells[at + 1] : right.cells[i], right.item(i));
    }
    node.removeAt(at + 1);
  }

  private boolean visit(TreeNode node, byte[] from, byte[] to, Visitor<? super V> visitor) {
    int first = node.floor(from);
    for (int at = first; at < node.count; at++) {
      if (at == first + SCAN_ITEMS) {
        touchCells(node, at);
      }
      byte[] cell = node.cells[at];
      if ((node.leaf || at > 0) && to != null && TreeCellFormat.compare(cell, to) >= 0) {
        return true;
      }
      if (!node.leaf) {
        if (!visit(node.child(at), from, to, visitor)) {
          return false;
        }
      } else if ((at > first || TreeCellFormat.compare(cell, from) >= 0)
          && !visitor.visit(TreeCellFormat.key(cell), value(node, at))) {
        return false;
      }
    }
    return true;
  }
}
