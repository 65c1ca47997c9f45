package io.quorate.delta;

import io.delta.kernel.Snapshot;
import io.delta.kernel.SnapshotBuilder;
import io.delta.kernel.TableManager;
import io.delta.kernel.data.FilteredColumnarBatch;
import io.delta.kernel.data.Row;
import io.delta.kernel.defaults.engine.DefaultEngine;
import io.delta.kernel.engine.Engine;
import io.delta.kernel.internal.InternalScanFileUtils;
import io.delta.kernel.internal.actions.DeletionVectorDescriptor;
import io.delta.kernel.internal.deletionvectors.DeletionVectorUtils;
import io.delta.kernel.types.ArrayType;
import io.delta.kernel.types.DataType;
import io.delta.kernel.types.MapType;
import io.delta.kernel.types.StructField;
import io.delta.kernel.types.StructType;
import io.delta.kernel.types.TimestampNTZType;
import io.delta.kernel.types.TimestampType;
import io.delta.kernel.utils.CloseableIterator;
import io.quorate.replication.data.DataFolder;
import java.io.IOException;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The files and columns of one version of a table, as Delta Kernel reads them from the log.
 * Immutable.
 */
final class DeltaSnapshot {
  private static final String PHYSICAL_NAME = "delta.columnMapping.physicalName";

  private record DataFile(
      Map<String, Optional<String>> partitionValues,
      Optional<DeletionVectorDescriptor> deletions) {}

  private final Engine engine;
  private final long version;
  private final Map<String, String> columnNames = new LinkedHashMap<>();
  private final List<String> partitionColumns;
  private final Set<String> timestamps = new TreeSet<>();
  private final Set<String> mappedStructs = new TreeSet<>();
  private final SortedMap<String, DataFile> files = new TreeMap<>();

  private DeltaSnapshot(Engine engine, Snapshot snapshot) throws IOException {
    this.engine = engine;
    this.version = snapshot.getVersion();
    this.partitionColumns = snapshot.getPartitionColumnNames();
    String mapping = snapshot.getTableProperties().getOrDefault("delta.columnMapping.mode", "none");
    boolean mapped = !mapping.equalsIgnoreCase("none");
    for (StructField column : snapshot.getSchema().fields()) {
      if (mapping.equalsIgnoreCase("id")) {
        throw unsupportedMapping(column.getName());
      }
      if (mapped && hasMappedFields(column.getDataType())) {
        mappedStructs.add(column.getName());
      }
      addTimestamps(column.getName(), column.getDataType());
      columnNames.put(mapped ? physicalName(column) : column.getName(), column.getName());
    }
    try (CloseableIterator<FilteredColumnarBatch> batches =
        snapshot.getScanBuilder().build().getScanFiles(engine)) {
      while (batches.hasNext()) {
        for (Row file : batches.next().getRows().toInMemoryList()) {
          add(file);
        }
      }
    }
  }

  /** Reads {@code version}, or the latest one. */
  static DeltaSnapshot read(DataFolder folder, OptionalLong version) throws IOException {
    Engine engine = new VoidColumnEngine(DefaultEngine.create(new DataFolderFileSystem(folder)));
    try {
      SnapshotBuilder latest = TableManager.loadSnapshot(DataFolderFileSystem.ROOT);
      SnapshotBuilder wanted = version.isPresent() ? latest.atVersion(version.getAsLong()) : latest;
      return new DeltaSnapshot(engine, wanted.build(engine));
    } catch (RuntimeException e) {
      // The kernel reports damaged logs and unsupported features with unchecked exceptions.
      String reason =
          String.valueOf(e.getMessage()).replace(DataFolderFileSystem.ROOT, folder.toString());
      throw new IOException("the Delta table " + folder + " cannot be read: " + reason, e);
    }
  }

  private static IOException unsupportedMapping(String column) {
    return new IOException(
        "column "
            + column
            + " uses Delta's column mapping by id or within a struct: use the Spark adapter,"
            + " quorate-spark");
  }

  private void addTimestamps(String name, DataType type) {
    if (type instanceof TimestampType || type instanceof TimestampNTZType) {
      timestamps.add(name);
    } else if (type instanceof ArrayType list) {
      addTimestamps(name, list.getElementType());
    } else if (type instanceof StructType struct) {
      struct
          .fields()
          .forEach(field -> addTimestamps(name + "." + field.getName(), field.getDataType()));
    }
  }

  private static String physicalName(StructField field) {
    return Objects.requireNonNullElse(
        field.getMetadata().getString(PHYSICAL_NAME), field.getName());
  }

  private static boolean hasMappedFields(DataType type) {
    if (type instanceof ArrayType list) {
      return hasMappedFields(list.getElementType());
    } else if (type instanceof MapType map) {
      return hasMappedFields(map.getKeyType()) || hasMappedFields(map.getValueType());
    }
    return type instanceof StructType struct
        && struct.fields().stream()
            .anyMatch(field ->
                !physicalName(field).equals(field.getName())
                    || hasMappedFields(field.getDataType()));
  }

  private void add(Row file) throws IOException {
    Map<String, Optional<String>> values = new TreeMap<>();
    // In the protocol, an empty partition value is null.
    InternalScanFileUtils.getPartitionValues(file)
        .forEach((column, value) ->
            values.put(
                columnNames.getOrDefault(column, column),
                Optional.ofNullable(value).filter(text -> !text.isEmpty())));
    files.put(
        DataFolderFileSystem.nameOf(InternalScanFileUtils.getAddFileStatus(file).getPath()),
        new DataFile(
            Collections.unmodifiableMap(values),
            Optional.ofNullable(InternalScanFileUtils.getDeletionVectorDescriptorFromRow(file))));
  }

  long version() {
    return version;
  }

  List<String> files() {
    return List.copyOf(files.keySet());
  }

  boolean isSelected(String file, PartitionPattern pattern) {
    Map<String, Optional<String>> stored = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    stored.putAll(files.get(file).partitionValues);
    Map<String, Optional<String>> values = new LinkedHashMap<>();
    partitionColumns.forEach(
        column -> values.put(column, stored.getOrDefault(column, Optional.empty())));
    return pattern.selects(file, values, timestamps);
  }

  Set<String> timestampColumns() {
    return Collections.unmodifiableSet(timestamps);
  }

  void requireReadable(String column) throws IOException {
    if (mappedStructs.stream().anyMatch(struct -> (column + ".").startsWith(struct + "."))) {
      throw unsupportedMapping(column);
    }
  }

  Map<String, String> columnNames() {
    return Collections.unmodifiableMap(columnNames);
  }

  Map<String, Optional<String>> partitionValues(String file) throws IOException {
    return file(file).partitionValues;
  }

  long[] deletedRows(String file) throws IOException {
    Optional<DeletionVectorDescriptor> vector = file(file).deletions;
    try {
      return vector.isEmpty()
          ? new long[0]
          : DeletionVectorUtils.loadNewDvAndBitmap(engine, DataFolderFileSystem.ROOT, vector.get())
              ._2
              .toArray();
    } catch (RuntimeException e) {
      throw new IOException("its deletion vector cannot be read: " + e.getMessage(), e);
    }
  }

  boolean hasDeletedRows(String file) {
    return files.containsKey(file) && files.get(file).deletions.isPresent();
  }

  private DataFile file(String name) throws IOException {
    DataFile file = files.get(name);
    if (file == null) {
      throw new IOException(name + " is not in version " + version + " of the Delta table");
    }
    return file;
  }
}
