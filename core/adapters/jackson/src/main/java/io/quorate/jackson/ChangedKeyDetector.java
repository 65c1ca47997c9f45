package io.quorate.jackson;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.util.stream.IntStream;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Recognizes the stored keys of an earlier form of a key type. */
record ChangedKeyDetector(JsonMapper mapper, JavaType type) {
  /** Returns whether {@code stored} lacks a field that is now written, or has a renamed one. */
  boolean isOfEarlierForm(byte[] stored) {
    JsonNode former;
    try {
      former = mapper.readTree(stored);
    } catch (JacksonException keyOfView) {
      return false;
    }
    try {
      Object key = mapper.readValue(stored, type);
      JsonNode present = mapper.readTree(mapper.writerFor(type).writeValueAsBytes(key));
      return !present.equals(former) && !hasOnlyNewerFields(former, withAbsentFields(key));
    } catch (JacksonException otherType) {
      return true;
    }
  }

  private JsonNode withAbsentFields(Object key) {
    JsonMapper complete =
        mapper
            .rebuild()
            .changeDefaultPropertyInclusion(all ->
                JsonInclude.Value.construct(JsonInclude.Include.ALWAYS, JsonInclude.Include.ALWAYS))
            .build();
    return mapper.readTree(complete.writerFor(type).writeValueAsBytes(key));
  }

  /** An unknown field beside an absent one counts as renamed. */
  private static boolean hasOnlyNewerFields(JsonNode stored, JsonNode known) {
    if (stored.isArray() && known.isArray() && stored.size() == known.size()) {
      return IntStream.range(0, stored.size())
          .allMatch(i -> hasOnlyNewerFields(stored.get(i), known.get(i)));
    } else if (!stored.isObject() || !known.isObject()) {
      return stored.equals(known);
    }
    boolean hasUnknown = !known.propertyNames().containsAll(stored.propertyNames());
    return known.properties().stream()
        .allMatch(field ->
            stored.has(field.getKey())
                ? hasOnlyNewerFields(stored.get(field.getKey()), field.getValue())
                : field.getValue().isNull() && !hasUnknown);
  }
}
