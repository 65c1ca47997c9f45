package io.quorate.core.remote;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.MalformedException;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Function;

/**
 * The encoding of the requests or of the answers of a service.
 *
 * @param encoder returns an array that is not modified afterwards
 * @param decoder throws a {@link MalformedException} for bytes that it cannot read
 */
public record WireFormat<T>(Function<T, byte[]> encoder, Function<byte[], T> decoder) {
  /** Payloads as they are, without a copy. */
  public static final WireFormat<byte[]> BYTES = new WireFormat<>(bytes -> bytes, bytes -> bytes);

  /** The format of {@code codec}. */
  public static <T> WireFormat<T> of(Codec<T> codec) {
    return new WireFormat<>(codec::encode, codec::decode);
  }

  /** The format of {@code codec}, in which all messages but those of {@code type} are malformed. */
  public static <M, T extends M> WireFormat<T> of(Codec<M> codec, Class<T> type) {
    return new WireFormat<>(
        codec::encode,
        bytes -> {
          M message = codec.decode(bytes);
          if (!type.isInstance(message)) {
            throw new MalformedException("the message is no " + type.getSimpleName());
          }
          return type.cast(message);
        });
  }

  /** This format, with an empty payload for an absent message. */
  public WireFormat<Optional<T>> orEmpty() {
    return new WireFormat<>(
        message -> message.map(encoder).orElse(new byte[0]),
        bytes -> bytes.length == 0 ? Optional.empty() : Optional.of(decoder.apply(bytes)));
  }

  /**
   * A version byte, followed by the fields of a message. Bytes that {@code reader} leaves are
   * ignored, so a later release can append fields.
   *
   * @param what the message in errors, such as {@code "list of members"}
   */
  public static <T> WireFormat<T> versioned(
      int version, String what, BiConsumer<ByteWriter, T> writer, Function<ByteReader, T> reader) {
    return new WireFormat<>(
        message -> {
          ByteWriter out = new ByteWriter().int8(version);
          writer.accept(out, message);
          return out.toByteArray();
        },
        bytes -> {
          ByteReader in = new ByteReader(bytes);
          in.expectVersion(version, what);
          return reader.apply(in);
        });
  }
}
