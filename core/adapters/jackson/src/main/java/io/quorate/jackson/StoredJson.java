package io.quorate.jackson;

import io.quorate.core.argument.Text;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.databind.util.RawValue;

/**
 * Compares a stored value with its known part: the JSON that this program writes after reading it.
 *
 * @param type names the class in errors
 * @param unknownNames the names that Jackson has found no field, alias or annotation for
 */
record StoredJson(String type, Set<String> unknownNames) {
  private static final JsonNodeFactory NODES = JsonNodeFactory.instance;

  /** Parses {@code json}. Numbers keep their text, so that writing them again changes no digit. */
  static JsonNode parse(JsonMapper mapper, byte[] json) {
    try (JsonParser parser = mapper.createParser(json)) {
      parser.nextToken();
      return parse(parser);
    }
  }

  private static JsonNode parse(JsonParser parser) {
    switch (parser.currentToken()) {
      case START_OBJECT:
        ObjectNode object = NODES.objectNode();
        for (String name = parser.nextName(); name != null; name = parser.nextName()) {
          parser.nextToken();
          object.set(name, parse(parser));
        }
        return object;
      case START_ARRAY:
        ArrayNode array = NODES.arrayNode();
        while (parser.nextToken() != JsonToken.END_ARRAY) {
          array.add(parse(parser));
        }
        return array;
      case VALUE_NUMBER_INT, VALUE_NUMBER_FLOAT:
        return NODES.rawValueNode(new RawValue(parser.getString()));
      case VALUE_TRUE, VALUE_FALSE:
        return NODES.booleanNode(parser.getBooleanValue());
      case VALUE_NULL:
        return NODES.nullNode();
      default:
        return NODES.stringNode(parser.getString());
    }
  }

  /** Returns whether {@code stored} has no known field, though a primitive is always written. */
  boolean isOfAnotherType(JsonNode stored, JsonNode known) {
    return unknownNames.containsAll(stored.propertyNames())
        && known.properties().stream()
            .anyMatch(field -> !stored.has(field.getKey()) && isDefault(field.getValue()));
  }

  private static boolean isDefault(JsonNode value) {
    return !value.isContainer() && List.of("0", "0.0", "false").contains(value.toString());
  }

  /** The element of {@code known} that was read from {@code stored}. A set may have a new order. */
  static Optional<JsonNode> counterpart(JsonNode stored, int index, JsonNode known) {
    for (int i = 0; i < known.size() && stored.isContainer(); i++) {
      JsonNode candidate = known.get((index + i) % known.size());
      if (stored.properties().stream()
          .filter(field -> !field.getValue().isContainer() && candidate.has(field.getKey()))
          .allMatch(field -> field.getValue().equals(candidate.get(field.getKey())))) {
        return Optional.of(candidate);
      }
    }
    return Optional.empty();
  }

  /**
   * Copies the unknown fields of {@code stored} to the same places in {@code next}. A null is left
   * out: under the new name of a renamed field, it would hide a value under the former name.
   */
  void copyUnknownFields(JsonNode stored, JsonNode known, JsonNode next) {
    if (stored.isArray() && known.isArray() && next.isArray()) {
      copyToElements(stored, known, next);
    } else if (next instanceof ObjectNode object) {
      for (Map.Entry<String, JsonNode> field : stored.properties()) {
        String name = field.getKey();
        if (known.has(name) && next.has(name)) {
          copyUnknownFields(field.getValue(), known.get(name), next.get(name));
        } else if (!known.has(name) && !next.has(name) && isSetAndUnknown(field)) {
          object.set(name, field.getValue());
        }
      }
    }
  }

  private boolean isSetAndUnknown(Map.Entry<String, JsonNode> field) {
    return unknownNames.contains(field.getKey()) && !field.getValue().isNull();
  }

  private static boolean isSetIn(JsonNode element, String name) {
    return element.findValues(name).stream().anyMatch(value -> !value.isNull());
  }

  /** An element has no identity, so only an unchanged element can get its fields back. */
  private void copyToElements(JsonNode stored, JsonNode known, JsonNode next) {
    List<JsonNode> unmatched = new ArrayList<>(next.values());
    Optional<String> homeless = Optional.empty();
    for (int i = 0; i < stored.size(); i++) {
      JsonNode element = stored.get(i);
      JsonNode read = counterpart(element, i, known).orElse(element);
      int place = unmatched.indexOf(read);
      if (place >= 0) {
        copyUnknownFields(element, read, unmatched.remove(place));
      } else if (homeless.isEmpty()) {
        homeless = unknownNames.stream().filter(name -> isSetIn(element, name)).findFirst();
      }
    }
    // Without a new element, the missing one was removed, not changed.
    if (homeless.isPresent() && !unmatched.isEmpty()) {
      String quoted = Text.quote(homeless.get());
      throw new IllegalArgumentException(
          "cannot write "
              + type
              + ": a changed element of a list would lose the unknown field "
              + quoted
              + ". Write it from a program that has the field. If the field was removed, add"
              + " @JsonIgnoreProperties("
              + quoted
              + ") to its class");
    }
  }
}
