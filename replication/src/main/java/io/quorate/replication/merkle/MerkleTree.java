package io.quorate.replication.merkle;

import static io.quorate.core.checksum.SplitMix.mix;

import io.quorate.replication.Tag;
import io.quorate.replication.local.store.Key;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * A Merkle tree of keys and their versions, whose nodes are the XOR of the entries below them.
 *
 * <p>XOR makes a change cheap: take the old entry out, put the new one in. Entries are hashes of key
 * and tag together, never of one alone: the same key under two tags, or two keys under one tag, do
 * not cancel. Values are not hashed; a tag names one value. An empty range and an absent one are the
 * same and hash to 0.
 *
 * <p>Fan-out 16. Level 0 is the root, level {@link #DEPTH} the 65,536 leaves; a key's leaf is the top
 * 16 bits of its hash. Only leaves that are not empty are stored, at 10 to 20 bytes each, and neither
 * keys nor entries: a tree takes at most 1 MB. Nodes above the leaves are computed. Belongs to one
 * thread.
 */
public final class MerkleTree {
  /** Levels below the root. */
  public static final int DEPTH = 4;

  /** Children of each inner node. */
  public static final int FAN_OUT = 16;

  /** Leaves of the tree. */
  public static final int LEAVES = 1 << 4 * DEPTH;

  /** With more leaves than this, the tree is divided into so many parts. */
  private static final int MAX_PARTS = 256;

  /** Equal ranges of leaves: one, or later {@link #MAX_PARTS}. */
  private Part[] parts = {new Part()};

  private long root;
  private int size;

  /** The hashes of leaves that are not empty, in the order of their numbers. */
  private static final class Part {
    private char[] numbers = new char[2];
    private long[] hashes = new long[2];
    private int count;

    void change(int leaf, long change) {
      int found = Arrays.binarySearch(numbers, 0, count, (char) leaf);
      if (found < 0) {
        insert(-found - 1, (char) leaf, change);
      } else if (hashes[found] != change) {
        hashes[found] ^= change;
      } else {
        count--;
        System.arraycopy(numbers, found + 1, numbers, found, count - found);
        System.arraycopy(hashes, found + 1, hashes, found, count - found);
      }
    }

    private void insert(int at, char leaf, long hash) {
      if (count == numbers.length) {
        numbers = Arrays.copyOf(numbers, count + count / 2 + 1);
        hashes = Arrays.copyOf(hashes, numbers.length);
      }
      System.arraycopy(numbers, at, numbers, at + 1, count - at);
      System.arraycopy(hashes, at, hashes, at + 1, count - at);
      numbers[at] = leaf;
      hashes[at] = hash;
      count++;
    }

    /** The place of the first leaf that is not below {@code leaf}. */
    int from(int leaf) {
      int found = Arrays.binarySearch(numbers, 0, count, (char) leaf);
      return found < 0 ? -found - 1 : found;
    }
  }

  /** The leaf of the key whose {@linkplain Key#hash() hash} is {@code keyHash}. */
  public static int leafOf(long keyHash) {
    return (int) (keyHash >>> Long.SIZE - 4 * DEPTH);
  }

  private static long entry(long keyHash, Tag tag) {
    return mix(mix(mix(keyHash ^ tag.time()) + tag.epoch()) ^ tag.writer().value().hashCode());
  }

  /**
   * Replaces the version {@code before} of a key by {@code after}. {@link Tag#NONE} stands for an
   * absent key. Changes may be applied in any order.
   */
  public void put(Key key, Tag before, Tag after) {
    long change = 0;
    if (!before.isNone()) {
      change ^= entry(key.hash(), before);
      size--;
    }
    if (!after.isNone()) {
      change ^= entry(key.hash(), after);
      size++;
    }
    if (change != 0) {
      root ^= change;
      int leaf = leafOf(key.hash());
      partOf(leaf).change(leaf, change);
    }
  }

  private Part partOf(int leaf) {
    if (parts.length == 1 && parts[0].count >= MAX_PARTS) {
      Part all = parts[0];
      parts = new Part[MAX_PARTS];
      Arrays.setAll(parts, i -> new Part());
      for (int i = 0; i < all.count; i++) {
        partOf(all.numbers[i]).change(all.numbers[i], all.hashes[i]);
      }
    }
    return parts[leaf / (LEAVES / parts.length)];
  }

  /** The number of keys. */
  public int size() {
    return size;
  }

  /** The hash of everything. */
  public long root() {
    return root;
  }

  /** The hashes of the 16 children of node {@code index} of {@code level}, which is no leaf. */
  public long[] children(int level, int index) {
    long[] children = new long[FAN_OUT];
    int leavesEach = LEAVES >> 4 * (level + 1);
    int from = index * FAN_OUT * leavesEach;
    int to = from + FAN_OUT * leavesEach;
    int leavesOfPart = LEAVES / parts.length;
    for (int i = from / leavesOfPart; i * leavesOfPart < to; i++) {
      Part part = parts[i];
      for (int at = part.from(from); at < part.count && part.numbers[at] < to; at++) {
        children[(part.numbers[at] - from) / leavesEach] ^= part.hashes[at];
      }
    }
    return children;
  }

  /** The children of node {@code index} of {@code level} whose hashes differ from {@code theirs}. */
  public List<Integer> differing(int level, int index, long[] theirs) {
    long[] ours = children(level, index);
    List<Integer> differing = new ArrayList<>();
    for (int i = 0; i < FAN_OUT; i++) {
      if (ours[i] != theirs[i]) {
        differing.add(index * FAN_OUT + i);
      }
    }
    return differing;
  }
}
