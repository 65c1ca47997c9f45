package io.quorate.consensus.sharded;

import io.quorate.core.codec.ByteWriter;
import java.io.ByteArrayOutputStream;
import java.util.Arrays;

/**
 * The keys in the store of a shard. A user's key has one for its value, and one for the lock of a
 * transaction directly before it, so that both can be read at the same moment.
 *
 * <pre>
 * bytes  field
 * n      the user's key, in which 0 is followed by 255
 * 2      0 0 for the lock, 0 1 for the value
 *
 * 2      0 2
 * 16     the id of a transaction that has ended
 * </pre>
 *
 * <p>The order of these keys is that of the users' keys.
 */
final class StoredKey {
  private static final int ESCAPED = 255;
  private static final int LOCK = 0;
  private static final int VALUE = 1;
  private static final int TRANSACTION = 2;
  private static final int END_BYTES = 2;

  private StoredKey() {}

  static byte[] value(byte[] key) {
    return ended(key, VALUE);
  }

  static byte[] lock(byte[] key) {
    return ended(key, LOCK);
  }

  /** The first key after the value of {@code key}. */
  static byte[] after(byte[] key) {
    return ended(key, TRANSACTION);
  }

  private static byte[] ended(byte[] key, int end) {
    byte[] prefix = prefix(key);
    byte[] ended = Arrays.copyOf(prefix, prefix.length + END_BYTES);
    ended[prefix.length + 1] = (byte) end;
    return ended;
  }

  /** The beginning of the stored keys of all keys that begin with {@code prefix}. */
  static byte[] prefix(byte[] prefix) {
    ByteWriter out = new ByteWriter(prefix.length + END_BYTES);
    for (byte next : prefix) {
      out.int8(next);
      if (next == 0) {
        out.int8(ESCAPED);
      }
    }
    return out.finish();
  }

  static byte[] transaction(byte[] id) {
    return new ByteWriter(END_BYTES + id.length).int8(0).int8(TRANSACTION).bytes(id).finish();
  }

  /** The beginning of the keys of all transactions. */
  static byte[] transactions() {
    return transaction(new byte[0]);
  }

  /** The first key after those of all transactions. */
  static byte[] afterTransactions() {
    return new byte[] {0, TRANSACTION + 1};
  }

  private static boolean endsWith(byte[] stored, int end) {
    return stored.length >= END_BYTES
        && stored[stored.length - 2] == 0
        && stored[stored.length - 1] == end
        && !isTransaction(stored);
  }

  private static boolean isTransaction(byte[] stored) {
    return stored.length > END_BYTES && stored[0] == 0 && stored[1] == TRANSACTION;
  }

  static boolean isValue(byte[] stored) {
    return endsWith(stored, VALUE);
  }

  static boolean isLock(byte[] stored) {
    return endsWith(stored, LOCK);
  }

  /** The user's key of a value or a lock. */
  static byte[] key(byte[] stored) {
    ByteArrayOutputStream key = new ByteArrayOutputStream(stored.length);
    for (int i = 0; i < stored.length - END_BYTES; i++) {
      key.write(stored[i]);
      if (stored[i] == 0) {
        i++;
      }
    }
    return key.toByteArray();
  }
}
