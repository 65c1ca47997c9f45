package io.quorate.replication.training;

import java.io.IOException;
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

/** The JSON header of a safetensors file. The parser accepts only the structure of that header. */
final class SafetensorsHeader {
  private static final String METADATA = "__metadata__";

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

  /** Encodes a header for F32 tensors, padded so that the data is aligned. */
  static byte[] encode(ParameterLayout layout, Map<String, String> metadata) {
    List<String> members = new ArrayList<>();
    if (!metadata.isEmpty()) {
      members.add(
          metadata.entrySet().stream()
              .map(pair -> quote(pair.getKey()) + ":" + quote(pair.getValue()))
              .collect(Collectors.joining(",", quote(METADATA) + ":{", "}")));
    }
    for (ParameterLayout.Entry entry : layout.entries()) {
      if (entry.name().equals(METADATA)) {
        throw new IllegalArgumentException("a tensor must not have the name " + METADATA);
      }
      members.add(
          quote(entry.name())
              + ":{\"dtype\":\"F32\",\"shape\":"
              + entry.shape().toString().replace(" ", "")
              + ",\"data_offsets\":["
              + 4L * entry.from()
              + ","
              + 4L * entry.to()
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

  static SafetensorsHeader parse(ByteBuffer bytes) throws IOException {
    SafetensorsHeader header;
    try {
      header = new SafetensorsHeader(StandardCharsets.UTF_8.newDecoder().decode(bytes).toString());
    } catch (CharacterCodingException e) {
      throw new IOException("not a valid safetensors file: its header is not UTF-8", e);
    }
    header.sequence('{', '}', header::member);
    if (!header.text.substring(header.at).isBlank()) {
      throw header.expected("the end");
    }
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
    while (at < text.length() && " \t\r\n".indexOf(text.charAt(at)) >= 0) {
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
