package io.quorate.consensus.store.state;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.OptionalLong;

/**
 * Adds {@code amount} to a counter whose value is between {@code lowest} and {@code highest},
 * inclusive. The sum wraps around: the sender excludes overflow through the range.
 *
 * <p>The first addition in a log marks the place from which its snapshots state that level. A
 * leader of 0.4.0 accepts only {@link #LEVEL_RECORD} as the first one.
 */
public record CounterAddition(long amount, long lowest, long highest) {
  /** The three numbers, in the order of the components. */
  static final int BYTES = 3 * Long.BYTES;

  /** An addition with an empty range, which changes no value. */
  public static final StoreCommand LEVEL_RECORD = new CounterAddition(0, 1, 0).to(new byte[0]);

  /** The command that applies this addition to the counter under {@code key}. */
  public StoreCommand to(byte[] key) {
    byte[] numbers = new ByteWriter(BYTES).int64(amount).int64(lowest).int64(highest).finish();
    return new StoreCommand(
        List.of(), List.of(new StoreMutation(key, numbers, 0, true)), List.of());
  }

  /** The line in which the callers of a counter take turns. Its key is never written. */
  public static KeyFilter lineOf(byte[] key) {
    return new KeyFilter(Arrays.copyOf(key, key.length + 1), true);
  }

  /** The value of a counter with {@code record}, which may be null; empty if it is no number. */
  static OptionalLong valueOf(StoreRecord record) {
    if (record == null) {
      return OptionalLong.of(0);
    }
    return record.value().length < Long.BYTES
        ? OptionalLong.empty()
        : OptionalLong.of(ByteBuffer.wrap(record.value()).getLong());
  }

  static CounterAddition read(ByteReader in) {
    return new CounterAddition(in.int64(), in.int64(), in.int64());
  }

  /** Returns false, and changes nothing, if {@code before} is outside the range. */
  boolean apply(byte[] key, long before, StoreCommand.Target target) {
    if (before < lowest || before > highest) {
      return false;
    }
    target.put(key, new ByteReader(new ByteWriter(Long.BYTES).int64(before + amount).finish()), 0);
    return true;
  }
}
