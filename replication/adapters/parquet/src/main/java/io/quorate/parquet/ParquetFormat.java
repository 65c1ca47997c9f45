package io.quorate.parquet;

import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.IndexedFormat;
import java.io.IOException;
import java.lang.ref.WeakReference;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.WeakHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Examples in Parquet files: one for each row, made from the columns that the caller names.
 * Thread-safe.
 *
 * <p>Columns are read page by page. Between two windows, all shards together keep pages of at most
 * {@code maxBytes}, and read the others again. Opening a table reads a sample of the columns,
 * unless an interleave is set.
 *
 * <p>Files may mix types of numbers, and units of timestamps and durations. A column that has only
 * nulls in a file matches any type. Other differences fail the start with the names of both files.
 * A field may be inside a list of structs, and a map is read as the two lists {@code name.key} and
 * {@code name.value}.
 *
 * <p>No pass counts the rows, so {@code withMaxBroken} does not apply. Seeks are slow in text
 * without a dictionary, and in lists without a page index. Brotli, LZO and Hadoop's LZ4 need their
 * libraries. The codecs need Hadoop's shaded client jars, but no Hadoop file system is used.
 * Encrypted files are not supported.
 */
public final class ParquetFormat<E> implements IndexedFormat<E> {
  private static final Logger log = LoggerFactory.getLogger(ParquetFormat.class);

  /** The most footers that are read again to find the columns that form a table's groups. */
  private static final int MAX_SAMPLED_FOOTERS = 64;

  /** A smaller row group with few labels takes so few bytes that it may look sorted. */
  private static final int MIN_JUDGED_ROWS = 4_096;

  private final List<String> columns;

  /** The columns that must be in random order: the label, or else all. */
  private final List<String> mixed;

  private final Parser<ParquetRow, E> parser;

  /** The units of the folder that was read last; empty again when files are counted. */
  private volatile Optional<FolderTimeUnitResolver> units = Optional.empty();

  /** The footers that open readers share. Each footer refers to its own key. */
  private final Map<FolderFile, WeakReference<ProjectedFooter>> footers =
      Collections.synchronizedMap(new WeakHashMap<>());

  private ParquetFormat(List<String> columns, List<String> mixed, Parser<ParquetRow, E> parser) {
    this.columns = List.copyOf(columns);
    this.mixed = List.copyOf(mixed);
    this.parser = Objects.requireNonNull(parser, "parser");
    if (columns.isEmpty() || Set.copyOf(columns).size() < columns.size()) {
      throw new IllegalArgumentException(
          "columns must be at least one name, each once, were " + columns);
    }
  }

  /**
   * A format that reads only {@code columns}, which each file must have. A name may also be a field
   * of a struct, such as {@code user.age}, or a partition column in folder names such as {@code
   * label=7}.
   *
   * @param parser a pure function; an exception fails the work that reads the row
   * @throws IllegalArgumentException if there are no columns, or one is named twice
   */
  public static <E> ParquetFormat<E> of(List<String> columns, Parser<ParquetRow, E> parser) {
    return new ParquetFormat<>(columns, columns, parser);
  }

  /**
   * The same format with a known label. Other columns that only ascend, such as an id or a date,
   * then do not make a table count as sorted, and cause no additional reads. A table whose other
   * features differ between its partitions is still mixed. A job that has begun keeps its order.
   *
   * <p>A date has a type of time, or is a partition such as {@code day=2026-01-31} or {@code
   * day=20260131}. Other day numbers count as features.
   *
   * @throws IllegalArgumentException if {@code label} is not among the columns
   * @since 0.2.0
   */
  public ParquetFormat<E> withLabel(String label) {
    if (!columns.contains(Objects.requireNonNull(label, "label"))) {
      throw new IllegalArgumentException("label must be one of " + columns + ", was " + label);
    }
    return new ParquetFormat<>(columns, List.of(label), parser);
  }

  @Override
  public Summary summarize(DataFolder folder, String file) throws IOException {
    units = Optional.empty();
    footers.remove(new FolderFile(folder, file));
    ProjectedFooter footer = ProjectedFooter.read(new FolderFile(folder, file), columns);
    // Spark writes files without rows, whose types cannot matter.
    Map<String, String> kinds =
        footer.rows() == 0 ? Map.of() : footer.columns().kinds(footer::isAllNull);
    return new Summary(
        footer.rows(),
        footer.checksum(),
        kinds,
        SortedColumnEstimator.of(footer),
        Optional.of(SortedColumnEstimator.overlaps(footer, footer.columns().leavesOf(mixed))));
  }

  @Override
  public boolean hasUnrelatedGroups(DataFolder folder, List<String> files) throws IOException {
    int count = Math.min(files.size(), MAX_SAMPLED_FOOTERS);
    long mostRows = 0;
    for (long i = 0; i < count; i++) {
      String file = files.get((int) (i * (files.size() - 1) / Math.max(1, count - 1)));
      ProjectedFooter footer = ProjectedFooter.read(new FolderFile(folder, file), mixed);
      for (ProjectedFooter.RowGroup group : footer.groups()) {
        mostRows = Math.max(mostRows, group.count());
      }
      // Writers leave a short row group where a partition ends.
      long minRows = Math.min(MIN_JUDGED_ROWS, mostRows / 2);
      if (footer.columns().hasConstants()
          || SortedColumnEstimator.of(footer, minRows).count() > 0) {
        return false;
      }
    }
    return true;
  }

  @Override
  public boolean isShuffled(DataFolder folder, List<String> files) {
    try {
      List<String> features = columns.stream().filter(column -> !mixed.contains(column)).toList();
      return new ShuffledTableDetector(folder, files).isShuffled(mixed, features);
    } catch (IOException | RuntimeException | LinkageError e) {
      // The work that reads the damaged rows reports them.
      log.warn(
          "table counts as sorted: its sample cannot be read folder={} error={}",
          folder,
          e.toString());
      return false;
    }
  }

  @Override
  public Reader<E> read(DataFolder folder, String file, long first) throws IOException {
    if (first < 0) {
      throw new IllegalArgumentException("first must be at least 0, was " + first);
    }
    FolderTimeUnitResolver known =
        units
            .filter(last -> last.isOf(folder))
            .orElseGet(() -> new FolderTimeUnitResolver(folder, columns));
    units = Optional.of(known);
    ProjectedFooter footer = footerOf(new FolderFile(folder, file));
    return new RowReader<>(footer, known.checkOf(file), parser, first);
  }

  private ProjectedFooter footerOf(FolderFile file) throws IOException {
    WeakReference<ProjectedFooter> shared = footers.get(file);
    ProjectedFooter footer = shared == null ? null : shared.get();
    if (footer == null || footer.fileBytes() != file.getLength()) {
      footer = ProjectedFooter.read(file, columns);
      footers.remove(file);
      footers.put(file, new WeakReference<>(footer));
    }
    return footer;
  }

  @Override
  public String toString() {
    return "Parquet with the columns " + columns;
  }
}
