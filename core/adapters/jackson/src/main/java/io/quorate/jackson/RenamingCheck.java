package io.quorate.jackson;

import io.quorate.core.argument.Text;
import io.quorate.core.codec.MalformedException;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Refuses one stored value if an object in it lacks a field, and has an unknown one that may be the
 * former name of that field. Not thread-safe.
 */
final class RenamingCheck {
  private final StoredJson json;
  private final AliasRecorder aliases;
  private final BooleanSupplier isMismatched;

  /** A missing and an unknown field of the class that has {@code fields}. */
  private record Suspicion(String missing, String unknown, List<String> fields) {}

  /** Keeps a long list from being read again for each of its elements. */
  private final Set<Suspicion> refuted = new HashSet<>();

  /**
   * Creates the check of one value.
   *
   * @param isMismatched returns whether the stored tree, which this check changes for a moment, has
   *     a value that does not fit the type of its field
   */
  RenamingCheck(StoredJson json, AliasRecorder aliases, BooleanSupplier isMismatched) {
    this.json = json;
    this.aliases = aliases;
    this.isMismatched = isMismatched;
  }

  /** Checks {@code stored} against its known part, which must include the null fields. */
  void check(JsonNode stored, JsonNode known) {
    if (stored.isArray() && known.isArray()) {
      for (int i = 0; i < stored.size(); i++) {
        JsonNode element = stored.get(i);
        StoredJson.counterpart(element, i, known).ifPresent(its -> check(element, its));
      }
    } else if (stored instanceof ObjectNode object) {
      for (Map.Entry<String, JsonNode> field : known.properties()) {
        storedName(field.getKey(), stored, known)
            .ifPresentOrElse(
                name -> check(stored.get(name), field.getValue()),
                () -> requireNotRenamed(field.getKey(), object, known));
      }
    }
  }

  private Optional<String> storedName(String field, JsonNode stored, JsonNode known) {
    if (stored.has(field)) {
      return Optional.of(field);
    }
    // An alias that is unknown somewhere may belong to a field of that name in another class.
    return aliases.of(field).stream()
        .filter(alias -> stored.has(alias) && !known.has(alias))
        .filter(alias ->
            !json.unknownNames().contains(alias) || stored.get(alias).equals(known.get(field)))
        .findFirst();
  }

  private void requireNotRenamed(String missing, ObjectNode stored, JsonNode known) {
    for (String name : List.copyOf(stored.propertyNames())) {
      boolean isUnknown = !known.has(name) && json.unknownNames().contains(name);
      if (isUnknown && !stored.get(name).isNull() && fits(name, missing, stored, known)) {
        throw refusal(missing, name);
      }
    }
  }

  private boolean fits(String unknown, String missing, ObjectNode stored, JsonNode known) {
    Suspicion suspicion = new Suspicion(missing, unknown, List.copyOf(known.propertyNames()));
    if (refuted.contains(suspicion)) {
      return false;
    }
    stored.set(missing, stored.get(unknown));
    boolean isMismatchedWithIt = isMismatched.getAsBoolean();
    stored.remove(missing);
    if (isMismatchedWithIt && !isMismatched.getAsBoolean()) {
      refuted.add(suspicion);
      return false;
    }
    return true;
  }

  private MalformedException refusal(String missing, String unknown) {
    String quoted = Text.quote(unknown);
    return new MalformedException(
        "cannot read "
            + json.type()
            + " from JSON: it lacks the field "
            + Text.quote(missing)
            + ", and has the unknown field "
            + quoted
            + ". If that field was renamed, add @JsonAlias("
            + quoted
            + ") to the new one. If it was removed, add @JsonIgnoreProperties("
            + quoted
            + ") to its class. If it is new, update this program");
  }
}
