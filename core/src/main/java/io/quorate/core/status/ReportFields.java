package io.quorate.core.status;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** The fields of a report. A value that is missing, or has another type, is absent. */
record ReportFields(Map<String, Object> map) {
  ReportFields() {
    this(new LinkedHashMap<>());
  }

  private static ReportFields of(Map<?, ?> nested) {
    ReportFields fields = new ReportFields();
    nested.forEach((name, value) -> fields.map.put(name.toString(), value));
    return fields;
  }

  /** Sets a field, unless {@code value} is an empty {@link Optional}. */
  ReportFields put(String name, Object value) {
    if (value instanceof Optional<?> optional) {
      optional.ifPresent(present -> put(name, present));
    } else {
      map.put(
          name,
          value instanceof Enum<?> constant ? constant.name().toLowerCase(Locale.ROOT) : value);
    }
    return this;
  }

  private <T> Optional<T> get(String name, Class<T> type) {
    return Optional.ofNullable(map.get(name)).filter(type::isInstance).map(type::cast);
  }

  Optional<String> text(String name) {
    return get(name, String.class);
  }

  Optional<Long> number(String name) {
    return get(name, Long.class);
  }

  Optional<Boolean> flag(String name) {
    return get(name, Boolean.class);
  }

  /** For flags that releases omit unless they are true. */
  boolean isSet(String name) {
    return flag(name).orElse(false);
  }

  <E extends Enum<E>> Optional<E> constant(String name, Class<E> type) {
    return text(name)
        .flatMap(text ->
            Stream.of(type.getEnumConstants())
                .filter(each -> each.name().equalsIgnoreCase(text))
                .findFirst());
  }

  ReportFields child(String name) {
    return map.get(name) instanceof Map<?, ?> nested ? of(nested) : new ReportFields();
  }

  List<String> texts(String name) {
    return items(name).filter(String.class::isInstance).map(String.class::cast).toList();
  }

  List<ReportFields> children(String name) {
    return items(name)
        .flatMap(item ->
            item instanceof Map<?, ?> nested ? Stream.of(of(nested)) : Stream.<ReportFields>empty())
        .toList();
  }

  private Stream<?> items(String name) {
    return map.get(name) instanceof List<?> list ? list.stream() : Stream.empty();
  }
}
