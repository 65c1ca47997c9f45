package io.quorate.consensus.store.state;

import java.util.Arrays;

/**
 * The keys of {@code [from, to)}, at most {@code limit}.
 *
 * @param to null for no end
 * @param onePage whether to stop at about {@link StoreQueryCodec#MAX_PAGE_BYTES}
 */
public record ScanRange(byte[] from, byte[] to, int limit, boolean onePage) {
  public ScanRange(byte[] from, byte[] to, int limit) {
    this(from, to, limit, false);
  }

  /** The first key after all that begin with {@code prefix}; null if there is none. */
  public static byte[] endOf(byte[] prefix) {
    int last = prefix.length - 1;
    while (last >= 0 && prefix[last] == -1) {
      last--;
    }
    if (last < 0) {
      return null;
    }
    byte[] end = Arrays.copyOf(prefix, last + 1);
    end[last]++;
    return end;
  }
}
