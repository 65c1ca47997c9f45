package io.quorate.inference;

import java.io.ByteArrayOutputStream;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.ObjectWriteContext;
import tools.jackson.core.StreamReadConstraints;
import tools.jackson.core.StreamReadFeature;
import tools.jackson.core.StreamWriteFeature;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.core.json.JsonReadFeature;
import tools.jackson.core.json.JsonWriteFeature;
import tools.jackson.core.util.JsonRecyclerPools;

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
          // The default pool is one queue for all threads.
          .recyclerPool(JsonRecyclerPools.threadLocalPool())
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

  /** JSON has no NaN and no Infinity, and strict parsers refuse the bare words. */
  private static final JsonFactory RESPONSES =
      FACTORY.rebuild().enable(JsonWriteFeature.WRITE_NAN_AS_STRINGS).build();

  /** Writes a JSON value. */
  interface Content {
    void write(JsonGenerator json);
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
    return value(FACTORY, new ByteArrayOutputStream(256), content);
  }

  private static InferenceHttpBody value(
      JsonFactory dialect, ByteArrayOutputStream out, Content content) {
    try (JsonGenerator json = dialect.createGenerator(ObjectWriteContext.empty(), out)) {
      content.write(json);
    }
    return new InferenceHttpBody(out.toByteArray(), out.size(), -1);
  }

  static InferenceHttpBody object(Content fields) {
    return value(inBraces(fields));
  }

  /** As {@link #object}, but refuses the request if the text exceeds {@code maxBytes}. */
  static InferenceHttpBody response(long maxBytes, Content fields) {
    return value(RESPONSES, new ResponseBuffer(maxBytes), inBraces(fields));
  }

  private static Content inBraces(Content fields) {
    return json -> {
      json.writeStartObject();
      fields.write(json);
      json.writeEndObject();
    };
  }
}
