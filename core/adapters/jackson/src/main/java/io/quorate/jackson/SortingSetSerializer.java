package io.quorate.jackson;

import java.io.StringWriter;
import java.util.AbstractMap;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import tools.jackson.core.JsonGenerator;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.BeanProperty;
import tools.jackson.databind.JacksonModule;
import tools.jackson.databind.SerializationConfig;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.jsontype.TypeSerializer;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.ser.ValueSerializerModifier;
import tools.jackson.databind.ser.jdk.CollectionSerializer;
import tools.jackson.databind.type.CollectionType;

/** Writes the elements of each set in the order of their JSON texts. */
final class SortingSetSerializer extends ValueSerializer<Collection<?>> {
  private final ValueSerializer<Object> plain;

  @SuppressWarnings("unchecked") // The serializer of a collection takes any collection.
  private SortingSetSerializer(ValueSerializer<?> plain) {
    this.plain = (ValueSerializer<Object>) plain;
  }

  static JacksonModule module() {
    return new SimpleModule("quorate-sorted-sets").setSerializerModifier(new Modifier());
  }

  @Override
  public ValueSerializer<?> createContextual(SerializationContext context, BeanProperty property) {
    return new SortingSetSerializer(context.handleSecondaryContextualization(plain, property));
  }

  @Override
  public boolean isEmpty(SerializationContext context, Collection<?> values) {
    return values.isEmpty();
  }

  @Override
  public void serialize(Collection<?> values, JsonGenerator out, SerializationContext context) {
    plain.serialize(sorted(values, context), out, context);
  }

  @Override
  public void serializeWithType(
      Collection<?> values, JsonGenerator out, SerializationContext context, TypeSerializer types) {
    plain.serializeWithType(sorted(values, context), out, context, types);
  }

  private Collection<?> sorted(Collection<?> values, SerializationContext context) {
    if (!(values instanceof Set<?>)) {
      return values;
    }
    if (values.size() < 2) {
      // Sorting writes each element once more, which would double the work at each level.
      return new LinkedHashSet<>(values);
    }
    List<Map.Entry<String, Object>> texts = new ArrayList<>();
    for (Object value : values) {
      StringWriter text = new StringWriter();
      try (JsonGenerator out = context.tokenStreamFactory().createGenerator(context, text)) {
        context.writeValue(out, value);
      }
      texts.add(new AbstractMap.SimpleEntry<>(text.toString(), value));
    }
    texts.sort(Map.Entry.comparingByKey());
    Set<Object> sorted = new LinkedHashSet<>();
    texts.forEach(entry -> sorted.add(entry.getValue()));
    return sorted;
  }

  private static final class Modifier extends ValueSerializerModifier {
    private static final long serialVersionUID = 1;

    @Override
    public ValueSerializer<?> modifyCollectionSerializer(
        SerializationConfig config,
        CollectionType type,
        BeanDescription.Supplier description,
        ValueSerializer<?> plain) {
      // Jackson's serializer of an EnumSet does not accept the sorted copy.
      return new SortingSetSerializer(
          type.isTypeOrSubTypeOf(EnumSet.class)
              ? new CollectionSerializer(type.getContentType(), false, null, null)
              : plain);
    }
  }
}
