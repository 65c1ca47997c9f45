package io.quorate.core.admin;

import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/**
 * A tree of plain values: texts, numbers, flags, bytes, lists and further reports. It describes a
 * component, or holds the arguments or the result of an action. Immutable.
 *
 * <p>A field that is missing, or has another type, reads as empty, 0 or false. So a reader works
 * with the reports of earlier and later releases.
 */
public final class Report {
  /** The report without fields. */
  public static final Report EMPTY = new Report(new LinkedHashMap<>());

  private final Map<String, Object> fields;

  Report(Map<String, Object> fields) {
    this.fields = Collections.unmodifiableMap(fields);
  }

  /** A report with one field; see {@link #with}. */
  public static Report of(String name, Object value) {
    return EMPTY.with(name, value);
  }

  /**
   * A report with the fields of {@code map}; the inverse of {@link #toMap}.
   *
   * @throws IllegalArgumentException if a value is not one that {@link #with} accepts
   * @since 0.2.0
   */
  public static Report from(Map<String, ?> map) {
    return copyOf(map);
  }

  private static Report copyOf(Map<?, ?> map) {
    Map<String, Object> fields = new LinkedHashMap<>();
    map.forEach((name, value) -> fields.put(name.toString(), plain(name.toString(), value)));
    return new Report(fields);
  }

  /**
   * This report with another field. Node ids, addresses and enum constants become texts, and an
   * empty {@link Optional} adds nothing.
   *
   * @throws IllegalArgumentException if {@code value} is none of these, nor a plain value
   */
  public Report with(String name, Object value) {
    if (value instanceof Optional<?> optional) {
      return optional.map(present -> with(name, present)).orElse(this);
    }
    Map<String, Object> next = new LinkedHashMap<>(fields);
    next.put(Objects.requireNonNull(name, "name"), plain(name, value));
    return new Report(next);
  }

  /** This report with all fields of {@code other}. */
  public Report with(Report other) {
    Map<String, Object> next = new LinkedHashMap<>(fields);
    next.putAll(other.fields);
    return new Report(next);
  }

  private static Object plain(String name, Object value) {
    if (value instanceof String
        || value instanceof Long
        || value instanceof Boolean
        || value instanceof Report) {
      return value;
    } else if (value instanceof Integer number) {
      return number.longValue();
    } else if (value instanceof byte[] bytes) {
      return bytes.clone();
    } else if (value instanceof NodeId || value instanceof Address) {
      return value.toString();
    } else if (value instanceof Enum<?> constant) {
      return constant.name().toLowerCase(Locale.ROOT);
    } else if (value instanceof Map<?, ?> nested) {
      return copyOf(nested);
    } else if (value instanceof Collection<?> many) {
      List<Object> list = new ArrayList<>();
      many.forEach(each -> list.add(plain(name, each)));
      return Collections.unmodifiableList(list);
    }
    throw new IllegalArgumentException("field " + name + " must be a plain value, was " + value);
  }

  /** Returns whether there is a field called {@code name}. */
  public boolean has(String name) {
    return fields.containsKey(name);
  }

  /** The text called {@code name}. */
  public String text(String name) {
    return fields.get(name) instanceof String text ? text : "";
  }

  /** The number called {@code name}. */
  public long number(String name) {
    return fields.get(name) instanceof Long number ? number : 0;
  }

  /** The flag called {@code name}. */
  public boolean flag(String name) {
    return fields.get(name) instanceof Boolean flag && flag;
  }

  /** A copy of the bytes called {@code name}. */
  public byte[] bytes(String name) {
    return fields.get(name) instanceof byte[] bytes ? bytes.clone() : new byte[0];
  }

  /** The report called {@code name}. */
  public Report report(String name) {
    return fields.get(name) instanceof Report report ? report : EMPTY;
  }

  /** The texts in the list called {@code name}. */
  public List<String> texts(String name) {
    return list(name, String.class);
  }

  /** The reports in the list called {@code name}. */
  public List<Report> reports(String name) {
    return list(name, Report.class);
  }

  private <T> List<T> list(String name, Class<T> type) {
    return fields.get(name) instanceof List<?> list
        ? list.stream().filter(type::isInstance).map(type::cast).toList()
        : List.of();
  }

  Map<String, Object> fields() {
    return fields;
  }

  /** The fields as nested maps and lists, for a JSON library. */
  public Map<String, Object> toMap() {
    Map<String, Object> map = new LinkedHashMap<>();
    fields.forEach((name, value) -> map.put(name, unwrapped(value)));
    return map;
  }

  private static Object unwrapped(Object value) {
    if (value instanceof List<?> list) {
      return list.stream().map(Report::unwrapped).toList();
    } else if (value instanceof byte[] bytes) {
      return bytes.clone();
    }
    return value instanceof Report report ? report.toMap() : value;
  }

  /** One line of JSON, in ASCII. Bytes become hexadecimal texts. */
  public String toJson() {
    return ReportFormat.json(this);
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Report report && toJson().equals(report.toJson());
  }

  @Override
  public int hashCode() {
    return toJson().hashCode();
  }

  @Override
  public String toString() {
    return toJson();
  }
}
