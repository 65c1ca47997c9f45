package io.quorate.replication;

import io.quorate.core.NodeId;
import io.quorate.core.argument.Text;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import java.nio.charset.StandardCharsets;

/**
 * Names one version of one key, and orders the versions: the larger tag is the newer one.
 *
 * <p>Never given twice: within one start of a node {@code time} only grows, and each start has an
 * {@code epoch} of its own, also after the node's disk was wiped. Ordered by time, then writer, then
 * epoch, so every two tags have the same order everywhere.
 *
 * <p>On the wire and on disk:
 *
 * <pre>
 * 8 bytes   time
 * 8 bytes   epoch
 * text      writer (length as varint, then ASCII)
 * </pre>
 *
 * @param time a hybrid logical clock reading: 48 bits of milliseconds since 1970, 16 bits of counter;
 *     at least 0
 * @param writer the node that chose the tag
 * @param epoch which start of the writer; at least 0
 * @see <a href="https://cse.buffalo.edu/tech-reports/2014-04.pdf">Kulkarni et al., Logical Physical
 *     Clocks</a>
 */
public record Tag(long time, NodeId writer, long epoch) implements Comparable<Tag> {
  /** Older than every version: the tag of a key that was never written. */
  public static final Tag NONE = new Tag(0, NodeId.of("0"), 0);

  /** The table above. */
  public static final Codec<Tag> CODEC =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, Tag tag) {
          out.int64(tag.time).int64(tag.epoch).text(tag.writer.value());
        }

        @Override
        public Tag read(ByteReader in) {
          long time = in.int64();
          long epoch = in.int64();
          int length = in.varint(MAX_WRITER_BYTES, "writer");
          int at = in.skip(length);
          try {
            return new Tag(time, writer(in.array(), at, length), epoch);
          } catch (IllegalArgumentException e) {
            throw in.malformed("invalid tag: " + e.getMessage());
          }
        }
      };

  private static final int COUNTER_BITS = 16;
  private static final int MAX_WRITER_BYTES = 64;

  /**
   * Writers that were read before, by a hash. A replica keeps a tag for each key, and nearly all are
   * of the same few nodes. Any thread; what another one overwrites is made anew.
   */
  private static final NodeId[] WRITERS = new NodeId[64];

  public Tag {
    if (time < 0 || epoch < 0) {
      throw new IllegalArgumentException(
          "time and epoch must be at least 0, were " + time + " and " + epoch);
    }
  }

  private static NodeId writer(byte[] bytes, int at, int length) {
    int hash = 0;
    for (int i = 0; i < length; i++) {
      hash = 31 * hash + bytes[at + i];
    }
    int place = (hash ^ hash >>> 16) & WRITERS.length - 1;
    NodeId known = WRITERS[place];
    if (known == null || !isText(known.value(), bytes, at, length)) {
      known = NodeId.of(new String(bytes, at, length, StandardCharsets.UTF_8));
      WRITERS[place] = known;
    }
    return known;
  }

  private static boolean isText(String text, byte[] bytes, int at, int length) {
    boolean same = text.length() == length;
    for (int i = 0; same && i < length; i++) {
      same = text.charAt(i) == bytes[at + i];
    }
    return same;
  }

  /** The wall time that a clock reading holds, in milliseconds since 1970. */
  public static long millisOf(long time) {
    return time >>> COUNTER_BITS;
  }

  /** The first clock reading of a millisecond since 1970. */
  public static long timeOf(long millis) {
    return millis << COUNTER_BITS;
  }

  /** About when this version was written, in milliseconds since 1970. */
  public long millis() {
    return millisOf(time);
  }

  /** Returns whether this is no version at all. */
  public boolean isNone() {
    return time == 0;
  }

  @Override
  public int compareTo(Tag other) {
    int byTime = Long.compare(time, other.time);
    if (byTime != 0) {
      return byTime;
    }
    int byWriter = writer.compareTo(other.writer);
    return byWriter != 0 ? byWriter : Long.compare(epoch, other.epoch);
  }

  /** {@code time.epoch.writer}, numbers in hexadecimal; fit for an HTTP entity tag. */
  @Override
  public String toString() {
    return Long.toHexString(time) + '.' + Long.toHexString(epoch) + '.' + writer;
  }

  /**
   * Reads what {@link #toString} writes.
   *
   * @throws IllegalArgumentException if {@code text} has another form
   */
  public static Tag parse(String text) {
    String[] parts = text == null ? new String[0] : text.split("\\.", 3);
    if (parts.length == 3) {
      try {
        Tag tag =
            new Tag(Long.parseLong(parts[0], 16), NodeId.of(parts[2]), Long.parseLong(parts[1], 16));
        if (tag.toString().equals(text)) {
          return tag;
        }
      } catch (NumberFormatException e) {
        throw new IllegalArgumentException("not a tag: " + Text.quote(text), e);
      }
    }
    throw new IllegalArgumentException("not a tag: " + Text.quote(text));
  }
}
