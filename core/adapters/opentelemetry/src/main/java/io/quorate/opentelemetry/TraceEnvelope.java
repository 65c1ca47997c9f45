package io.quorate.opentelemetry;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * A payload with its trace context.
 *
 * <pre>
 * 1 byte    version, 1
 * 1 byte    number of fields
 * text      name and value of each
 * the payload
 * </pre>
 */
record TraceEnvelope(SortedMap<String, String> fields, byte[] payload) {
  private static final int VERSION = 1;
  private static final int MAX_TEXT_BYTES = 8_192;
  private static final int MAX_FIELDS = 255;

  /** The largest size of the two lengths of a field. */
  private static final int LENGTH_BYTES = 4;

  /** The size of an envelope without fields and payload. */
  static final int HEADER_BYTES = 2;

  /** Encodes {@code payload} with those fields that fit the format and {@code maxBytes}. */
  static byte[] seal(Map<String, String> fields, byte[] payload, int maxBytes) {
    List<byte[]> texts = new ArrayList<>();
    int room = maxBytes - HEADER_BYTES - payload.length;
    for (Map.Entry<String, String> field : fields.entrySet()) {
      byte[] name = field.getKey().getBytes(StandardCharsets.UTF_8);
      byte[] value = field.getValue().getBytes(StandardCharsets.UTF_8);
      int bytes = LENGTH_BYTES + name.length + value.length;
      if (bytes <= room
          && Math.max(name.length, value.length) <= MAX_TEXT_BYTES
          && texts.size() < 2 * MAX_FIELDS) {
        texts.add(name);
        texts.add(value);
        room -= bytes;
      }
    }
    ByteWriter out = new ByteWriter(payload.length + 128);
    out.int8(VERSION).int8(texts.size() / 2);
    texts.forEach(out::block);
    return out.bytes(payload).toByteArray();
  }

  /**
   * Decodes a received message.
   *
   * @throws io.quorate.core.codec.MalformedException if the sender does not use envelopes
   */
  static TraceEnvelope open(byte[] sealed) {
    ByteReader in = new ByteReader(sealed);
    if (in.uint8() != VERSION) {
      throw in.malformed("a payload with its trace expected");
    }
    SortedMap<String, String> fields = new TreeMap<>();
    for (int left = in.uint8(); left > 0; left--) {
      fields.put(in.text(MAX_TEXT_BYTES, "name"), in.text(MAX_TEXT_BYTES, "value"));
    }
    return new TraceEnvelope(fields, in.bytes(in.remaining()));
  }
}
