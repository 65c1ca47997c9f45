package io.quorate.delta;

import io.quorate.core.Registration;
import io.quorate.parquet.ParquetTable;
import io.quorate.replication.data.DataFolder;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.stream.Stream;

/**
 * One version of a Delta Lake table, to be read with {@link io.quorate.parquet.ParquetFormat}.
 * Later commits do not change it. The workers of a job all read the version with which the job
 * began, whichever version they have opened. Thread-safe.
 *
 * <p>Deletion vectors, partition columns, column mapping by name, and dates that were widened to
 * timestamps are supported. An added column is null in older files, and a {@code void} column in
 * all files. A struct with column mapping inside it, and a struct's field that some file lacks, are
 * refused. So are column mapping by id, absolute paths as in shallow clones, and features that
 * Delta Kernel does not know.
 *
 * <p>The list of files is in memory, and so are 8 bytes for each deleted row of an open file.
 * Another {@code DataFolder} around this one hides renamed columns, and is refused for files with
 * deleted rows; wrap the folder below the table instead.
 *
 * @since 0.2.0
 */
public final class DeltaTable implements ParquetTable {
  private final DataFolder folder;
  private final DeltaSnapshot snapshot;
  private final List<PartitionPattern> selected;

  private DeltaTable(DataFolder folder, DeltaSnapshot snapshot, List<PartitionPattern> selected) {
    this.folder = folder;
    this.snapshot = snapshot;
    this.selected = selected;
  }

  /**
   * Reads the log of the latest version. Blocks.
   *
   * @param folder the root of the table, which contains {@code _delta_log}
   * @throws IOException if there is no table, or its log is damaged or needs an unsupported feature
   */
  public static DeltaTable of(DataFolder folder) throws IOException {
    Objects.requireNonNull(folder, "folder");
    return new DeltaTable(folder, DeltaSnapshot.read(folder, OptionalLong.empty()), List.of());
  }

  @Override
  public OptionalLong version() {
    return OptionalLong.of(snapshot.version());
  }

  @Override
  public DeltaTable atVersion(long version) throws IOException {
    if (version < 0) {
      throw new IllegalArgumentException("version must be at least 0, was " + version);
    }
    return new DeltaTable(folder, DeltaSnapshot.read(folder, OptionalLong.of(version)), selected);
  }

  /**
   * The files whose partition values in the log, written as {@code column=value/.../name}, match
   * {@code pattern}. The directories in which the files really lie do not matter.
   *
   * <p>Values may be plain or escaped, and null is {@code __HIVE_DEFAULT_PARTITION__}.
   */
  @Override
  public DeltaTable matching(String pattern) {
    Stream<PartitionPattern> added =
        Stream.of(new PartitionPattern(Objects.requireNonNull(pattern, "pattern")));
    return new DeltaTable(folder, snapshot, Stream.concat(selected.stream(), added).toList());
  }

  @Override
  public List<String> files() {
    return snapshot.files().stream()
        .filter(file -> selected.stream().allMatch(pattern -> snapshot.isSelected(file, pattern)))
        .toList();
  }

  @Override
  public Set<String> timestampColumns() {
    return snapshot.timestampColumns();
  }

  @Override
  public void requireReadable(String column) throws IOException {
    snapshot.requireReadable(column);
  }

  @Override
  public Map<String, String> columnNames() {
    return snapshot.columnNames();
  }

  @Override
  public Map<String, Optional<String>> partitionValues(String file) throws IOException {
    return snapshot.partitionValues(file);
  }

  @Override
  public long[] deletedRows(String file) throws IOException {
    return snapshot.deletedRows(file);
  }

  @Override
  public long bytes(String file) throws IOException {
    return folder.bytes(file);
  }

  /** Refuses a file with deleted rows, which only {@code ParquetFormat} leaves out. */
  @Override
  public InputStream open(String file, long from) throws IOException {
    if (snapshot.hasDeletedRows(file)) {
      throw new IOException(
          file
              + " has deleted rows: pass the DeltaTable itself to FileBatches, and wrap only the"
              + " folder below it");
    }
    return openStored(file, from);
  }

  @Override
  public InputStream openStored(String file, long from) throws IOException {
    return folder.open(file, from);
  }

  @Override
  public Registration retain(String file, long from, long to) throws IOException {
    return folder.retain(file, from, to);
  }

  @Override
  public String toString() {
    return "version " + snapshot.version() + " of the Delta table " + folder;
  }
}
