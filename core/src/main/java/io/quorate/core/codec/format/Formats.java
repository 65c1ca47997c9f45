package io.quorate.core.codec.format;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.MalformedException;
import java.lang.invoke.MethodHandles.Lookup;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Function;

/**
 * The parts from which a format is described once, for both writing and reading. All are immutable.
 *
 * <p>A described record boxes its numbers, so the formats of the data path are written by hand. The
 * compiler cannot compare a field with its record component, so each description needs a test.
 * Limits apply to reading only. A parameter {@code what} names the value in errors.
 */
public final class Formats {
  /** An {@code int} from 0 to 255 in one byte. */
  public static final Codec<Integer> UINT8 = field(ByteWriter::int8, ByteReader::uint8);

  public static final Codec<Integer> INT32 = field(ByteWriter::int32, ByteReader::int32);
  public static final Codec<Long> INT64 = Codec.LONG;
  public static final Codec<Boolean> BOOL = Codec.BOOLEAN;
  public static final Codec<Double> FLOAT64 = field(ByteWriter::float64, ByteReader::float64);

  /** A {@code long} that is not negative. */
  public static final Codec<Long> VARLONG = field(ByteWriter::varint, ByteReader::varint);

  /** An {@code int} that is not negative. */
  public static final Codec<Integer> VARINT = varint(Integer.MAX_VALUE, "number");

  public static final Codec<String> TEXT = text(Integer.MAX_VALUE, "text");
  public static final Codec<byte[]> BLOCK = field(ByteWriter::block, ByteReader::block);
  public static final Codec<BitSet> BITS = mapped(BLOCK, BitSet::valueOf, BitSet::toByteArray);
  public static final Codec<NodeId> NODE = mapped(text(64, "node"), NodeId::of, NodeId::value);
  public static final Codec<List<NodeId>> NODES = list("nodes", 2, NODE);

  /** A count, then eight bytes for each number. */
  public static final Codec<long[]> LONGS = field(Formats::writeLongs, Formats::readLongs);

  private Formats() {}

  /**
   * The components of a record, in their order. The record is linked at its first use. An {@link
   * IllegalArgumentException} of its constructor becomes a {@link MalformedException}.
   *
   * @param lookup has access to the record, which need be neither public nor exported
   * @param fields one for each component
   */
  public static <R> Codec<R> record(Lookup lookup, Class<R> type, Codec<?>... fields) {
    return new DescribedRecord<>(lookup, type, List.of(fields));
  }

  /**
   * A version byte, a byte for the kind of message, and the fields of that kind.
   *
   * @param lookup has access to the records of all kinds
   */
  public static <T> MessageKinds<T> messages(Lookup lookup, int version, String what) {
    return new MessageKinds<>(lookup, version, what, List.of());
  }

  /** A version byte, then {@code body}. */
  public static <T> Codec<T> versioned(int version, String what, Codec<T> body) {
    return field(
        (out, value) -> body.write(out.int8(version), value),
        in -> {
          in.expectVersion(version, what);
          return body.read(in);
        });
  }

  /** A field that is written and read by hand. */
  public static <T> Codec<T> field(
      BiConsumer<ByteWriter, T> writer, Function<ByteReader, T> reader) {
    return new Codec<>() {
      @Override
      public void write(ByteWriter out, T value) {
        writer.accept(out, value);
      }

      @Override
      public T read(ByteReader in) {
        return reader.apply(in);
      }
    };
  }

  /**
   * A value that is stored as another type. An {@link IllegalArgumentException} of {@code parse}
   * becomes a {@link MalformedException}.
   */
  public static <S, T> Codec<T> mapped(Codec<S> stored, Function<S, T> parse, Function<T, S> form) {
    return field(
        (out, value) -> stored.write(out, form.apply(value)),
        in -> {
          try {
            return parse.apply(stored.read(in));
          } catch (IllegalArgumentException e) {
            throw in.malformed(e.getMessage());
          }
        });
  }

  /** A component that is not written, and is always read as {@code value}. */
  public static <T> Codec<T> implied(T value) {
    return field((_, _) -> {}, _ -> value);
  }

  /** An {@code int} from 0 to {@code max}. */
  public static Codec<Integer> varint(int max, String what) {
    return field((out, value) -> out.varint(value), in -> in.varint(max, what));
  }

  /** A text of at most {@code maxBytes} of UTF-8. */
  public static Codec<String> text(int maxBytes, String what) {
    return field(ByteWriter::text, in -> in.text(maxBytes, what));
  }

  /** The position of a value in {@code constants}, as a varint. */
  public static <E> Codec<E> oneOf(String what, List<E> constants) {
    return mapped(varint(constants.size() - 1, what), constants::get, constants::indexOf);
  }

  /** A boolean, then the value if it is present. */
  public static <T> Codec<Optional<T>> optional(Codec<T> present) {
    return field(
        (out, value) -> {
          out.bool(value.isPresent());
          value.ifPresent(content -> present.write(out, content));
        },
        in -> in.bool() ? Optional.of(present.read(in)) : Optional.empty());
  }

  /** A count, then the elements, each of which takes at least {@code minBytes}. */
  public static <T> Codec<List<T>> list(String what, int minBytes, Codec<T> element) {
    return field(
        (out, elements) -> {
          out.varint(elements.size());
          elements.forEach(each -> element.write(out, each));
        },
        in -> {
          List<T> elements = new ArrayList<>();
          for (int left = in.count(minBytes, what); left > 0; left--) {
            elements.add(element.read(in));
          }
          return elements;
        });
  }

  /**
   * A count, then the entries in the order of their keys. Each takes at least {@code minBytes}. The
   * map that is read is a {@link java.util.SortedMap}.
   */
  public static <K extends Comparable<K>, V> Codec<Map<K, V>> sortedMap(
      String what, int minBytes, Codec<K> keys, Codec<V> values) {
    return field(
        (out, entries) -> {
          out.varint(entries.size());
          for (Map.Entry<K, V> entry : new TreeMap<K, V>(entries).entrySet()) {
            keys.write(out, entry.getKey());
            values.write(out, entry.getValue());
          }
        },
        in -> {
          Map<K, V> entries = new TreeMap<>();
          for (int left = in.count(minBytes, what); left > 0; left--) {
            entries.put(keys.read(in), values.read(in));
          }
          return entries;
        });
  }

  private static void writeLongs(ByteWriter out, long[] numbers) {
    out.varint(numbers.length).ensureRoom(Long.BYTES * numbers.length);
    for (long number : numbers) {
      out.int64(number);
    }
  }

  private static long[] readLongs(ByteReader in) {
    long[] numbers = new long[in.count(Long.BYTES, "numbers")];
    for (int i = 0; i < numbers.length; i++) {
      numbers[i] = in.int64();
    }
    return numbers;
  }
}
