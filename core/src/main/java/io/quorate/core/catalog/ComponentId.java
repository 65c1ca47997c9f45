package io.quorate.core.catalog;

import io.quorate.core.argument.Text;
import java.util.Objects;

/**
 * The name of a component, the same on all nodes of a cluster.
 *
 * @param kind such as {@code quorum}, {@code sharded}, {@code group} for a state machine, or {@code
 *     view} for a store in the coordination group
 * @since 0.2.0
 */
public record ComponentId(String kind, String name) implements Comparable<ComponentId> {
  public ComponentId {
    Text.requireName("kind", kind);
    Objects.requireNonNull(name, "name");
  }

  /** Parses the form {@code KIND/NAME}. */
  public static ComponentId parse(String text) {
    int slash = text.indexOf('/');
    if (slash < 0) {
      throw new IllegalArgumentException(
          "component must have the form KIND/NAME, was " + Text.quote(text));
    }
    return new ComponentId(text.substring(0, slash), text.substring(slash + 1));
  }

  @Override
  public int compareTo(ComponentId other) {
    return toString().compareTo(other.toString());
  }

  /** The form {@code KIND/NAME}. */
  @Override
  public String toString() {
    return kind + "/" + name;
  }
}
