package io.quorate.torch.archive;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.List;
import java.util.Optional;

/**
 * Reads the marks with which a program reports invalid indices. The marks are a matrix of 64-bit
 * integers, with a column for each guard. An entry is 0, or the invalid value.
 */
public final class IndexGuards {
  /**
   * An invalid value.
   *
   * @param knowsRow false if the value may belong to any row of the batch
   */
  public record Violation(String message, boolean knowsRow) {}

  private final List<Violation> guards;

  public IndexGuards(Manifest manifest) {
    this.guards =
        manifest.sections("guard").stream()
            .map(guard -> new Violation(guard.text("name"), guard.flag("knowsRow")))
            .toList();
  }

  /** The shape of the marks, as a program returns them for {@code rows}. */
  public TensorSpec marks() {
    return new TensorSpec("marks", ElementType.INT64, "rows " + columns());
  }

  private int columns() {
    return Math.max(1, guards.size());
  }

  /** A violation in some rows of the marks, and preferably one that knows its row. */
  public Optional<Violation> find(MemorySegment marks, int from, int rows) {
    Optional<Violation> found = Optional.empty();
    for (long row = from; row < from + rows; row++) {
      for (int i = 0; i < guards.size(); i++) {
        long value = marks.getAtIndex(ValueLayout.JAVA_LONG, row * columns() + i);
        if (value != 0 && (found.isEmpty() || guards.get(i).knowsRow())) {
          String message = guards.get(i).message().replace("{}", Long.toString(value));
          found = Optional.of(new Violation(message, guards.get(i).knowsRow()));
          if (guards.get(i).knowsRow()) {
            return found;
          }
        }
      }
    }
    return found;
  }
}
