package io.quorate.parquet;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.parquet.schema.MessageType;

/**
 * Finds the columns of durations, which Parquet stores as plain integers. Their unit is only in the
 * Arrow schema that pyarrow and pandas add to the footer, a FlatBuffer of Arrow's {@code
 * Message.fbs} and {@code Schema.fbs}.
 */
final class ArrowDurationReader {
  private static final String KEY = "ARROW:schema";
  private static final int MESSAGE_HEADER = 2;
  private static final int SCHEMA_FIELDS = 1;
  private static final int FIELD_TYPE_TAG = 2;
  private static final int FIELD_TYPE = 3;
  private static final int FIELD_CHILDREN = 5;
  private static final int DURATION_TAG = 18;
  private static final int MAX_DEPTH = 64;
  private static final int MAX_LEAVES = 1 << 20;
  private static final List<ChronoUnit> UNITS =
      List.of(ChronoUnit.SECONDS, ChronoUnit.MILLIS, ChronoUnit.MICROS, ChronoUnit.NANOS);

  private final ByteBuffer bytes;

  /** The unit of each leaf, in the order of the file's columns. */
  private final List<Optional<ChronoUnit>> leaves = new ArrayList<>();

  private ArrowDurationReader(ByteBuffer bytes) {
    this.bytes = bytes;
  }

  /** The unit of each column of durations, by its path. Throws if the Arrow schema is damaged. */
  static Map<List<String>, ChronoUnit> of(MessageType schema, Map<String, String> metadata) {
    if (!metadata.containsKey(KEY)) {
      return Map.of();
    }
    ArrowDurationReader reader =
        new ArrowDurationReader(
            ByteBuffer.wrap(Base64.getMimeDecoder().decode(metadata.get(KEY)))
                .order(ByteOrder.LITTLE_ENDIAN));
    // The message follows its length, which since Arrow 0.15 follows a marker.
    int message = reader.target(reader.bytes.getInt(0) == -1 ? 8 : 4);
    reader.visitAll(
        reader.field(reader.target(reader.field(message, MESSAGE_HEADER)), SCHEMA_FIELDS), 0);
    List<String[]> paths = schema.getPaths();
    Map<List<String>, ChronoUnit> units = new HashMap<>();
    // A tool that has rewritten the file may have kept the schema of other columns.
    for (int i = 0; paths.size() == reader.leaves.size() && i < paths.size(); i++) {
      List<String> path = List.of(paths.get(i));
      reader.leaves.get(i).ifPresent(unit -> units.put(path, unit));
    }
    return units;
  }

  /** Visits a vector of fields, and returns their number. */
  private int visitAll(int reference, int depth) {
    if (depth > MAX_DEPTH || leaves.size() > MAX_LEAVES) {
      throw new IllegalArgumentException("its Arrow schema is too deep or too large");
    }
    int count = reference == 0 ? 0 : bytes.getInt(target(reference));
    for (int i = 1; i <= count; i++) {
      int field = target(target(reference) + Integer.BYTES * i);
      if (visitAll(field(field, FIELD_CHILDREN), depth + 1) == 0) {
        leaves.add(unitOf(field));
      }
    }
    return count;
  }

  private Optional<ChronoUnit> unitOf(int field) {
    int tag = field(field, FIELD_TYPE_TAG);
    if (tag == 0 || bytes.get(tag) != DURATION_TAG) {
      return Optional.empty();
    }
    int unit = field(target(field(field, FIELD_TYPE)), 0);
    return Optional.of(unit == 0 ? ChronoUnit.MILLIS : UNITS.get(bytes.getShort(unit)));
  }

  private int target(int reference) {
    return reference + bytes.getInt(reference);
  }

  /** The position of a field of {@code table}; 0 if it has its default value. */
  private int field(int table, int number) {
    int offsets = table - bytes.getInt(table);
    int entry = Integer.BYTES + Short.BYTES * number;
    int offset = entry < bytes.getChar(offsets) ? bytes.getChar(offsets + entry) : 0;
    return offset == 0 ? 0 : table + offset;
  }
}
