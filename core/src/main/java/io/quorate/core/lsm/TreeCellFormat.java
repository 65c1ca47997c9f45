package io.quorate.core.lsm;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;

/**
 * The arrays in which a {@link ByteTree} keeps a key together with its encoded value. The garbage
 * collector has one object to trace for each entry, and none to move if the value is overwritten.
 *
 * <pre>
 * bytes  field
 * 4      length of the key
 * 4      length of the value; -1 if the cell has only a key
 * n      key, value, unused room
 * </pre>
 */
final class TreeCellFormat {
  /** The offset of the key. */
  static final int KEY = 8;

  private static final int VALUE_LENGTH = 4;
  private static final int NO_VALUE = -1;

  /** Four cache lines; the processor fetches later ones by itself. */
  private static final int TOUCHED_BYTES = 256;

  /** A cell is reused if at most this part of it remains unused. */
  private static final int UNUSED_PART = 4;

  private static final VarHandle INTS =
      MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.LITTLE_ENDIAN);

  private TreeCellFormat() {}

  static byte[] of(byte[] key) {
    return of(key, 0, key.length, 0);
  }

  static byte[] of(byte[] key, ByteWriter value) {
    byte[] cell = of(key, 0, key.length, value.size());
    overwrite(cell, value);
    return cell;
  }

  private static byte[] of(byte[] source, int from, int keyLength, int room) {
    // An array takes a multiple of eight bytes anyway.
    byte[] cell = new byte[(KEY + keyLength + room + 7) & ~7];
    INTS.set(cell, 0, keyLength);
    INTS.set(cell, VALUE_LENGTH, NO_VALUE);
    System.arraycopy(source, from, cell, KEY, keyLength);
    return cell;
  }

  /** Returns a cell with only the key of {@code cell}. */
  static byte[] withoutValue(byte[] cell) {
    return hasValue(cell) ? of(cell, KEY, keyEnd(cell) - KEY, 0) : cell;
  }

  /** The offset behind the key. */
  static int keyEnd(byte[] cell) {
    return KEY + (int) INTS.get(cell, 0);
  }

  static byte[] key(byte[] cell) {
    return Arrays.copyOfRange(cell, KEY, keyEnd(cell));
  }

  /** The key of {@code cell}, without a copy. */
  static ByteReader keyReader(byte[] cell) {
    return new ByteReader(cell, KEY, keyEnd(cell) - KEY);
  }

  /** Compares the key of {@code cell} with {@code key}. */
  static int compare(byte[] cell, byte[] key) {
    return Arrays.compareUnsigned(cell, KEY, keyEnd(cell), key, 0, key.length);
  }

  /** Loads the start of {@code cell} into the processor's cache; the result has no meaning. */
  static int touch(byte[] cell) {
    int last = Math.min(cell.length, TOUCHED_BYTES) - 1;
    return cell[last / 3] + cell[2 * last / 3] + cell[last];
  }

  static boolean hasValue(byte[] cell) {
    return (int) INTS.get(cell, VALUE_LENGTH) != NO_VALUE;
  }

  static ByteReader value(byte[] cell) {
    return new ByteReader(cell, keyEnd(cell), (int) INTS.get(cell, VALUE_LENGTH));
  }

  /** Returns whether {@code cell} has a value that {@code value} can replace without much waste. */
  static boolean fits(byte[] cell, ByteWriter value) {
    int unused = cell.length - keyEnd(cell) - value.size();
    return hasValue(cell) && unused >= 0 && unused <= Math.max(7, cell.length / UNUSED_PART);
  }

  static void overwrite(byte[] cell, ByteWriter value) {
    INTS.set(cell, VALUE_LENGTH, value.size());
    System.arraycopy(value.array(), 0, cell, keyEnd(cell), value.size());
  }
}
