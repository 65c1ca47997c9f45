package io.quorate.replication.training.core;

import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The data of a run, and the values that the application has computed from it. Immutable.
 *
 * @param data the description of the batches
 * @param listing the pinned settings that are too long for the description
 * @param preprocessing empty until a node has fitted it, and for a run without preprocessing
 */
public record RunInputs(
    String data,
    Map<String, String> listing,
    long stepsPerEpoch,
    Optional<Map<String, String>> preprocessing) {
  /** The limit for the characters of the listing, and of the preprocessing. */
  public static final int MAX_CHARS = 128 << 10;

  public RunInputs {
    listing = bounded("the listing of the batches", listing);
    preprocessing = preprocessing.map(values -> bounded("the fitted preprocessing", values));
  }

  private static Map<String, String> bounded(String name, Map<String, String> values) {
    long chars = 0;
    for (Map.Entry<String, String> entry : values.entrySet()) {
      String value = Objects.requireNonNull(entry.getValue(), name + " has a null value");
      chars += entry.getKey().length() + value.length();
    }
    if (chars > MAX_CHARS) {
      throw new IllegalArgumentException(
          name + " must have at most " + MAX_CHARS + " characters, had " + chars);
    }
    return Collections.unmodifiableMap(new TreeMap<>(values));
  }

  /** The argument for {@code BatchSource.pinnedTo}. */
  public Map<String, String> pinned() {
    Map<String, String> all = new TreeMap<>(listing);
    all.putAll(DataDescription.pinned(data));
    return all;
  }

  public RunInputs withPreprocessing(Optional<Map<String, String>> values) {
    return new RunInputs(data, listing, stepsPerEpoch, values);
  }
}
