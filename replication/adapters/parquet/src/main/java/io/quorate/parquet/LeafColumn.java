package io.quorate.parquet;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Locale;
import java.util.Optional;
import java.util.UUID;
import org.apache.parquet.column.ColumnDescriptor;
import org.apache.parquet.schema.LogicalTypeAnnotation;
import org.apache.parquet.schema.LogicalTypeAnnotation.DateLogicalTypeAnnotation;
import org.apache.parquet.schema.LogicalTypeAnnotation.DecimalLogicalTypeAnnotation;
import org.apache.parquet.schema.LogicalTypeAnnotation.Float16LogicalTypeAnnotation;
import org.apache.parquet.schema.LogicalTypeAnnotation.IntLogicalTypeAnnotation;
import org.apache.parquet.schema.LogicalTypeAnnotation.IntervalLogicalTypeAnnotation;
import org.apache.parquet.schema.LogicalTypeAnnotation.TimeLogicalTypeAnnotation;
import org.apache.parquet.schema.LogicalTypeAnnotation.TimeUnit;
import org.apache.parquet.schema.LogicalTypeAnnotation.TimestampLogicalTypeAnnotation;
import org.apache.parquet.schema.LogicalTypeAnnotation.UUIDLogicalTypeAnnotation;
import org.apache.parquet.schema.LogicalTypeAnnotation.UnknownLogicalTypeAnnotation;
import org.apache.parquet.schema.PrimitiveType.PrimitiveTypeName;

/**
 * A stored column of single values, which converts them by their declared type. The caller checks
 * the {@link Kind} before each conversion.
 *
 * @param index the position among the leaves that are read
 * @param emptyLevels a bit for each definition level that stands for an empty list
 * @param duration the unit of a column of durations
 */
record LeafColumn(
    int index,
    ColumnDescriptor column,
    long emptyLevels,
    Kind kind,
    Optional<ChronoUnit> duration) {
  private static final long JULIAN_DAY_OF_1970 = 2_440_588;
  private static final long SECONDS_OF_A_DAY = 86_400;

  /** The meaning of the values. */
  enum Kind {
    INTEGER("numbers"),
    FLOAT("numbers"),
    DECIMAL("numbers"),
    BOOLEAN("numbers"),
    TIMESTAMP("timestamps"),
    DATE("dates"),
    TIME("times of day"),
    TEXT("text or bytes"),
    UUID("UUIDs"),
    INTERVAL("intervals"),
    NULL("nulls");

    /** Equal for the kinds that files of one table may mix. */
    final String family;

    Kind(String family) {
      this.family = family;
    }
  }

  LeafColumn(int index, ColumnDescriptor column, long emptyLevels) {
    this(index, column, emptyLevels, kindOf(column), Optional.empty());
  }

  LeafColumn withDuration(Optional<ChronoUnit> unit) {
    return new LeafColumn(
        index, column, emptyLevels, kind, unit.filter(any -> kind == Kind.INTEGER));
  }

  /** This leaf in a table that has widened its dates to timestamps. */
  LeafColumn asTimestamps() {
    return kind == Kind.DATE
        ? new LeafColumn(index, column, emptyLevels, Kind.TIMESTAMP, duration)
        : this;
  }

  private boolean storesDates() {
    return meaning() instanceof DateLogicalTypeAnnotation;
  }

  /** Returns whether a null with this definition level is one element of the innermost list. */
  boolean isElement(int level) {
    return isList() && emptyLevels >> level == 0;
  }

  private static Kind kindOf(ColumnDescriptor column) {
    LogicalTypeAnnotation meaning = column.getPrimitiveType().getLogicalTypeAnnotation();
    if (meaning instanceof DecimalLogicalTypeAnnotation) {
      return Kind.DECIMAL;
    } else if (meaning instanceof Float16LogicalTypeAnnotation) {
      return Kind.FLOAT;
    } else if (meaning instanceof TimestampLogicalTypeAnnotation) {
      return Kind.TIMESTAMP;
    } else if (meaning instanceof DateLogicalTypeAnnotation) {
      return Kind.DATE;
    } else if (meaning instanceof TimeLogicalTypeAnnotation) {
      return Kind.TIME;
    } else if (meaning instanceof UUIDLogicalTypeAnnotation) {
      return Kind.UUID;
    } else if (meaning instanceof IntervalLogicalTypeAnnotation) {
      return Kind.INTERVAL;
    } else if (meaning instanceof UnknownLogicalTypeAnnotation) {
      return Kind.NULL;
    }
    return switch (column.getPrimitiveType().getPrimitiveTypeName()) {
      case INT32, INT64 -> Kind.INTEGER;
      case FLOAT, DOUBLE -> Kind.FLOAT;
      case BOOLEAN -> Kind.BOOLEAN;
      case INT96 -> Kind.TIMESTAMP;
      case BINARY, FIXED_LEN_BYTE_ARRAY -> Kind.TEXT;
    };
  }

  PrimitiveTypeName stored() {
    return column.getPrimitiveType().getPrimitiveTypeName();
  }

  private LogicalTypeAnnotation meaning() {
    return column.getPrimitiveType().getLogicalTypeAnnotation();
  }

  boolean isList() {
    return column.getMaxRepetitionLevel() > 0;
  }

  /** Returns whether the stored bits are those of a double or a signed long. */
  boolean isPlainNumber() {
    return kind == Kind.FLOAT
        ? !isBinary()
        : kind == Kind.INTEGER && duration.isEmpty() && !isUnsigned();
  }

  /** The value of a {@linkplain #isPlainNumber plain} number. */
  double plainNumber(long bits) {
    return kind == Kind.FLOAT ? Double.longBitsToDouble(bits) : (double) bits;
  }

  boolean isBinary() {
    return stored() == PrimitiveTypeName.BINARY
        || stored() == PrimitiveTypeName.FIXED_LEN_BYTE_ARRAY
        || stored() == PrimitiveTypeName.INT96;
  }

  /** The unit in which {@link #integer} counts a timestamp or a time of day. */
  Optional<TimeUnit> unit() {
    if (meaning() instanceof TimestampLogicalTypeAnnotation timestamp) {
      return Optional.of(timestamp.getUnit());
    } else if (meaning() instanceof TimeLogicalTypeAnnotation time) {
      return Optional.of(time.getUnit());
    }
    return kind == Kind.TIMESTAMP ? Optional.of(TimeUnit.MICROS) : Optional.empty();
  }

  double number(LeafValueBuffer cells, int i) {
    if (kind == Kind.DECIMAL) {
      return decimal(cells, i).doubleValue();
    } else if (kind == Kind.FLOAT) {
      return isBinary() ? half(cells.binary(i)) : Double.longBitsToDouble(cells.bits(i));
    }
    long value = integer(cells, i);
    return value < 0 && isUnsigned() ? value + 0x1p64 : value;
  }

  private static double half(byte[] bytes) {
    int exponent = bytes[1] >> 2 & 0x1f;
    int fraction = (bytes[1] & 3) << 8 | (bytes[0] & 0xff);
    double size =
        switch (exponent) {
          case 0 -> Math.scalb((double) fraction, -24);
          case 31 -> fraction == 0 ? Double.POSITIVE_INFINITY : Double.NaN;
          default -> Math.scalb(1024.0 + fraction, exponent - 25);
        };
    return bytes[1] < 0 ? -size : size;
  }

  private BigDecimal decimal(LeafValueBuffer cells, int i) {
    BigInteger unscaled =
        isBinary() ? new BigInteger(cells.binary(i)) : BigInteger.valueOf(cells.bits(i));
    return new BigDecimal(unscaled, ((DecimalLogicalTypeAnnotation) meaning()).getScale());
  }

  long integer(LeafValueBuffer cells, int i) {
    if (stored() == PrimitiveTypeName.INT96 || (kind == Kind.TIMESTAMP && storesDates())) {
      Instant instant = instant(cells, i);
      return instant.getEpochSecond() * 1_000_000 + instant.getNano() / 1_000;
    }
    boolean narrow = stored() == PrimitiveTypeName.INT32;
    return cells.bits(i) & (narrow && isUnsigned() ? 0xffff_ffffL : -1L);
  }

  private boolean isUnsigned() {
    return meaning() instanceof IntLogicalTypeAnnotation integer && !integer.isSigned();
  }

  Instant instant(LeafValueBuffer cells, int i) {
    if (storesDates()) {
      return Instant.ofEpochSecond(cells.bits(i) * SECONDS_OF_A_DAY);
    } else if (stored() == PrimitiveTypeName.INT96) {
      ByteBuffer value = ByteBuffer.wrap(cells.binary(i)).order(ByteOrder.LITTLE_ENDIAN);
      long days = value.getInt(Long.BYTES) - JULIAN_DAY_OF_1970;
      return Instant.ofEpochSecond(days * SECONDS_OF_A_DAY, value.getLong(0));
    }
    return Instant.EPOCH.plus(cells.bits(i), ChronoUnit.valueOf(unit().orElseThrow().name()));
  }

  /** Refuses bytes that are not UTF-8, since different values would give the same text. */
  String text(LeafValueBuffer cells, int i) throws CharacterCodingException {
    if (kind == Kind.DECIMAL) {
      return decimal(cells, i).toPlainString();
    }
    ByteBuffer bytes = ByteBuffer.wrap(cells.binary(i));
    if (kind == Kind.UUID) {
      return new UUID(bytes.getLong(), bytes.getLong()).toString();
    }
    String text = new String(cells.binary(i), StandardCharsets.UTF_8);
    // Only the slower decoder tells malformed bytes from a stored replacement character.
    return text.indexOf('\ufffd') < 0
        ? text
        : StandardCharsets.UTF_8.newDecoder().decode(bytes).toString();
  }

  @Override
  public String toString() {
    String type = stored().name().toLowerCase(Locale.ROOT);
    return (isList() ? "a list of " : "") + type + (meaning() == null ? "" : " " + meaning());
  }
}
