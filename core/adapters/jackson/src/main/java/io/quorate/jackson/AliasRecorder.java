package io.quorate.jackson;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.DeserializationConfig;
import tools.jackson.databind.PropertyName;
import tools.jackson.databind.deser.BeanDeserializerBuilder;
import tools.jackson.databind.deser.ValueDeserializerModifier;

/** Records the aliases of the fields of all classes that a mapper has read. Thread-safe. */
final class AliasRecorder extends ValueDeserializerModifier {
  private static final long serialVersionUID = 1;

  private final transient Map<String, Set<String>> aliases = new ConcurrentHashMap<>();

  /** The former names of the fields called {@code field}. */
  Set<String> of(String field) {
    return aliases.getOrDefault(field, Set.of());
  }

  @Override
  public BeanDeserializerBuilder updateBuilder(
      DeserializationConfig config,
      BeanDescription.Supplier description,
      BeanDeserializerBuilder builder) {
    builder
        .getProperties()
        .forEachRemaining(property -> add(property.getName(), property.findAliases(config)));
    return builder;
  }

  private void add(String field, List<PropertyName> names) {
    for (PropertyName name : names) {
      aliases.computeIfAbsent(field, _ -> ConcurrentHashMap.newKeySet()).add(name.getSimpleName());
    }
  }
}
