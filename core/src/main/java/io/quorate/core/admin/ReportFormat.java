package io.quorate.core.admin;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Writes reports as bytes and as JSON.
 *
 * <pre>
 * int8 version 1 | fields
 * fields: varint count | (text name | value)*
 * value:  0 text | 1 int64 | 2 bool | 3 block | 4 varint count, value* | 5 fields
 * </pre>
 */
final class ReportFormat {
  private static final int VERSION = 1;
  private static final int TEXT = 0;
  private static final int NUMBER = 1;
  private static final int FLAG = 2;
  private static final int BYTES = 3;
  private static final int LIST = 4;
  private static final int REPORT = 5;
  private static final int MAX_DEPTH = 32;

  /** A decoded value takes much more memory than its bytes, and any peer may send a request. */
  private static final int MAX_REQUEST_VALUES = 50_000;

  private final ByteReader in;
  private long valuesLeft;

  private ReportFormat(byte[] bytes, long maxValues) {
    this.in = new ByteReader(bytes);
    this.valuesLeft = maxValues;
  }

  static byte[] encode(Report report) {
    ByteWriter out = new ByteWriter().int8(VERSION);
    writeFields(out, report);
    return out.finish();
  }

  private static void writeFields(ByteWriter out, Report report) {
    out.varint(report.fields().size());
    report.fields().forEach((name, value) -> write(out.text(name), value));
  }

  private static void write(ByteWriter out, Object value) {
    if (value instanceof String text) {
      // A message that was cut may end with half a character, which becomes a question mark.
      out.int8(TEXT).block(text.getBytes(StandardCharsets.UTF_8));
    } else if (value instanceof Long number) {
      out.int8(NUMBER).int64(number);
    } else if (value instanceof Boolean flag) {
      out.int8(FLAG).bool(flag);
    } else if (value instanceof byte[] bytes) {
      out.int8(BYTES).block(bytes);
    } else if (value instanceof List<?> list) {
      out.int8(LIST).varint(list.size());
      list.forEach(each -> write(out, each));
    } else {
      writeFields(out.int8(REPORT), (Report) value);
    }
  }

  static Report decodeAnswer(byte[] bytes) {
    return new ReportFormat(bytes, bytes.length).readAll();
  }

  static Report decodeRequest(byte[] bytes) {
    return new ReportFormat(bytes, MAX_REQUEST_VALUES).readAll();
  }

  private Report readAll() {
    in.expectVersion(VERSION, "report");
    Report report = readFields(0);
    in.expectEnd();
    return report;
  }

  private Report readFields(int depth) {
    Map<String, Object> fields = new LinkedHashMap<>();
    for (int left = in.count(3, "fields"); left > 0; left--) {
      fields.put(in.text(), read(depth + 1));
    }
    return new Report(fields);
  }

  private Object read(int depth) {
    if (depth > MAX_DEPTH || valuesLeft-- == 0) {
      throw in.malformed("a report that is too large or too deeply nested");
    }
    int kind = in.uint8();
    return switch (kind) {
      case TEXT -> in.text();
      case NUMBER -> in.int64();
      case FLAG -> in.bool();
      case BYTES -> in.block();
      case LIST -> readList(depth);
      case REPORT -> readFields(depth);
      default -> throw in.malformed("a value of kind " + kind);
    };
  }

  private List<Object> readList(int depth) {
    List<Object> list = new ArrayList<>();
    for (int left = in.count(2, "values"); left > 0; left--) {
      list.add(read(depth + 1));
    }
    return Collections.unmodifiableList(list);
  }

  static String json(Report report) {
    StringBuilder out = new StringBuilder();
    json(out, report);
    return out.toString();
  }

  private static void json(StringBuilder out, Object value) {
    String separator = "";
    if (value instanceof Report report) {
      out.append('{');
      for (Map.Entry<String, Object> field : report.fields().entrySet()) {
        json(out.append(separator), field.getKey());
        json(out.append(':'), field.getValue());
        separator = ",";
      }
      out.append('}');
    } else if (value instanceof List<?> list) {
      out.append('[');
      for (Object each : list) {
        json(out.append(separator), each);
        separator = ",";
      }
      out.append(']');
    } else if (value instanceof byte[] bytes) {
      quote(out, HexFormat.of().formatHex(bytes));
    } else if (value instanceof String text) {
      quote(out, text);
    } else {
      out.append(value);
    }
  }

  private static void quote(StringBuilder out, String text) {
    out.append('"');
    for (int i = 0; i < text.length(); i++) {
      char next = text.charAt(i);
      if (next == '"' || next == '\\') {
        out.append('\\').append(next);
      } else if (next < ' ' || next > '~') {
        out.append("\\u").append(HexFormat.of().toHexDigits(next));
      } else {
        out.append(next);
      }
    }
    out.append('"');
  }
}
