package io.quorate.replication.data;

import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Checks that the files of one table agree on their columns. Not thread-safe. */
final class TableColumnChecker {
  /** A property of the first file that has it. */
  private record First<T>(T value, String file) {}

  private final Map<String, First<String>> kinds = new TreeMap<>();
  private Optional<First<List<String>>> header = Optional.empty();

  /** For each column, the highest minimum and the lowest maximum of its row groups. */
  private final Map<String, IndexedFormat.Range> overlaps = new TreeMap<>();

  private boolean hasStatistics;

  void addRanges(Optional<Map<String, IndexedFormat.Range>> ranges) {
    hasStatistics |= ranges.isPresent();
    ranges
        .orElse(Map.of())
        .forEach((name, own) -> overlaps.merge(name, own, IndexedFormat.Range::overlap));
  }

  /**
   * The number of columns for which each reader holds a page. It is 0 if the format has no
   * statistics, or if they show that the table is sorted.
   */
  int bufferedColumns() {
    boolean isSorted = overlaps.values().stream().anyMatch(range -> range.min() > range.max());
    return hasStatistics && !isSorted ? kinds.size() : 0;
  }

  /** Refuses a file in which a column has another kind of values than in earlier files. */
  void requireKinds(String file, Map<String, String> columns) throws IOException {
    for (Map.Entry<String, String> own : columns.entrySet()) {
      First<String> first =
          kinds.computeIfAbsent(own.getKey(), any -> new First<>(own.getValue(), file));
      if (!first.value.equals(own.getValue())) {
        throw new IOException(
            String.format(
                Locale.ROOT,
                "column %s has %s in %s, but %s in %s: write all files with one type",
                own.getKey(),
                first.value,
                first.file,
                own.getValue(),
                file));
      }
    }
  }

  /** Refuses a file whose header differs from earlier ones. A file without a header passes. */
  void requireOrder(String file, List<String> names) throws IOException {
    if (names.isEmpty()) {
      return;
    }
    First<List<String>> first = header.orElse(new First<>(names, file));
    header = Optional.of(first);
    if (!first.value.equals(names)) {
      throw new IOException(
          String.format(
                  Locale.ROOT,
                  "%s has the columns %s, but %s has %s: read them with ExampleFormat.csvByName, or"
                      + " write",
                  file,
                  names,
                  first.file,
                  first.value)
              + " all files with one header");
    }
  }
}
