package io.quorate.parquet;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalDouble;
import org.apache.parquet.example.data.Group;
import org.apache.parquet.io.api.Binary;
import org.apache.parquet.schema.LogicalTypeAnnotation;
import org.apache.parquet.schema.PrimitiveType;
import org.apache.parquet.schema.Type;

/**
 * The chosen columns of one row. Each accessor throws an {@link IllegalArgumentException} that
 * names the column if it was not chosen, has another type, or is null where no null is allowed.
 */
public final class ParquetRow {
  /** A value that is no list. */
  private record Cell(Group group, int field, int index) {
    Type type() {
      return group.getType().getType(field);
    }
  }

  private final Group row;

  ParquetRow(Group row) {
    this.row = row;
  }

  /** Returns whether {@code column} has no value in this row. */
  public boolean isNull(String column) {
    int field = field(column);
    return row.getFieldRepetitionCount(field) == 0
        && !row.getType().getType(field).isRepetition(Type.Repetition.REPEATED);
  }

  /**
   * A floating-point, integer, decimal or boolean value. Dates and times are their stored integers.
   */
  public double number(String column) {
    return toNumber(column, single(column));
  }

  /** As {@link #number}; empty for null. */
  public OptionalDouble optionalNumber(String column) {
    return isNull(column) ? OptionalDouble.empty() : OptionalDouble.of(number(column));
  }

  /** An integer with all its bits, such as a key. Unsigned values from 2^63 on are negative. */
  public long integer(String column) {
    return toInteger(column, single(column));
  }

  /** A string. */
  public String text(String column) {
    return new String(bytes(column), StandardCharsets.UTF_8);
  }

  /** A binary value, such as an image. */
  public byte[] bytes(String column) {
    Cell cell = single(column);
    return switch (cell.type().asPrimitiveType().getPrimitiveTypeName()) {
      case BINARY, FIXED_LEN_BYTE_ARRAY -> binary(cell).getBytes();
      default -> throw mismatch(column, "text or bytes", cell.type());
    };
  }

  /** A list of numbers. Nested lists are joined in row-major order. */
  public float[] floats(String column) {
    List<Cell> cells = cells(column);
    float[] values = new float[cells.size()];
    for (int i = 0; i < values.length; i++) {
      values[i] = (float) toNumber(column, cells.get(i));
    }
    return values;
  }

  /** A list of integers, such as tokens. Nested lists are joined in row-major order. */
  public long[] integers(String column) {
    return cells(column).stream().mapToLong(cell -> toInteger(column, cell)).toArray();
  }

  private int field(String column) {
    if (!row.getType().containsField(column)) {
      throw new IllegalArgumentException("column " + column + " is not among those of the format");
    }
    return row.getType().getFieldIndex(column);
  }

  private Cell single(String column) {
    Type type = row.getType().getType(field(column));
    if (!type.isPrimitive() || type.isRepetition(Type.Repetition.REPEATED)) {
      throw mismatch(column, "a single value", type);
    }
    return cells(column).get(0);
  }

  private List<Cell> cells(String column) {
    List<Cell> cells = new ArrayList<>();
    collect(column, row, field(column), cells);
    return cells;
  }

  private static void collect(String column, Group group, int field, List<Cell> cells) {
    Type type = group.getType().getType(field);
    int count = group.getFieldRepetitionCount(field);
    if (count == 0 && !type.isRepetition(Type.Repetition.REPEATED)) {
      throw new IllegalArgumentException("column " + column + " is null, or contains a null");
    }
    if (!type.isPrimitive() && type.asGroupType().getFieldCount() != 1) {
      throw mismatch(column, "a list of numbers", type);
    }
    for (int i = 0; i < count; i++) {
      if (type.isPrimitive()) {
        cells.add(new Cell(group, field, i));
      } else {
        collect(column, group.getGroup(field, i), 0, cells);
      }
    }
  }

  private static double toNumber(String column, Cell cell) {
    PrimitiveType type = cell.type().asPrimitiveType();
    LogicalTypeAnnotation meaning = type.getLogicalTypeAnnotation();
    if (meaning instanceof LogicalTypeAnnotation.DecimalLogicalTypeAnnotation decimal) {
      BigInteger unscaled =
          switch (type.getPrimitiveTypeName()) {
            case INT32 -> BigInteger.valueOf(cell.group.getInteger(cell.field, cell.index));
            case INT64 -> BigInteger.valueOf(cell.group.getLong(cell.field, cell.index));
            default -> new BigInteger(binary(cell).getBytes());
          };
      return new BigDecimal(unscaled, decimal.getScale()).doubleValue();
    }
    return switch (type.getPrimitiveTypeName()) {
      case FLOAT -> cell.group.getFloat(cell.field, cell.index);
      case DOUBLE -> cell.group.getDouble(cell.field, cell.index);
      case BOOLEAN -> cell.group.getBoolean(cell.field, cell.index) ? 1 : 0;
      case INT32, INT64 -> {
        long value = toInteger(column, cell);
        yield value < 0 && isUnsigned(type) ? value + 0x1p64 : value;
      }
      default -> throw mismatch(column, "a number", type);
    };
  }

  private static long toInteger(String column, Cell cell) {
    PrimitiveType type = cell.type().asPrimitiveType();
    if (type.getLogicalTypeAnnotation()
        instanceof LogicalTypeAnnotation.DecimalLogicalTypeAnnotation) {
      throw mismatch(column, "an integer", type);
    }
    return switch (type.getPrimitiveTypeName()) {
      case INT32 ->
          cell.group.getInteger(cell.field, cell.index) & (isUnsigned(type) ? 0xffff_ffffL : -1L);
      case INT64 -> cell.group.getLong(cell.field, cell.index);
      default -> throw mismatch(column, "an integer", type);
    };
  }

  private static boolean isUnsigned(PrimitiveType type) {
    return type.getLogicalTypeAnnotation()
            instanceof LogicalTypeAnnotation.IntLogicalTypeAnnotation integer
        && !integer.isSigned();
  }

  private static Binary binary(Cell cell) {
    return cell.group.getBinary(cell.field, cell.index);
  }

  private static IllegalArgumentException mismatch(String column, String wanted, Type type) {
    return new IllegalArgumentException(
        "column "
            + column
            + " must be "
            + wanted
            + ", is "
            + type.toString().replaceAll("\\s+", " "));
  }

  /** The approximate size of the values in memory. */
  long size() {
    return size(row);
  }

  private static long size(Group group) {
    long bytes = 0;
    for (int field = 0; field < group.getType().getFieldCount(); field++) {
      Type type = group.getType().getType(field);
      for (int i = 0; i < group.getFieldRepetitionCount(field); i++) {
        if (!type.isPrimitive()) {
          bytes += size(group.getGroup(field, i));
        } else if (type.asPrimitiveType().getPrimitiveTypeName()
            == PrimitiveType.PrimitiveTypeName.BINARY) {
          bytes += group.getBinary(field, i).length();
        } else {
          bytes += Long.BYTES;
        }
      }
    }
    return bytes;
  }
}
