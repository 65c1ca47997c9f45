package io.quorate.parquet;

import java.io.IOException;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.apache.parquet.schema.GroupType;
import org.apache.parquet.schema.LogicalTypeAnnotation;
import org.apache.parquet.schema.MessageType;
import org.apache.parquet.schema.Type;

/**
 * The chosen columns of one file by name: its fields, the fields of its structs such as {@code
 * user.age}, and the partition values in its folder names. Immutable.
 */
final class ColumnProjection {
  private static final String NULL_PARTITION = "__HIVE_DEFAULT_PARTITION__";
  private static final List<String> VECTOR_FIELDS = List.of("type", "size", "indices", "values");

  /**
   * A stored field.
   *
   * @param level the definition level from which the field is not null
   * @param vector true for a vector of Spark ML, whose leaves are {@link #VECTOR_FIELDS}
   */
  record Field(int level, List<LeafColumn> leaves, boolean vector) {}

  private final MessageType schema;
  private final List<String> chosen;
  private final List<LeafColumn> leaves = new ArrayList<>();
  private final Map<String, Field> fields = new HashMap<>();
  private final Map<String, Optional<String>> partitions = new HashMap<>();

  /** The chosen columns that need no conversion. The caller's own strings are the fastest keys. */
  private final Map<String, LeafColumn> plainNumbers = new HashMap<>();

  private final Map<List<String>, ChronoUnit> durations;
  private final Set<String> timestamps;

  ColumnProjection(
      MessageType schema, Map<String, String> metadata, FolderFile file, List<String> chosen)
      throws IOException {
    this.durations = ArrowDurationReader.of(schema, metadata);
    this.timestamps =
        file.folder() instanceof ParquetTable table ? table.timestampColumns() : Set.of();
    this.schema = schema;
    this.chosen = chosen;
    Map<String, String> names = new LinkedHashMap<>();
    Map<String, Optional<String>> constants = new LinkedHashMap<>();
    if (file.folder() instanceof ParquetTable table) {
      for (String column : chosen) {
        table.requireReadable(column);
      }
      names.putAll(table.columnNames());
      constants.putAll(table.partitionValues(file.name()));
      names.values().removeAll(constants.keySet());
    } else {
      schema.getFields().forEach(field -> names.put(field.getName(), field.getName()));
      constants.putAll(partitionsOf(file.name()));
    }
    List<String> absent = new ArrayList<>(names.values());
    for (Type field : schema.getFields()) {
      String name = nameOf(field, names);
      if (absent.remove(name)) {
        visit(field, name, List.of(), 0, 0);
      }
    }
    for (String column : chosen) {
      if (fields.containsKey(column)) {
        List<LeafColumn> own = fields.get(column).leaves;
        if (own.size() == 1 && own.get(0).isPlainNumber()) {
          plainNumbers.put(column, own.get(0));
        }
        continue;
      }
      if (!constants.containsKey(column)
          && absent.stream().noneMatch(name -> (column + ".").startsWith(name + "."))) {
        throw new IOException(
            "there is no column %s, only %s"
                .formatted(
                    column,
                    Stream.concat(names.values().stream(), constants.keySet().stream()).toList()));
      }
      partitions.put(column, constants.getOrDefault(column, Optional.empty()));
    }
  }

  /** The leaves of those of {@code columns} that the file stores. */
  List<LeafColumn> leavesOf(List<String> columns) {
    return columns.stream()
        .filter(fields::containsKey)
        .flatMap(column -> fields.get(column).leaves.stream())
        .toList();
  }

  /**
   * Returns whether a chosen column is not stored in the file, and so has one value in all rows.
   */
  boolean hasConstants() {
    return !partitions.isEmpty();
  }

  /**
   * The table's name for a stored field, which may differ in letter case; empty if it was dropped.
   */
  private static String nameOf(Type field, Map<String, String> names) {
    String exact = names.get(field.getName());
    return exact != null
        ? exact
        : names.keySet().stream()
            .filter(field.getName()::equalsIgnoreCase)
            .map(names::get)
            .findFirst()
            .orElse("");
  }

  /** The values in folder names such as {@code label=7}, as Spark and pyarrow escape them. */
  private static Map<String, Optional<String>> partitionsOf(String file) {
    Map<String, Optional<String>> values = new LinkedHashMap<>();
    for (String folder : file.substring(0, file.lastIndexOf('/') + 1).split("/", -1)) {
      int sign = folder.indexOf('=');
      if (sign > 0) {
        Optional<String> value = Optional.of(unescape(folder.substring(sign + 1)));
        values.put(
            unescape(folder.substring(0, sign)), value.filter(any -> !any.equals(NULL_PARTITION)));
      }
    }
    return values;
  }

  private static String unescape(String text) {
    String escaped = text.replaceAll("%(?!\\p{XDigit}{2})", "%25").replace("+", "%2B");
    return URLDecoder.decode(escaped, StandardCharsets.UTF_8);
  }

  /** Registers the chosen fields at and below {@code type}, and returns their leaves. */
  private List<LeafColumn> visit(
      Type type, String name, List<String> parent, int above, long empty) {
    List<String> path = Stream.concat(parent.stream(), Stream.of(type.getName())).toList();
    boolean repeated = type.isRepetition(Type.Repetition.REPEATED);
    int level = type.isRepetition(Type.Repetition.REQUIRED) ? above : above + 1;
    long emptyLevels = repeated ? empty | 1L << above : empty;
    boolean wanted = chosen.stream().anyMatch(column -> (name + ".").startsWith(column + "."));
    List<LeafColumn> below = new ArrayList<>();
    boolean vector = false;
    if (!type.isPrimitive()) {
      GroupType group = type.asGroupType();
      vector = group.getFields().stream().map(Type::getName).toList().equals(VECTOR_FIELDS);
      for (Type child : group.getFields()) {
        String inner = isWrapper(group, parent) ? name : name + "." + child.getName();
        below.addAll(visit(child, inner, path, level, emptyLevels));
      }
    } else if (wanted) {
      LeafColumn leaf =
          new LeafColumn(
                  leaves.size(),
                  schema.getColumnDescription(path.toArray(String[]::new)),
                  emptyLevels)
              .withDuration(Optional.ofNullable(durations.get(path)));
      below.add(timestamps.contains(name) ? leaf.asTimestamps() : leaf);
      leaves.addAll(below);
    }
    // An outer field replaces its wrappers. A top-level name with a dot wins over a struct's field.
    if (wanted && !below.isEmpty() && (parent.isEmpty() || !schema.containsField(name))) {
      boolean plain = emptyLevels == 0 && below.size() == VECTOR_FIELDS.size();
      fields.put(name, new Field(repeated ? above : level, List.copyOf(below), vector && plain));
    }
    return below;
  }

  /** Returns whether {@code group} only encodes a list or map, so that its child has no name. */
  private boolean isWrapper(GroupType group, List<String> parent) {
    boolean inList =
        !parent.isEmpty()
            && schema.getType(parent.toArray(String[]::new)).getLogicalTypeAnnotation()
                instanceof LogicalTypeAnnotation.ListLogicalTypeAnnotation;
    LogicalTypeAnnotation meaning = group.getLogicalTypeAnnotation();
    return group.getFieldCount() == 1
        && (inList
            || meaning instanceof LogicalTypeAnnotation.ListLogicalTypeAnnotation
            || meaning instanceof LogicalTypeAnnotation.MapLogicalTypeAnnotation);
  }

  List<LeafColumn> leaves() {
    return leaves;
  }

  /** The leaf of {@code column}; null unless it is the only one, and a plain number. */
  LeafColumn plainNumber(String column) {
    return plainNumbers.get(column);
  }

  boolean isPartition(String column) {
    return partitions.containsKey(column);
  }

  /** The value of a partition column; empty for null. */
  Optional<String> partition(String column) {
    return partitions.get(column);
  }

  Optional<Field> find(String column) {
    return Optional.ofNullable(fields.get(column));
  }

  /** The kind of each field, for a comparison of files. A field of nulls matches every kind. */
  Map<String, String> kinds(Predicate<LeafColumn> isAllNull) {
    Map<String, String> kinds = new TreeMap<>();
    fields.forEach((name, field) -> {
      LeafColumn leaf = field.leaves.get(field.leaves.size() - 1);
      if (field.leaves.size() > 1 && !field.vector) {
        kinds.put(name, "structs");
      } else if (leaf.kind() != LeafColumn.Kind.NULL && !isAllNull.test(leaf)) {
        kinds.put(name, (leaf.isList() ? "lists of " : "") + leaf.kind().family);
      }
    });
    return kinds;
  }

  /** The names by which the parts of a struct or map are read. */
  List<String> partsOf(String column) {
    return fields.keySet().stream().filter(name -> name.startsWith(column + ".")).sorted().toList();
  }
}
