package io.quorate.jackson;

import tools.jackson.core.JacksonException;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** Recognizes the stored keys of an earlier form of a key type. */
record ChangedKeyDetector(JsonMapper mapper, JavaType type) {
  /** Returns whether {@code stored} differs from the JSON that this type writes for it. */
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
      return !present.equals(former);
    } catch (JacksonException otherType) {
      return true;
    }
  }
}
