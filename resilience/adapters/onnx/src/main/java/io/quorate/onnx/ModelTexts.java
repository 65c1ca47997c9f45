package io.quorate.onnx;

import java.io.ByteArrayOutputStream;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Adapts the texts within a model to the Java binding of ONNX Runtime.
 *
 * <p>The binding passes texts in JNI's modified UTF-8, which differs from UTF-8 for NUL and above
 * U+FFFF. An emoji in an input would then match no category of the model, and one in a label would
 * come back garbled. With the model's own texts in the same encoding, both work. Operators that
 * take texts apart cannot be helped in this way.
 */
final class ModelTexts {
  private static final Set<String> CHARACTER_OPERATORS =
      Set.of("Tokenizer", "StringNormalizer", "StringSplit", "RegexFullMatch", "MurmurHash3");

  /** The messages of onnx.proto that lead to texts. */
  private enum Kind {
    MODEL,
    GRAPH,
    FUNCTION,
    NODE,
    ATTRIBUTE,
    TENSOR,
    OPERATOR,
    TEXT
  }

  /** The kinds of the fields of each message, by their numbers. */
  private static final Map<Kind, Map<Integer, Kind>> FIELDS =
      Map.of(
          Kind.MODEL, Map.of(7, Kind.GRAPH, 25, Kind.FUNCTION),
          Kind.GRAPH, Map.of(1, Kind.NODE, 5, Kind.TENSOR),
          Kind.FUNCTION, Map.of(7, Kind.NODE),
          Kind.NODE, Map.of(4, Kind.OPERATOR, 5, Kind.ATTRIBUTE),
          Kind.ATTRIBUTE, Map.of(4, Kind.TEXT, 9, Kind.TEXT, 5, Kind.TENSOR, 6, Kind.GRAPH),
          Kind.TENSOR, Map.of(6, Kind.TEXT));

  private boolean readsCharacters;
  private Optional<byte[]> recoded = Optional.empty();

  private ModelTexts() {}

  /** Examines a model that the runtime has accepted. */
  static ModelTexts of(ByteBuffer model) {
    ModelTexts texts = new ModelTexts();
    try {
      texts.recoded = texts.recode(Kind.MODEL, model);
    } catch (BufferUnderflowException | IndexOutOfBoundsException | IllegalArgumentException e) {
      // The runtime's own format is no protocol buffer, so its operators are unknown.
      texts.readsCharacters = true;
    }
    return texts;
  }

  static boolean isEncodedDifferently(String text) {
    return text.chars().anyMatch(c -> c == 0 || Character.isSurrogate((char) c));
  }

  /** Returns whether the model must refuse texts that are {@link #isEncodedDifferently}. */
  boolean readsCharacters() {
    return readsCharacters;
  }

  /** The model with its texts in the binding's encoding; empty if that changes nothing. */
  Optional<byte[]> recoded() {
    return recoded;
  }

  private Optional<byte[]> recode(Kind kind, ByteBuffer message) {
    if (kind == Kind.TEXT) {
      return recodeText(message);
    }
    Protobuf changed = new Protobuf();
    int copied = 0;
    while (message.hasRemaining()) {
      int start = message.position();
      long tag = varint(message);
      int field = (int) (tag >>> 3);
      int type = (int) (tag & 7);
      long number = type == 0 || type == 2 ? varint(message) : type == 1 ? 8 : 4;
      ByteBuffer value = message.slice(message.position(), type == 0 ? 0 : (int) number);
      message.position(message.position() + value.remaining());
      Kind inner = type == 2 ? FIELDS.get(kind).get(field) : null;
      if (inner == Kind.OPERATOR) {
        if (CHARACTER_OPERATORS.contains(StandardCharsets.UTF_8.decode(value).toString())) {
          readsCharacters = true;
          return Optional.empty(); // Its patterns must stay valid UTF-8.
        }
      } else if (inner != null) {
        Optional<byte[]> replacement = recode(inner, value);
        if (replacement.isPresent()) {
          changed.fields(message.slice(copied, start - copied)).bytes(field, replacement.get());
          copied = message.position();
        }
      }
    }
    return copied == 0
        ? Optional.empty()
        : Optional.of(changed.fields(message.position(copied)).toByteArray());
  }

  private static Optional<byte[]> recodeText(ByteBuffer bytes) {
    String text;
    try {
      text = StandardCharsets.UTF_8.newDecoder().decode(bytes).toString();
    } catch (CharacterCodingException e) {
      return Optional.empty(); // Binary data, which no text can equal.
    }
    if (!isEncodedDifferently(text)) {
      return Optional.empty();
    }
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    for (int i = 0; i < text.length(); i++) {
      char c = text.charAt(i);
      if (c > 0 && c < 0x80) {
        out.write(c);
        continue;
      }
      if (c < 0x800) {
        out.write(0xC0 | c >> 6);
      } else {
        out.write(0xE0 | c >> 12);
        out.write(0x80 | (c >> 6 & 0x3F));
      }
      out.write(0x80 | (c & 0x3F));
    }
    return Optional.of(out.toByteArray());
  }

  private static long varint(ByteBuffer in) {
    long value = 0;
    for (int shift = 0; ; shift += 7) {
      byte next = in.get();
      value |= (long) (next & 0x7f) << shift;
      if (next >= 0) {
        return value;
      }
    }
  }
}
