package io.quorate.parquet;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.apache.parquet.io.ParquetDecodingException;

/**
 * Integers in Parquet's hybrid of run-length encoding and bit-packing. Parquet's own decoder
 * unpacks every value that it skips; this decoder passes whole runs, so a seek within a page is
 * cheap. Damaged bytes cause a {@link ParquetDecodingException}.
 */
final class RunLengthDecoder implements LevelDecoder {
  private final ByteBuffer bytes;
  private final int width;

  /** The position of the next run's header. */
  private long nextRun;

  /** The number of values that are left in the present run. */
  private long left;

  private boolean packed;

  /** The position of the next value in a packed run. */
  private long bit;

  /** The value of a run that is not packed. */
  private int repeated;

  /** Reads values of {@code width} bits. With a width of 0, all are 0 and need no bytes. */
  RunLengthDecoder(int width, ByteBuffer bytes) {
    if (width < 0 || width > Integer.SIZE) {
      throw new ParquetDecodingException("the bit width must be 0 to 32, was " + width);
    }
    this.bytes = bytes.slice().order(ByteOrder.LITTLE_ENDIAN);
    this.width = width;
    this.left = width == 0 ? Long.MAX_VALUE : 0;
  }

  @Override
  public int next() {
    take(1);
    return packed ? unpack() : repeated;
  }

  @Override
  public long repeats(int level) {
    return !packed && repeated == level ? left : 0;
  }

  /**
   * Reads at least one value into {@code values}, and returns their number. Fails only if the first
   * value is damaged, since the others may be padding.
   */
  int next(int[] values) {
    values[0] = next();
    long stored = packed ? ((long) bytes.limit() * Byte.SIZE - bit) / width : left;
    int count = 1 + (int) Math.min(values.length - 1, Math.min(left, stored));
    for (int i = 1; i < count; i++) {
      values[i] = packed ? unpack() : repeated;
    }
    left -= count - 1;
    return count;
  }

  @Override
  public int count(int count, int wanted) {
    int found = 0;
    for (int done = 0; done < count; ) {
      int taken = take(count - done);
      if (packed) {
        for (int i = 0; i < taken; i++) {
          found += unpack() == wanted ? 1 : 0;
        }
      } else if (repeated == wanted) {
        found += taken;
      }
      done += taken;
    }
    return found;
  }

  void skip(int count) {
    for (int done = 0; done < count; ) {
      int taken = take(count - done);
      bit += (long) taken * width;
      done += taken;
    }
  }

  /** Claims 1 to {@code most} values of one run, and returns their number. */
  private int take(int most) {
    while (left == 0) {
      beginRun();
    }
    int taken = (int) Math.min(most, left);
    left -= taken;
    return taken;
  }

  private void beginRun() {
    long header = readHeader();
    long length = header >> 1;
    packed = (header & 1) == 1;
    bit = nextRun * Byte.SIZE;
    if (packed) {
      // The length counts groups of eight values.
      left = length * 8;
      nextRun += length * width;
    } else {
      left = length;
      repeated = unpack();
      nextRun += (width + Byte.SIZE - 1) / Byte.SIZE;
    }
  }

  private long readHeader() {
    long header = 0;
    for (int shift = 0; shift < Integer.SIZE; shift += 7) {
      long part = byteAt(nextRun++);
      header |= (part & 0x7f) << shift;
      if (part < 0x80) {
        return header;
      }
    }
    throw new ParquetDecodingException("the header of a run has more than 5 bytes");
  }

  private int unpack() {
    long position = bit >> 3;
    int offset = (int) (bit & 7);
    long word = 0;
    if (position + Long.BYTES <= bytes.limit()) {
      word = bytes.getLong((int) position);
    } else {
      for (int shift = 0; shift < offset + width; shift += Byte.SIZE) {
        word |= byteAt(position++) << shift;
      }
    }
    bit += width;
    return (int) ((word >> offset) & ((1L << width) - 1));
  }

  private long byteAt(long position) {
    if (position >= bytes.limit()) {
      throw new ParquetDecodingException("the page ends before its last value");
    }
    return bytes.get((int) position) & 0xff;
  }
}
