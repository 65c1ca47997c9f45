package io.quorate.parquet;

import io.quorate.parquet.LeafColumn.Kind;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.OffsetDateTime;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeFormatterBuilder;
import java.time.format.ResolverStyle;
import java.time.temporal.ChronoField;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;

/**
 * The chosen columns of one row. A field of a struct has a name such as {@code user.age}. Each
 * accessor throws an {@link IllegalArgumentException} that names the column if it was not chosen,
 * has another type, or is null where no null is allowed.
 */
public final class ParquetRow {
  private static final Pattern DATE = Pattern.compile("\\d{4}-\\d\\d-\\d\\d");

  /** A date, optionally with a time and an offset, as Delta Lake, Spark and pyarrow write them. */
  private static final DateTimeFormatter PARTITION_TIME =
      new DateTimeFormatterBuilder()
          .append(DateTimeFormatter.ISO_LOCAL_DATE)
          .optionalStart()
          .appendLiteral('T')
          .append(DateTimeFormatter.ISO_LOCAL_TIME)
          .appendPattern("[XXX][X]")
          .optionalEnd()
          .parseDefaulting(ChronoField.HOUR_OF_DAY, 0)
          .parseDefaulting(ChronoField.OFFSET_SECONDS, 0)
          .toFormatter(Locale.ROOT)
          .withResolverStyle(ResolverStyle.STRICT);

  /** A Java type, and the kinds of values that convert to it. */
  @SuppressWarnings("ImmutableEnumChecker") // The sets are never changed.
  private enum Wanted {
    NUMBER("a number", EnumSet.range(Kind.INTEGER, Kind.TIME)),
    INTEGER("an integer", EnumSet.of(Kind.INTEGER, Kind.TIMESTAMP, Kind.DATE, Kind.TIME)),
    INSTANT("a timestamp or a date", EnumSet.of(Kind.TIMESTAMP, Kind.DATE)),
    TEXT("text, a UUID or a decimal", EnumSet.of(Kind.TEXT, Kind.UUID, Kind.DECIMAL)),
    BYTES("text or bytes", EnumSet.allOf(Kind.class));

    private final String text;
    private final Set<Kind> kinds;

    Wanted(String text, Set<Kind> kinds) {
      this.text = text;
      this.kinds = kinds;
    }
  }

  private final ColumnProjection columns;

  /** By the index of their leaf; null where {@link #numbers} has the leaf's only value. */
  private final LeafValueBuffer[] cells;

  private final long[] numbers;

  private final FolderTimeUnitResolver.Check units;

  /** The size of the dense arrays that were made from sparse vectors. */
  private long expandedBytes;

  ParquetRow(
      ColumnProjection columns,
      LeafValueBuffer[] cells,
      long[] numbers,
      FolderTimeUnitResolver.Check units) {
    this.numbers = numbers;
    this.columns = columns;
    this.cells = cells;
    this.units = units;
  }

  /** Returns whether {@code column} has no value in this row. A list with null elements has one. */
  public boolean isNull(String column) {
    if (columns.isPartition(column)) {
      return columns.partition(column).isEmpty();
    }
    ColumnProjection.Field field = field(column);
    LeafColumn leaf = field.leaves().get(0);
    // The fields of a map or of a list of structs are null only if the whole collection is.
    return of(leaf).firstLevel
            < Math.min(field.level(), Long.numberOfTrailingZeros(leaf.emptyLevels()))
        && (leaf.emptyLevels() >> of(leaf).firstLevel & 1) == 0;
  }

  /**
   * A floating-point, integer, decimal or boolean value. Dates and times are as for {@link
   * #integer}.
   */
  public double number(String column) {
    LeafColumn plain = columns.plainNumber(column);
    if (plain != null && cells[plain.index()] == null) {
      return plain.plainNumber(numbers[plain.index()]);
    }
    if (columns.isPartition(column)) {
      return partition(column, Wanted.NUMBER, ParquetRow::parseNumber);
    }
    LeafColumn leaf = single(column, Wanted.NUMBER);
    return numberAt(column, leaf, 0);
  }

  /** As {@link #number}; empty for null. */
  public OptionalDouble optionalNumber(String column) {
    return isNull(column) ? OptionalDouble.empty() : OptionalDouble.of(number(column));
  }

  /**
   * An integer with all its bits, such as a key. Unsigned values from 2^63 on are negative. A date
   * counts days since 1970. A timestamp counts in its stored unit, microseconds for INT96, and is
   * refused if the files have different units; {@link #instant} reads them all.
   */
  public long integer(String column) {
    LeafColumn plain = columns.plainNumber(column);
    if (plain != null && plain.kind() == Kind.INTEGER && cells[plain.index()] == null) {
      return numbers[plain.index()];
    }
    if (columns.isPartition(column)) {
      return partition(column, Wanted.INTEGER, ParquetRow::parseInteger);
    }
    LeafColumn leaf = single(column, Wanted.INTEGER);
    return integerAt(column, leaf, 0);
  }

  /**
   * A duration of any unit, as pandas and pyarrow write it. {@link #number} and {@link #integer}
   * count it in the unit of the table's first file, as pandas does.
   *
   * @since 0.2.0
   */
  public Duration duration(String column) {
    if (columns.isPartition(column)) {
      // An added column is null in older files.
      throw columns.partition(column).isEmpty()
          ? nullIn(column)
          : new IllegalArgumentException(
              "partition column " + column + " must be a duration: use text");
    }
    LeafColumn leaf = single(column, Wanted.INTEGER);
    return Duration.of(
        of(leaf).bits(0), leaf.duration().orElseThrow(() -> mismatch(column, "a duration", leaf)));
  }

  private double numberAt(String column, LeafColumn leaf, int index) {
    double value = leaf.number(of(leaf), index);
    if (leaf.duration().isEmpty()) {
      return value;
    }
    long own = leaf.duration().get().getDuration().toNanos();
    long common = units.durationUnit(column, leaf.duration().get()).getDuration().toNanos();
    return own >= common ? value * ((double) own / common) : value / ((double) common / own);
  }

  private long integerAt(String column, LeafColumn leaf, int index) {
    long value = leaf.integer(of(leaf), index);
    if (leaf.duration().isEmpty()) {
      return value;
    }
    ChronoUnit common = units.durationUnit(column, leaf.duration().get());
    Duration duration = Duration.of(value, leaf.duration().get());
    long converted = duration.dividedBy(common.getDuration());
    if (!Duration.of(converted, common).equals(duration)) {
      throw new IllegalArgumentException(
          "column %s counts %s in the first file, but is %s: use duration or number"
              .formatted(column, common, duration));
    }
    return converted;
  }

  /** A timestamp of any unit, or the beginning of a date. Values without a time zone are in UTC. */
  public Instant instant(String column) {
    if (columns.isPartition(column)) {
      return partition(
          column,
          Wanted.INSTANT,
          text -> OffsetDateTime.parse(text.replace(' ', 'T'), PARTITION_TIME).toInstant());
    }
    LeafColumn leaf = single(column, Wanted.INSTANT);
    return leaf.instant(of(leaf), 0);
  }

  /** A string, or the usual text of a UUID or a decimal. */
  public String text(String column) {
    return columns.isPartition(column)
        ? partition(column, Wanted.TEXT, text -> text)
        : text(column, single(column, Wanted.TEXT), 0);
  }

  /** A binary value, such as an image. */
  public byte[] bytes(String column) {
    if (columns.isPartition(column)) {
      return text(column).getBytes(StandardCharsets.UTF_8);
    }
    return of(single(column, Wanted.BYTES)).binary(0).clone();
  }

  /**
   * A list of numbers, or a dense or sparse vector of Spark ML with all its entries. Nested lists
   * are joined in row-major order. A null element is NaN, as in pandas.
   */
  public float[] floats(String column) {
    if (columns.isPartition(column)) {
      return new float[] {(float) number(column)};
    }
    if (field(column).vector()) {
      return vector(column);
    }
    LeafColumn leaf = leaf(column, Wanted.NUMBER);
    float[] values = new float[of(leaf).length()];
    LeafValueBuffer own = of(leaf);
    boolean isPlain = leaf.isPlainNumber();
    int stored = 0;
    for (int i = 0; i < values.length; i++) {
      if (own.isGap(i)) {
        values[i] = Float.NaN;
      } else if (isPlain) {
        values[i] = (float) leaf.plainNumber(own.bits(stored++));
      } else {
        values[i] = (float) numberAt(column, leaf, stored++);
      }
    }
    return values;
  }

  /** A list of integers, such as tokens. Nested lists are joined in row-major order. */
  public long[] integers(String column) {
    if (columns.isPartition(column)) {
      return new long[] {integer(column)};
    }
    LeafColumn leaf = leaf(column, Wanted.INTEGER);
    requireNoGaps(column, leaf, "floats");
    long[] values = new long[of(leaf).count()];
    Arrays.setAll(values, i -> integerAt(column, leaf, i));
    return values;
  }

  /** A list of values as for {@link #text}. Nested lists are joined in row-major order. */
  public List<String> texts(String column) {
    if (columns.isPartition(column)) {
      return List.of(text(column));
    }
    LeafColumn leaf = leaf(column, Wanted.TEXT);
    requireNoGaps(column, leaf, "optionalTexts");
    List<String> values = new ArrayList<>();
    for (int i = 0; i < of(leaf).count(); i++) {
      values.add(text(column, leaf, i));
    }
    return values;
  }

  /**
   * As {@link #texts}, with an empty value for each null element.
   *
   * @since 0.2.0
   */
  public List<Optional<String>> optionalTexts(String column) {
    if (columns.isPartition(column)) {
      return List.of(Optional.of(text(column)));
    }
    LeafColumn leaf = leaf(column, Wanted.TEXT);
    List<Optional<String>> values = new ArrayList<>();
    int stored = 0;
    for (int i = 0; i < of(leaf).length(); i++) {
      values.add(of(leaf).isGap(i) ? Optional.empty() : Optional.of(text(column, leaf, stored++)));
    }
    return values;
  }

  private void requireNoGaps(String column, LeafColumn leaf, String accessor) {
    if (of(leaf).length() > of(leaf).count()) {
      throw new IllegalArgumentException("column " + column + " contains a null: use " + accessor);
    }
  }

  private String text(String column, LeafColumn leaf, int index) {
    try {
      return leaf.text(of(leaf), index);
    } catch (CharacterCodingException e) {
      throw new IllegalArgumentException("column " + column + " is not UTF-8: use bytes", e);
    }
  }

  /** Spark stores a dense vector with the type 1, and a sparse one with the type 0. */
  private float[] vector(String column) {
    if (isNull(column)) {
      throw nullIn(column);
    }
    float[] values = floats(column + ".values");
    if (integer(column + ".type") == 1) {
      return values;
    }
    long size = integer(column + ".size");
    long[] indices = integers(column + ".indices");
    if (size < 0
        || indices.length != values.length
        || Arrays.stream(indices).anyMatch(index -> index < 0 || index >= size)) {
      throw new IllegalArgumentException(
          "column " + column + " has a sparse vector whose indices do not fit its size " + size);
    }
    float[] dense = new float[Math.toIntExact(size)];
    for (int i = 0; i < indices.length; i++) {
      dense[(int) indices[i]] = values[i];
    }
    expandedBytes += Float.BYTES * size;
    return dense;
  }

  private <T> T partition(String column, Wanted wanted, Function<String, T> parser) {
    String text = columns.partition(column).orElseThrow(() -> nullIn(column));
    try {
      return parser.apply(text);
    } catch (NumberFormatException | DateTimeException e) {
      throw new IllegalArgumentException(
          "partition column %s must be %s, is \"%s\": use text"
              .formatted(column, wanted.text, text),
          e);
    }
  }

  private static long parseInteger(String text) {
    return DATE.matcher(text).matches() ? LocalDate.parse(text).toEpochDay() : Long.parseLong(text);
  }

  private static double parseNumber(String text) {
    if (text.equalsIgnoreCase("true") || text.equalsIgnoreCase("false")) {
      return Boolean.parseBoolean(text) ? 1 : 0;
    }
    // Java would read the category 7d as the number 7.
    if (text.matches(".*[dDfF]")) {
      throw new NumberFormatException(text);
    }
    return DATE.matcher(text).matches() ? parseInteger(text) : Double.parseDouble(text);
  }

  private LeafValueBuffer of(LeafColumn leaf) {
    LeafValueBuffer own = cells[leaf.index()];
    if (own == null) {
      own = new LeafValueBuffer();
      own.firstLevel = leaf.column().getMaxDefinitionLevel();
      own.add(numbers[leaf.index()]);
    }
    return own;
  }

  private ColumnProjection.Field field(String column) {
    return columns
        .find(column)
        .orElseThrow(() ->
            new IllegalArgumentException("column " + column + " is not among those of the format"));
  }

  private LeafColumn single(String column, Wanted wanted) {
    LeafColumn leaf = onlyLeaf(column);
    if (leaf.isList()) {
      throw mismatch(column, "a single value", leaf);
    }
    return leaf(column, wanted);
  }

  private LeafColumn onlyLeaf(String column) {
    ColumnProjection.Field field = field(column);
    if (field.leaves().size() > 1) {
      String remedy = field.vector() ? "use floats, or read" : "read";
      throw new IllegalArgumentException(
          "column %s has several fields: %s one of %s"
              .formatted(column, remedy, columns.partsOf(column)));
    }
    return field.leaves().get(0);
  }

  /** The leaf of {@code column}, whose values in this row convert to {@code wanted}. */
  private LeafColumn leaf(String column, Wanted wanted) {
    LeafColumn leaf = onlyLeaf(column);
    boolean fits =
        wanted.kinds.contains(leaf.kind()) && (wanted != Wanted.BYTES || leaf.isBinary());
    if (!fits && leaf.kind() != Kind.NULL && !of(leaf).hasNull) {
      throw mismatch(column, wanted.text, leaf);
    }
    if (of(leaf).hasNull) {
      throw nullIn(column);
    }
    if (wanted == Wanted.NUMBER || wanted == Wanted.INTEGER) {
      leaf.unit().ifPresent(unit -> units.require(column, unit));
    }
    return leaf;
  }

  private static IllegalArgumentException nullIn(String column) {
    return new IllegalArgumentException(
        "column " + column + " is null, or contains a null list: check isNull, or fill the gaps");
  }

  private static IllegalArgumentException mismatch(String column, String wanted, LeafColumn leaf) {
    String remedy =
        switch (leaf.kind()) {
          case INTEGER, DATE, TIME -> leaf.isList() ? "use integers" : "use integer";
          case FLOAT, DECIMAL, BOOLEAN -> leaf.isList() ? "use floats" : "use number";
          case TIMESTAMP -> leaf.isList() ? "use integers" : "use instant";
          case TEXT, UUID, NULL -> leaf.isList() ? "use texts" : "use text";
          case INTERVAL -> "write it as a number";
        };
    return new IllegalArgumentException(
        "column " + column + " must be " + wanted + ", is " + leaf + ": " + remedy);
  }

  /** The approximate size of the values in memory. */
  long size() {
    long bytes = expandedBytes;
    for (LeafValueBuffer own : cells) {
      bytes += own == null ? Long.BYTES : own.bytes();
    }
    return bytes;
  }
}
