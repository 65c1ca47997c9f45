package io.quorate.parquet;

import io.quorate.replication.data.DataFolder;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.parquet.schema.LogicalTypeAnnotation.TimeUnit;

/**
 * The units of the timestamps in a folder, as its first files have them. A timestamp may be read as
 * its stored integer only if all files count in one unit. Thread-safe.
 */
final class TimeUnits {
  /** Refuses a unit of one file that differs from that of its folder. */
  interface Check {
    void require(String column, TimeUnit unit);
  }

  private record First(String file, TimeUnit unit) {}

  private final DataFolder folder;
  private final List<String> chosen;
  private final Map<String, Optional<First>> byColumn = new HashMap<>();

  TimeUnits(DataFolder folder, List<String> chosen) {
    this.folder = folder;
    this.chosen = chosen;
  }

  boolean isOf(DataFolder other) {
    return folder.equals(other);
  }

  synchronized void require(String file, String column, TimeUnit unit) {
    Optional<First> first = byColumn.computeIfAbsent(column, this::first);
    if (first.isPresent() && first.get().unit != unit) {
      throw new IllegalArgumentException(
          "column %s counts %s in %s, but %s in %s: read timestamps with instant, or write all"
                  .formatted(column, first.get().unit, first.get().file, unit, file)
              + " files with one unit");
    }
  }

  private Optional<First> first(String column) {
    try {
      for (String file : folder.files().stream().sorted().toList()) {
        Columns columns = Footer.read(new FolderFile(folder, file), chosen).columns();
        Optional<TimeUnit> unit = columns.find(column).flatMap(at -> at.leaves().get(0).unit());
        if (unit.isPresent()) {
          return Optional.of(new First(file, unit.get()));
        }
      }
      return Optional.empty();
    } catch (IOException e) {
      throw new UncheckedIOException("the unit of " + column + " is unknown: " + e.getMessage(), e);
    }
  }
}
