package io.quorate.inference;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.util.Locale;
import java.util.function.LongConsumer;
import java.util.zip.DeflaterOutputStream;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;
import java.util.zip.InflaterInputStream;

/**
 * The body of an HTTP message: JSON, followed by binary tensors.
 *
 * @param length the number of valid bytes
 * @param jsonLength the length of the JSON; -1 if no binary tensors follow
 */
@SuppressWarnings("ArrayRecordComponent") // passed along without a copy, and never compared
record InferenceHttpBody(byte[] bytes, int length, int jsonLength) {
  /** The header that carries {@link #jsonLength}, counted before compression. */
  static final String JSON_LENGTH = "Inference-Header-Content-Length";

  private static final int FIRST_BYTES = 8192;

  /** Parses the value of {@link #JSON_LENGTH}, which is null if the header is absent. */
  static int jsonLength(String header) {
    if (header == null) {
      return -1;
    }
    if (header.isEmpty()
        || header.length() > 9
        || !header.chars().allMatch(c -> c >= '0' && c <= '9')) {
      throw StatusException.invalid(
          JSON_LENGTH + " must be a length, was " + StatusException.quote(header));
    }
    return Integer.parseInt(header);
  }

  String contentType() {
    return jsonLength < 0 ? "application/json" : "application/octet-stream";
  }

  /**
   * Reverses a content encoding.
   *
   * @param reserve called before each allocation with its size; throws to refuse it
   */
  InferenceHttpBody decompressed(String encoding, int maxBytes, LongConsumer reserve) {
    // The first pass only counts, so that a body that expands too far allocates nothing.
    try {
      int size = 0;
      try (InputStream in = decompressing(encoding)) {
        byte[] chunk = new byte[FIRST_BYTES];
        for (int read = 0; read >= 0; read = in.read(chunk)) {
          size += read;
          if (size > maxBytes) {
            throw new StatusException(
                413, "the decompressed body must have at most " + maxBytes + " bytes");
          }
        }
      }
      reserve.accept(size);
      byte[] plain = new byte[size];
      try (InputStream in = decompressing(encoding)) {
        return new InferenceHttpBody(plain, in.readNBytes(plain, 0, size), jsonLength);
      }
    } catch (IOException e) {
      throw StatusException.invalid("the body is not valid " + encoding + ": " + e.getMessage());
    }
  }

  private InputStream decompressing(String encoding) throws IOException {
    InputStream in = new ByteArrayInputStream(bytes, 0, length);
    return switch (encoding.toLowerCase(Locale.ROOT)) {
      case "gzip" -> new GZIPInputStream(in, FIRST_BYTES);
      case "deflate" -> new InflaterInputStream(in);
      default ->
          throw new StatusException(
              415,
              "Content-Encoding must be gzip or deflate, was " + StatusException.quote(encoding));
    };
  }

  /** Applies the content encoding {@code gzip} or {@code deflate}. */
  InferenceHttpBody compressed(String encoding) {
    ByteArrayOutputStream packed = new ByteArrayOutputStream();
    try (OutputStream out =
        encoding.equals("gzip") ? new GZIPOutputStream(packed) : new DeflaterOutputStream(packed)) {
      out.write(bytes, 0, length);
    } catch (IOException e) {
      throw new UncheckedIOException("writing to memory failed", e);
    }
    return new InferenceHttpBody(packed.toByteArray(), packed.size(), jsonLength);
  }
}
