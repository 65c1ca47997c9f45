package io.quorate.core.codec;

/**
 * Writes values of one type as bytes and reads them back. Stateless; safe for use by many threads.
 *
 * <p>Two equal values have equal bytes, since bytes are what replicas compare.
 */
public interface Codec<T> {
  /** The bytes as they are. The array is copied when written, and fresh when read. */
  Codec<byte[]> BYTES =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, byte[] value) {
          out.bytes(value);
        }

        @Override
        public byte[] read(ByteReader in) {
          return in.bytes(in.remaining());
        }

        @Override
        public byte[] encode(byte[] value) {
          return value.clone();
        }
      };

  /** Text as UTF-8, taking all bytes that remain. */
  Codec<String> STRING =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, String value) {
          out.bytes(Utf8.encode(value));
        }

        @Override
        public String read(ByteReader in) {
          return Utf8.decode(in.bytes(in.remaining()));
        }

        @Override
        public byte[] encode(String value) {
          return Utf8.encode(value);
        }
      };

  /** Eight bytes, big-endian. */
  Codec<Long> LONG =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, Long value) {
          out.int64(value);
        }

        @Override
        public Long read(ByteReader in) {
          return in.int64();
        }
      };

  /**
   * One byte: 1 for true, 0 for false.
   *
   * @since 0.4.0
   */
  Codec<Boolean> BOOLEAN =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, Boolean value) {
          out.bool(value);
        }

        @Override
        public Boolean read(ByteReader in) {
          return in.bool();
        }
      };

  /**
   * Four bytes, big-endian.
   *
   * @since 0.5.0
   */
  Codec<Integer> INTEGER =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, Integer value) {
          out.int32(value);
        }

        @Override
        public Integer read(ByteReader in) {
          return in.int32();
        }
      };

  /**
   * Eight bytes of IEEE 754, big-endian. As in {@link Double#equals}, all NaNs are equal, and 0.0
   * differs from -0.0.
   *
   * @since 0.5.0
   */
  Codec<Double> DOUBLE =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, Double value) {
          out.int64(Double.doubleToLongBits(value));
        }

        @Override
        public Double read(ByteReader in) {
          return in.float64();
        }
      };

  /**
   * Sixteen bytes, in the order of the text form. Within a class that implements this interface,
   * this constant hides the type in calls: write {@code java.util.UUID.fromString} there.
   *
   * @since 0.5.0
   */
  Codec<java.util.UUID> UUID =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, java.util.UUID value) {
          out.int64(value.getMostSignificantBits()).int64(value.getLeastSignificantBits());
        }

        @Override
        public java.util.UUID read(ByteReader in) {
          return new java.util.UUID(in.int64(), in.int64());
        }
      };

  /** Appends {@code value}. */
  void write(ByteWriter out, T value);

  /**
   * Reads one value.
   *
   * @throws MalformedException if the bytes are not what {@link #write} makes
   */
  T read(ByteReader in);

  /** The bytes of {@code value} in an array of their own. */
  default byte[] encode(T value) {
    ByteWriter out = new ByteWriter();
    write(out, value);
    return out.toByteArray();
  }

  /**
   * The value that {@code bytes} are, all of them.
   *
   * @throws MalformedException if the bytes are not what {@link #encode} makes
   */
  default T decode(byte[] bytes) {
    ByteReader in = new ByteReader(bytes);
    T value = read(in);
    in.expectEnd();
    return value;
  }
}
