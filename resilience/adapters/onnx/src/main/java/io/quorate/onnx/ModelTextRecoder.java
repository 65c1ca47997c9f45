package io.quorate.onnx;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.UnsafeByteOperations;
import com.google.protobuf.WireFormat;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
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
final class ModelTextRecoder {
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

  private final ByteBuffer model;
  private final CodedInputStream in;
  private boolean readsCharacters;
  private Optional<byte[]> recoded = Optional.empty();

  private ModelTextRecoder(ByteBuffer model) {
    this.model = model;
    this.in = CodedInputStream.newInstance(UnsafeByteOperations.unsafeWrap(model).newInput());
  }

  /** Examines a model that the runtime has accepted. */
  static ModelTextRecoder of(ByteBuffer model) {
    ModelTextRecoder texts = new ModelTextRecoder(model);
    try {
      texts.recoded = texts.recode(Kind.MODEL, model.limit());
    } catch (IOException e) {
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

  /** Consumes the next {@code length} bytes, and returns their replacement if they need one. */
  private Optional<byte[]> recode(Kind kind, int length) throws IOException {
    int outer = in.pushLimit(length);
    Optional<byte[]> replacement =
        kind == Kind.TEXT
            ? recodeText(ByteBuffer.wrap(in.readRawBytes(length)))
            : recodeFields(FIELDS.get(kind));
    in.skipRawBytes(in.getBytesUntilLimit());
    in.popLimit(outer);
    return replacement;
  }

  private Optional<byte[]> recodeFields(Map<Integer, Kind> kinds) throws IOException {
    OnnxProtoBuilder changed = new OnnxProtoBuilder();
    int first = in.getTotalBytesRead();
    int copied = first;
    while (!in.isAtEnd()) {
      int start = in.getTotalBytesRead();
      int tag = in.readTag();
      int field = WireFormat.getTagFieldNumber(tag);
      Kind inner = kinds.get(field);
      if (inner == null || WireFormat.getTagWireType(tag) != WireFormat.WIRETYPE_LENGTH_DELIMITED) {
        in.skipField(tag);
      } else if (inner != Kind.OPERATOR) {
        Optional<byte[]> replacement = recode(inner, in.readRawVarint32());
        if (replacement.isPresent()) {
          changed.fields(model.slice(copied, start - copied)).bytes(field, replacement.get());
          copied = in.getTotalBytesRead();
        }
      } else if (CHARACTER_OPERATORS.contains(in.readString())) {
        readsCharacters = true;
        return Optional.empty(); // Its patterns must stay valid UTF-8.
      }
    }
    ByteBuffer rest = model.slice(copied, in.getTotalBytesRead() - copied);
    return copied == first ? Optional.empty() : Optional.of(changed.fields(rest).toByteArray());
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
}
