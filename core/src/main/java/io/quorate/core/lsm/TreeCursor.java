package io.quorate.core.lsm;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** Reads a {@link ByteTree} that does not change meanwhile, a few entries at a time. */
final class TreeCursor<V> implements SortedEntryCursor<V> {
  private static final int PAGE = 64;

  private final ByteTree<V> tree;
  private final byte[] to;
  private final List<byte[]> keys = new ArrayList<>(PAGE);
  private final List<V> values = new ArrayList<>(PAGE);
  private byte[] from;
  private int at;
  private boolean more = true;

  /** Reads the keys of {@code [from, to)}; {@code to} may be null for no end. */
  TreeCursor(ByteTree<V> tree, byte[] from, byte[] to) {
    this.tree = tree;
    this.from = from;
    this.to = to;
  }

  @Override
  public boolean next() {
    at++;
    if (at < keys.size()) {
      return true;
    }
    if (!more) {
      return false;
    }
    if (!keys.isEmpty()) {
      // The next possible key in the order of unsigned bytes has one more byte, which is 0.
      byte[] last = keys.get(keys.size() - 1);
      from = Arrays.copyOf(last, last.length + 1);
    }
    keys.clear();
    values.clear();
    at = 0;
    more =
        !tree.visit(
            from,
            to,
            (key, value) -> {
              keys.add(key);
              values.add(value);
              return keys.size() < PAGE;
            });
    return !keys.isEmpty();
  }

  @Override
  public byte[] key() {
    return keys.get(at);
  }

  @Override
  public V value() {
    return values.get(at);
  }
}
