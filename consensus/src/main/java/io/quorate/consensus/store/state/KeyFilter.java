package io.quorate.consensus.store.state;

import java.util.Arrays;

/**
 * Selects the keys for a watcher.
 *
 * @param bytes a key, or a prefix of keys
 * @param whole whether {@code bytes} is a whole key
 */
public record KeyFilter(byte[] bytes, boolean whole) {
  public static final KeyFilter ALL = new KeyFilter(new byte[0], false);

  /** The range with all selected keys. */
  public ScanRange range() {
    byte[] end = whole ? Arrays.copyOf(bytes, bytes.length + 1) : ScanRange.endOf(bytes);
    return new ScanRange(bytes, end, Integer.MAX_VALUE);
  }

  /** Returns whether the watcher wants the key in {@code length} bytes of {@code array}. */
  boolean admits(byte[] array, int from, int length) {
    int needed = bytes.length;
    return (whole ? length == needed : length >= needed)
        && Arrays.equals(array, from, from + needed, bytes, 0, needed);
  }
}
