package io.quorate.resilience;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.DoubleSupplier;
import java.util.stream.Stream;

/**
 * A metric of one component, which can be read at any time from any thread.
 *
 * @param name dotted, lower case, with the unit last unless the metric is a count
 * @param tags distinguish metrics with the same name; sorted
 * @param value reads the metric; cheap, never blocks
 */
public record Figure(String name, Kind kind, Map<String, String> tags, DoubleSupplier value) {
  /** The kind of a metric. */
  public enum Kind {
    /** Counts since the component was created; never decreases. */
    COUNTER,
    /** Increases and decreases. */
    GAUGE
  }

  public Figure {
    Checks.name(name);
    Objects.requireNonNull(kind, "kind");
    Objects.requireNonNull(value, "value");
    tags = Collections.unmodifiableMap(new TreeMap<>(tags));
  }

  /** A value that only increases; {@code tags} are keys, each followed by its value. */
  public static Figure counter(String name, DoubleSupplier value, String... tags) {
    return new Figure(name, Kind.COUNTER, paired(tags), value);
  }

  /** A value that increases and decreases; {@code tags} are keys, each followed by its value. */
  public static Figure gauge(String name, DoubleSupplier value, String... tags) {
    return new Figure(name, Kind.GAUGE, paired(tags), value);
  }

  /** Reads the current value. */
  public double read() {
    return value.getAsDouble();
  }

  /** The metrics of a component that guards may share; equal to those of its earlier calls. */
  static List<Figure> of(Object component, Figure... figures) {
    return Stream.of(figures)
        .map(is -> new Figure(is.name, is.kind, is.tags, new Reading(component, is.value)))
        .toList();
  }

  /** Equal for one component, since the figure's name and tags identify the value. */
  private record Reading(Object component, DoubleSupplier value) implements DoubleSupplier {
    @Override
    public double getAsDouble() {
      return value.getAsDouble();
    }

    @Override
    public boolean equals(Object other) {
      return other instanceof Reading that && component == that.component;
    }

    @Override
    public int hashCode() {
      return 0; // the name and the tags of the figure spread its hash
    }
  }

  private static Map<String, String> paired(String[] tags) {
    if (tags.length % 2 != 0) {
      throw new IllegalArgumentException("tags must be keys and values, was " + tags.length);
    }
    Map<String, String> paired = new TreeMap<>();
    for (int i = 0; i < tags.length; i += 2) {
      paired.put(tags[i], tags[i + 1]);
    }
    return paired;
  }
}
