package io.quorate.parquet;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.apache.parquet.column.Dictionary;
import org.apache.parquet.io.ParquetDecodingException;
import org.apache.parquet.schema.PrimitiveType.PrimitiveTypeName;

/**
 * The integers or floating-point numbers of a page, in the form of a {@link LeafValueBuffer}. They
 * are decoded in small batches, so that the cache misses in a large dictionary overlap. A damaged
 * value fails only when it is requested.
 */
abstract class NumberPageReader {
  static final int BATCH_VALUES = 64;

  private final long[] batch = new long[BATCH_VALUES];
  private int next;
  private int end;

  static boolean reads(PrimitiveTypeName type) {
    return type == PrimitiveTypeName.INT32
        || type == PrimitiveTypeName.INT64
        || type == PrimitiveTypeName.FLOAT
        || type == PrimitiveTypeName.DOUBLE;
  }

  /** Decodes at least one value into {@code values}, and returns their number. */
  abstract int decode(long[] values);

  abstract void skipUndecoded(int count);

  final long next() {
    if (next == end) {
      end = decode(batch);
      next = 0;
    }
    return batch[next++];
  }

  /** Reads 1 to {@code most} values to {@code values[at]} and on, and returns their number. */
  final int next(long[] values, int at, int most) {
    values[at] = next();
    int more = Math.min(most - 1, end - next);
    System.arraycopy(batch, next, values, at + 1, more);
    next += more;
    return 1 + more;
  }

  final void skip(int count) {
    int decoded = Math.min(count, end - next);
    next += decoded;
    skipUndecoded(count - decoded);
  }

  /** Values in the encoding {@code PLAIN}. */
  static final class Plain extends NumberPageReader {
    private final PrimitiveTypeName type;
    private final ByteBuffer bytes;
    private final int width;
    private long position;

    Plain(PrimitiveTypeName type, ByteBuffer bytes) {
      this.type = type;
      this.bytes = bytes.slice().order(ByteOrder.LITTLE_ENDIAN);
      this.width = type == PrimitiveTypeName.INT32 || type == PrimitiveTypeName.FLOAT ? 4 : 8;
    }

    @Override
    int decode(long[] values) {
      int count = (int) Math.min(values.length, (bytes.limit() - position) / width);
      if (count <= 0) {
        throw new ParquetDecodingException("the page ends before its last value");
      }
      for (int i = 0; i < count; i++) {
        int at = (int) position + i * width;
        values[i] =
            type == PrimitiveTypeName.FLOAT
                ? Double.doubleToRawLongBits(bytes.getFloat(at))
                : type == PrimitiveTypeName.INT32 ? bytes.getInt(at) : bytes.getLong(at);
      }
      skipUndecoded(count);
      return count;
    }

    @Override
    void skipUndecoded(int count) {
      position += (long) count * width;
    }
  }

  /** Values that are stored as their ids in a dictionary. */
  static final class Indexed extends NumberPageReader {
    private final PrimitiveTypeName type;
    private final Dictionary dictionary;
    private final RunLengthDecoder stored;

    /** The ids {@code [first, last)} were read, and are not looked up yet. */
    private final int[] ids = new int[BATCH_VALUES];

    private int first;
    private int last;

    Indexed(PrimitiveTypeName type, Dictionary dictionary, RunLengthDecoder stored) {
      this.type = type;
      this.dictionary = dictionary;
      this.stored = stored;
    }

    @Override
    int decode(long[] values) {
      if (first == last) {
        last = stored.next(ids);
        first = 0;
      }
      int maxId = dictionary.getMaxId();
      int count = 0;
      do {
        values[count++] = lookUp(ids[first++]);
      } while (first < last && ids[first] >= 0 && ids[first] <= maxId);
      return count;
    }

    private long lookUp(int id) {
      if (type == PrimitiveTypeName.FLOAT) {
        return Double.doubleToRawLongBits(dictionary.decodeToFloat(id));
      } else if (type == PrimitiveTypeName.DOUBLE) {
        return Double.doubleToRawLongBits(dictionary.decodeToDouble(id));
      }
      return type == PrimitiveTypeName.INT32
          ? dictionary.decodeToInt(id)
          : dictionary.decodeToLong(id);
    }

    @Override
    void skipUndecoded(int count) {
      int read = Math.min(count, last - first);
      first += read;
      stored.skip(count - read);
    }
  }
}
