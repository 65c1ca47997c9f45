package io.quorate.inference;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.core.StreamReadFeature;
import com.fasterxml.jackson.core.StreamWriteFeature;
import com.fasterxml.jackson.core.json.JsonReadFeature;
import com.fasterxml.jackson.core.json.JsonWriteFeature;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;

/** The JSON dialect of the protocol, and its limits. */
final class InferenceJson {
  static final int MAX_DEPTH = 24;

  /** The limit for names and other texts whose memory no request has reserved. */
  private static final int MAX_TEXT = 1 << 20;

  /** In requests, {@code NaN} and {@code Infinity} are bare words, as Python writes them. */
  static final JsonFactory FACTORY =
      JsonFactory.builder()
          .streamReadConstraints(
              StreamReadConstraints.builder()
                  .maxNestingDepth(MAX_DEPTH)
                  .maxStringLength(MAX_TEXT)
                  .maxNameLength(256)
                  .maxNumberLength(400)
                  .build())
          .enable(JsonReadFeature.ALLOW_NON_NUMERIC_NUMBERS)
          .disable(JsonWriteFeature.WRITE_NAN_AS_STRINGS)
          .disable(JsonFactory.Feature.INTERN_FIELD_NAMES)
          .enable(StreamReadFeature.USE_FAST_DOUBLE_PARSER)
          .enable(StreamWriteFeature.USE_FAST_DOUBLE_WRITER)
          .build();

  /** Reads the elements of tensors of texts, which only the size of the body limits. */
  static final JsonFactory TEXTS =
      FACTORY
          .rebuild()
          .streamReadConstraints(
              FACTORY.streamReadConstraints().rebuild().maxStringLength(Integer.MAX_VALUE).build())
          .build();

  /** Writes a JSON value. */
  interface Content {
    void write(JsonGenerator json) throws IOException;
  }

  private InferenceJson() {}

  /** Refuses a response that outgrows its limit. A generator writes only whole buffers. */
  private static final class ResponseBuffer extends ByteArrayOutputStream {
    private final long maxBytes;

    ResponseBuffer(long maxBytes) {
      super(256);
      this.maxBytes = maxBytes;
    }

    @Override
    public synchronized void write(byte[] bytes, int from, int length) {
      if ((long) size() + length > maxBytes) {
        throw StatusException.invalid(
            "the answer must take at most "
                + maxBytes
                + " bytes as JSON; ask for binary data, or send smaller requests");
      }
      super.write(bytes, from, length);
    }
  }

  static InferenceHttpBody value(Content content) {
    return value(new ByteArrayOutputStream(256), content);
  }

  private static InferenceHttpBody value(ByteArrayOutputStream out, Content content) {
    try (JsonGenerator json = FACTORY.createGenerator(out)) {
      content.write(json);
    } catch (IOException e) {
      throw new UncheckedIOException("writing to memory failed", e);
    }
    return new InferenceHttpBody(out.toByteArray(), out.size(), -1);
  }

  static InferenceHttpBody object(Content fields) {
    return value(inBraces(fields));
  }

  /** As {@link #object}, but refuses the request if the text exceeds {@code maxBytes}. */
  static InferenceHttpBody response(long maxBytes, Content fields) {
    return value(new ResponseBuffer(maxBytes), inBraces(fields));
  }

  private static Content inBraces(Content fields) {
    return json -> {
      json.writeStartObject();
      fields.write(json);
      json.writeEndObject();
    };
  }
}
