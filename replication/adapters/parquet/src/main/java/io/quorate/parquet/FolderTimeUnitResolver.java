package io.quorate.parquet;

import io.quorate.replication.data.DataFolder;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.apache.parquet.schema.LogicalTypeAnnotation.TimeUnit;

/**
 * The units of the timestamps and durations in a folder, as declared by the folder's first files. A
 * timestamp may be read as its stored integer only if all files count in one unit. Thread-safe.
 */
final class FolderTimeUnitResolver {
  /** Compares the units of one file with those of its folder. */
  interface Check {
    void require(String column, TimeUnit unit);

    /** The unit in which the folder's first file counts a duration, as pandas uses it for all. */
    ChronoUnit durationUnit(String column, ChronoUnit own);
  }

  private record First<U>(String file, U unit) {}

  private final DataFolder folder;
  private final List<String> chosen;
  private final Map<String, Optional<First<TimeUnit>>> byColumn = new HashMap<>();
  private final Map<String, Optional<First<ChronoUnit>>> durations = new HashMap<>();

  FolderTimeUnitResolver(DataFolder folder, List<String> chosen) {
    this.folder = folder;
    this.chosen = chosen;
  }

  boolean isOf(DataFolder other) {
    return folder.equals(other);
  }

  Check checkOf(String file) {
    return new Check() {
      @Override
      public void require(String column, TimeUnit unit) {
        requireUnit(file, column, unit);
      }

      @Override
      public ChronoUnit durationUnit(String column, ChronoUnit own) {
        return firstDuration(column).map(First::unit).orElse(own);
      }
    };
  }

  private synchronized Optional<First<ChronoUnit>> firstDuration(String column) {
    return durations.computeIfAbsent(column, any -> first(column, LeafColumn::duration));
  }

  private synchronized void requireUnit(String file, String column, TimeUnit unit) {
    Optional<First<TimeUnit>> first =
        byColumn.computeIfAbsent(column, any -> first(column, LeafColumn::unit));
    if (first.isPresent() && first.get().unit != unit) {
      throw new IllegalArgumentException(
          "column %s counts %s in %s, but %s in %s: read timestamps with instant, or write all"
                  .formatted(column, first.get().unit, first.get().file, unit, file)
              + " files with one unit");
    }
  }

  private <U> Optional<First<U>> first(String column, Function<LeafColumn, Optional<U>> unitOf) {
    try {
      for (String file : folder.files().stream().sorted().toList()) {
        ColumnProjection columns =
            ProjectedFooter.read(new FolderFile(folder, file), chosen).columns();
        Optional<U> unit = columns.find(column).flatMap(at -> unitOf.apply(at.leaves().get(0)));
        if (unit.isPresent()) {
          return Optional.of(new First<>(file, unit.get()));
        }
      }
      return Optional.empty();
    } catch (IOException e) {
      throw new UncheckedIOException("the unit of " + column + " is unknown: " + e.getMessage(), e);
    }
  }
}
