package io.quorate.jackson;

import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Supplier;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.json.JsonMapper;

/**
 * Compares one value with the copy that was read from its JSON. Objects are compared by their
 * fields, since {@code equals} may be missing or may compare only an id. Not thread-safe.
 */
final class JsonRoundTripCheck {
  private static final String REMEDY =
      ". Use a record, @JsonProperty or @JsonTypeInfo, or exclude the field with transient or"
          + " @JsonIgnore";

  private final BeanFieldRecorder beans;
  private final JsonMapper mapper;

  /** The objects that are being compared, so that a back reference ends the descent. */
  private final Set<Object> open = Collections.newSetFromMap(new IdentityHashMap<>(4));

  JsonRoundTripCheck(BeanFieldRecorder beans, JsonMapper mapper) {
    this.beans = beans;
    this.mapper = mapper;
  }

  /**
   * The path to the first difference, its kind and a remedy, without values; empty if there is
   * none.
   *
   * @param type the declared type, which is resolved only if an order or a comparator differs
   */
  Optional<String> difference(Object written, Object read, Supplier<JavaType> type) {
    Supplier<JavaType> content = () -> contentOf(type.get());
    if (written == read || written == null && isEmpty(read)) {
      return Optional.empty();
    } else if (written == null) {
      return Optional.of(
          " would not be read as null. Nulls are omitted, so remove the field's default value, or"
              + " add @JsonInclude(ALWAYS)");
    } else if (read == null) {
      return Optional.of(" would be read as null" + REMEDY);
    } else if (written instanceof Optional<?> one && read instanceof Optional<?> other) {
      return difference(one.orElse(null), other.orElse(null), content);
    } else if (written instanceof Map<?, ?> one && read instanceof Map<?, ?> other) {
      return ofMaps(one, other, content).or(() -> CollectionOrderCheck.loss(one, other, type));
    } else if (written instanceof Set<?> one && read instanceof Collection<?> other) {
      return ofElements(sorted(one), sorted(other), content)
          .or(() -> CollectionOrderCheck.loss(one, other, type, this::json));
    } else if (written instanceof Collection<?> one && read instanceof Collection<?> other) {
      return CollectionOrderCheck.comparatorLoss(one, other, type)
          .or(() -> ofElements(one, other, content));
    } else if (written instanceof Object[] one && read instanceof Object[] other) {
      return ofElements(Arrays.asList(one), Arrays.asList(other), content);
    }
    Optional<List<BeanFieldRecorder.State>> fields = beans.of(written.getClass());
    if (fields.isEmpty() && Objects.deepEquals(written, read)) {
      return Optional.empty();
    } else if (written instanceof Number && read instanceof Number) {
      // JSON has one type of number, so a field of type Object may get another class.
      return written.toString().equals(read.toString())
          ? Optional.empty()
          : Optional.of(
              " would be read with another value. Declare it as a "
                  + written.getClass().getSimpleName()
                  + ", since JSON does not record the class of a number");
    } else if (written.getClass() != read.getClass()) {
      return Optional.of(
          " is a "
              + written.getClass().getName()
              + ", but would be read as a "
              + read.getClass().getName()
              + REMEDY);
    }
    // A class with a serializer of its own defines its state by its JSON.
    return fields.isPresent()
        ? ofFields(fields.get(), written, read, type)
        : changedUnless(json(written).equals(json(read)));
  }

  private JavaType contentOf(JavaType container) {
    JavaType content = container.getContentType();
    return content == null ? container.containedTypeOrUnknown(0) : content;
  }

  private JavaType typeOf(Field field, JavaType owner) {
    JavaType declaring = owner.findSuperType(field.getDeclaringClass());
    return declaring == null
        ? mapper.constructType(field.getGenericType())
        : mapper
            .getTypeFactory()
            .resolveMemberType(field.getGenericType(), declaring.getBindings());
  }

  private static boolean isEmpty(Object value) {
    return value instanceof Optional<?> optional && optional.isEmpty()
        || value instanceof Collection<?> elements && elements.isEmpty()
        || value instanceof Map<?, ?> map && map.isEmpty();
  }

  private static Optional<String> changedUnless(boolean same) {
    return same ? Optional.empty() : Optional.of(" would be read with another value" + REMEDY);
  }

  private String json(Object value) {
    return mapper.writeValueAsString(value);
  }

  private List<Object> sorted(Collection<?> elements) {
    SortedMap<String, List<Object>> byText = new TreeMap<>();
    elements.forEach(
        each -> byText.computeIfAbsent(json(each), text -> new ArrayList<>()).add(each));
    return byText.values().stream().flatMap(List::stream).toList();
  }

  private Optional<String> ofMaps(Map<?, ?> written, Map<?, ?> read, Supplier<JavaType> type) {
    Optional<String> found = changedUnless(written.size() == read.size());
    for (Iterator<? extends Map.Entry<?, ?>> entries = written.entrySet().iterator();
        found.isEmpty() && entries.hasNext(); ) {
      Map.Entry<?, ?> entry = entries.next();
      found =
          read.containsKey(entry.getKey())
              ? difference(entry.getValue(), read.get(entry.getKey()), type).map("[]"::concat)
              : Optional.of(" would be read with other keys" + REMEDY);
    }
    return found;
  }

  private Optional<String> ofElements(
      Collection<?> written, Collection<?> read, Supplier<JavaType> type) {
    Optional<String> found = changedUnless(written.size() == read.size());
    Iterator<?> copies = read.iterator();
    for (Iterator<?> elements = written.iterator(); found.isEmpty() && elements.hasNext(); ) {
      found = difference(elements.next(), copies.next(), type).map("[]"::concat);
    }
    return found;
  }

  private Optional<String> ofFields(
      List<BeanFieldRecorder.State> fields, Object written, Object read, Supplier<JavaType> type) {
    if (open.add(written)) {
      for (BeanFieldRecorder.State state : fields) {
        Optional<String> found =
            ofField(state, written, read, () -> typeOf(state.field(), type.get()));
        if (found.isPresent()) {
          return Optional.of("." + state.field().getName() + found.get());
        }
      }
      open.remove(written);
    }
    return Optional.empty();
  }

  private Optional<String> ofField(
      BeanFieldRecorder.State state, Object written, Object read, Supplier<JavaType> type) {
    if (!state.isReadable()) {
      return state.isWritten()
          ? changedUnless(written.equals(read) || json(written).equals(json(read)))
          : Optional.of(" is not written" + REMEDY);
    }
    try {
      return difference(state.field().get(written), state.field().get(read), type);
    } catch (IllegalAccessException e) {
      throw new AssertionError("an accessible field cannot be read: " + state.field(), e);
    }
  }
}
