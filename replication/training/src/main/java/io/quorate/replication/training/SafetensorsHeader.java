package io.quorate.replication.training;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** The JSON header of a safetensors file, or an index of shards. Other JSON is refused. */
final class SafetensorsHeader {
  private static final String METADATA = "__metadata__";
  private static final String BLANKS = " \t\r\n";

  /** A tensor, whose data has the bytes from {@code begin} to just before {@code end}. */
  record Tensor(String name, String type, List<Integer> shape, long begin, long end) {}

  private interface Element {
    void read() throws IOException;
  }

  private final String text;
  private final List<Tensor> tensors = new ArrayList<>();
  private final Map<String, String> metadata = new TreeMap<>();
  private int at;

  private SafetensorsHeader(String text) {
    this.text = text;
  }

  /** Encodes a header, padded so that the data is aligned. */
  static byte[] encode(List<Tensor> tensors, Map<String, String> metadata) {
    List<String> members = new ArrayList<>();
    if (!metadata.isEmpty()) {
      members.add(
          metadata.entrySet().stream()
              .map(pair -> quote(pair.getKey()) + ":" + quote(pair.getValue()))
              .collect(Collectors.joining(",", quote(METADATA) + ":{", "}")));
    }
    for (Tensor entry : tensors) {
      if (entry.name().equals(METADATA)) {
        throw new IllegalArgumentException("a tensor must not have the name " + METADATA);
      }
      members.add(
          quote(entry.name())
              + ":{\"dtype\":\""
              + entry.type()
              + "\",\"shape\":"
              + entry.shape().toString().replace(" ", "")
              + ",\"data_offsets\":["
              + entry.begin()
              + ","
              + entry.end()
              + "]}");
    }
    String json = "{" + String.join(",", members) + "}";
    int bytes = json.getBytes(StandardCharsets.UTF_8).length;
    return (json + " ".repeat(-bytes & 7)).getBytes(StandardCharsets.UTF_8);
  }

  private static String quote(String value) {
    StringBuilder out = new StringBuilder("\"");
    for (int i = 0; i < value.length(); i++) {
      char next = value.charAt(i);
      if (next < ' ' || next == '"' || next == '\\') {
        out.append("\\u").append(HexFormat.of().toHexDigits(next));
      } else {
        out.append(next);
      }
    }
    return out.append('"').toString();
  }

  /** Reads a header. Stops at the first byte behind its JSON, since the length may be damaged. */
  static SafetensorsHeader read(InputStream in, int length) throws IOException {
    ByteArrayOutputStream json = new ByteArrayOutputStream();
    int depth = 0;
    boolean quoted = false;
    boolean escaped = false;
    for (int left = length; left > 0; ) {
      byte[] chunk = in.readNBytes(Math.min(left, 8_192));
      if (chunk.length == 0) {
        throw Safetensors.invalid("it ends within its header");
      }
      for (byte next : chunk) {
        if (depth == 0 && BLANKS.indexOf(next) < 0 && (next != '{' || json.size() > 0)) {
          throw Safetensors.invalid(
              "its header of " + length + " bytes has no JSON at byte " + (length - left));
        }
        if (depth > 0 || next == '{') {
          json.write(next);
        }
        depth += quoted ? 0 : next == '{' ? 1 : next == '}' ? -1 : 0;
        quoted ^= next == '"' && !escaped;
        escaped = next == '\\' && !escaped;
        left--;
      }
    }
    return parse(ByteBuffer.wrap(json.toByteArray()));
  }

  /** The file of each tensor, from an index such as {@code model.safetensors.index.json}. */
  static Map<String, String> weightMap(byte[] json) throws IOException {
    SafetensorsHeader index = new SafetensorsHeader(new String(json, StandardCharsets.UTF_8));
    Map<String, String> files = new TreeMap<>();
    index.sequence(
        '{',
        '}',
        () -> {
          if (index.key().equals("weight_map")) {
            index.sequence('{', '}', () -> files.put(index.key(), index.string()));
          } else {
            index.skipValue();
          }
        });
    if (files.isEmpty()) {
      throw new IOException("not an index of shards: it has no weight_map");
    }
    return files;
  }

  private void skipValue() throws IOException {
    for (int depth = 0; at < text.length(); ) {
      char next = text.charAt(at);
      if (next == '"') {
        string();
      } else if (depth == 0 && (next == ',' || next == '}')) {
        return;
      } else {
        depth += next == '{' || next == '[' ? 1 : next == '}' || next == ']' ? -1 : 0;
        at++;
      }
    }
  }

  private static SafetensorsHeader parse(ByteBuffer bytes) throws IOException {
    SafetensorsHeader header;
    try {
      header = new SafetensorsHeader(StandardCharsets.UTF_8.newDecoder().decode(bytes).toString());
    } catch (CharacterCodingException e) {
      throw new IOException("not a valid safetensors file: its header is not UTF-8", e);
    }
    header.sequence('{', '}', header::member);
    header.tensors.sort(Comparator.comparingLong(Tensor::begin).thenComparingLong(Tensor::end));
    return header;
  }

  /** The tensors in the order of their data. */
  List<Tensor> tensors() {
    return tensors;
  }

  Map<String, String> metadata() {
    return metadata;
  }

  private void member() throws IOException {
    String name = key();
    if (!name.equals(METADATA)) {
      tensor(name);
    } else if (!accept("null")) {
      sequence('{', '}', () -> metadata.put(key(), string()));
    }
  }

  private void tensor(String name) throws IOException {
    Map<String, String> texts = new TreeMap<>();
    Map<String, List<Long>> lists = new TreeMap<>();
    sequence(
        '{',
        '}',
        () -> {
          String key = key();
          if (text.startsWith("\"", at)) {
            texts.put(key, string());
          } else {
            List<Long> numbers = new ArrayList<>();
            sequence('[', ']', () -> numbers.add(number()));
            lists.put(key, numbers);
          }
        });
    List<Long> shape = lists.get("shape");
    List<Long> offsets = lists.getOrDefault("data_offsets", List.of());
    if (!texts.containsKey("dtype")
        || shape == null
        || offsets.size() != 2
        || shape.stream().anyMatch(size -> size > Integer.MAX_VALUE)) {
      throw expected("a dtype, a shape below 2^31 and two data_offsets for tensor " + name);
    }
    tensors.add(
        new Tensor(
            name,
            texts.get("dtype"),
            shape.stream().map(Long::intValue).toList(),
            offsets.get(0),
            offsets.get(1)));
  }

  private void sequence(char open, char close, Element element) throws IOException {
    expect(open);
    if (!accept(String.valueOf(close))) {
      do {
        element.read();
      } while (accept(","));
      expect(close);
    }
  }

  private String key() throws IOException {
    String key = string();
    expect(':');
    skipBlanks();
    return key;
  }

  private long number() throws IOException {
    skipBlanks();
    int from = at;
    while (at < text.length()
        && at - from < 18
        && text.charAt(at) >= '0'
        && text.charAt(at) <= '9') {
      at++;
    }
    if (at == from) {
      throw expected("a number");
    }
    return Long.parseLong(text, from, at, 10);
  }

  private String string() throws IOException {
    expect('"');
    StringBuilder value = new StringBuilder();
    for (char next = next(); next != '"'; next = next()) {
      value.append(next == '\\' ? escaped() : next);
    }
    return value.toString();
  }

  private char escaped() throws IOException {
    char kind = next();
    int simple = "\"\\/bfnrt".indexOf(kind);
    if (simple >= 0) {
      return "\"\\/\b\f\n\r\t".charAt(simple);
    }
    int code = 0;
    for (int i = 0; i < 4; i++) {
      char digit = next();
      if (kind != 'u' || !HexFormat.isHexDigit(digit)) {
        throw expected("an escape sequence");
      }
      code = code << 4 | HexFormat.fromHexDigit(digit);
    }
    return (char) code;
  }

  private char next() throws IOException {
    if (at == text.length()) {
      throw expected("the rest of a string");
    }
    return text.charAt(at++);
  }

  private void expect(char symbol) throws IOException {
    if (!accept(String.valueOf(symbol))) {
      throw expected("'" + symbol + "'");
    }
  }

  private boolean accept(String symbol) {
    skipBlanks();
    boolean found = text.startsWith(symbol, at);
    at += found ? symbol.length() : 0;
    return found;
  }

  private void skipBlanks() {
    while (at < text.length() && BLANKS.indexOf(text.charAt(at)) >= 0) {
      at++;
    }
  }

  private IOException expected(String wanted) {
    return new IOException(
        "not a valid safetensors file: expected "
            + wanted
            + " at character "
            + at
            + " of its header");
  }
}
