package io.quorate.consensus.sharded;

import io.quorate.core.checksum.Crc;
import io.quorate.core.codec.ByteWriter;
import java.io.ByteArrayOutputStream;
import java.util.Arrays;
import java.util.List;

/**
 * Encodes the keys in the store of a shard. Each user key maps to two stored keys: one for its
 * value and, directly before it, one for a transaction's lock, so that both can be read at the same
 * moment.
 *
 * <pre>
 * bytes  field
 * n      the user's key, in which 0 is followed by 255
 * 2      0 0 for the lock, 0 1 for the value
 *
 * 2      0 2
 * 16     the id of a transaction that has ended
 *
 * 3      0 3 0 for the heartbeat of a transaction, 0 3 1 for the turn at a contended key
 *        0 3 2 while a backup pauses the commits across shards
 * n      the id of the transaction, the CRC32C of the key, or nothing
 * 1      255, so that earlier releases see neither a lock nor a value
 * </pre>
 *
 * <p>The order of these keys is that of the users' keys.
 */
final class ShardKeyFormat {
  private static final int ESCAPED = 255;
  private static final int LOCK = 0;
  private static final int VALUE = 1;
  private static final int TRANSACTION = 2;
  private static final int END_BYTES = 2;

  private static final int ADVISORY = 3;
  private static final int HEARTBEAT = 0;
  private static final int TURN = 1;
  private static final int PAUSE = 2;

  private ShardKeyFormat() {}

  /** The key that exists while the caller of a slow transaction is alive. */
  static byte[] heartbeat(byte[] id) {
    return advisory(HEARTBEAT).bytes(id).int8(ESCAPED).finish();
  }

  /** The key that transactions take in turn while they contend for {@code key}. */
  static byte[] turn(byte[] key) {
    return advisory(TURN).int32(Crc.of(key)).int8(ESCAPED).finish();
  }

  /** The key that keeps a shard from deciding transactions over several shards. */
  static byte[] pause() {
    return advisory(PAUSE).int8(ESCAPED).finish();
  }

  /** The first key after those of all transactions. */
  static byte[] afterTransactions() {
    return new byte[] {0, ADVISORY};
  }

  private static ByteWriter advisory(int kind) {
    return new ByteWriter().int8(0).int8(ADVISORY).int8(kind);
  }

  /** The lock and the value, if {@code [from, to)} covers exactly one key; otherwise nothing. */
  static List<byte[]> enumerate(byte[] from, byte[] to) {
    int last = from.length - 1;
    if (!isLock(from)
        || to.length != from.length
        || Arrays.mismatch(from, to) != last
        || to[last] != TRANSACTION) {
      return List.of();
    }
    byte[] value = from.clone();
    value[last] = VALUE;
    return List.of(from, value);
  }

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
    byte[] ended = escape(key, END_BYTES);
    ended[ended.length - 1] = (byte) end;
    return ended;
  }

  /** The beginning of the stored keys of all keys that begin with {@code prefix}. */
  static byte[] prefix(byte[] prefix) {
    return escape(prefix, 0);
  }

  /** Returns the stored form of {@code key}, followed by {@code spareBytes} zeros. */
  private static byte[] escape(byte[] key, int spareBytes) {
    int zeros = 0;
    for (byte next : key) {
      zeros += next == 0 ? 1 : 0;
    }
    byte[] escaped = new byte[key.length + zeros + spareBytes];
    int at = 0;
    for (byte next : key) {
      escaped[at++] = next;
      if (next == 0) {
        escaped[at++] = (byte) ESCAPED;
      }
    }
    return escaped;
  }

  static byte[] transaction(byte[] id) {
    return new ByteWriter(END_BYTES + id.length).int8(0).int8(TRANSACTION).bytes(id).finish();
  }

  /** The beginning of the keys of all transactions. */
  static byte[] transactions() {
    return transaction(new byte[0]);
  }

  private static boolean endsWith(byte[] stored, int end) {
    return stored.length >= END_BYTES
        && stored[stored.length - 2] == 0
        && stored[stored.length - 1] == end
        && !isTransaction(stored);
  }

  static boolean isTransaction(byte[] stored) {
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
