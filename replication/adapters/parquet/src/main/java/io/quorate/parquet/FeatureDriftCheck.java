package io.quorate.parquet;

import io.quorate.parquet.RowSample.Value;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Finds the features whose values differ between the blocks of a sample. Ids and dates differ too,
 * but mixing a table for their sake would only multiply its reads. They are recognized by their
 * type, by their order within a block, or by ranges that ascend. Not thread-safe.
 */
final class FeatureDriftCheck implements RowSample.Check {
  private static final Pattern DATE =
      Pattern.compile("\\d{4}-\\d\\d(\\D.*)?|(19|20)\\d\\d(0[1-9]|1[0-2])(0[1-9]|[12]\\d|3[01])");

  /** In standard deviations. Most features of a growing table drift by less. */
  private static final double MIN_SHIFT = 0.4;

  /** The lowest and the highest value of a block. */
  private record Range(Value min, Value max) {}

  /** The findings about one stored column. */
  private static final class Column {
    final List<Range> ranges = new ArrayList<>();
    boolean isTime;
    boolean drifts;
    double shift;
    boolean hasEmptyBlock;

    /** True while each block is sorted and varies, as ids do even if each file restarts them. */
    boolean isSorted = true;

    /** A day number and the number of a device look alike, whereas a range of ids ascends. */
    boolean differs() {
      return drifts
          && !isTime
          && !isSorted
          && (hasEmptyBlock || (shift >= MIN_SHIFT && !ascends()));
    }

    private boolean ascends() {
      return ranges.stream().allMatch(range -> range.min.compare(range.max) < 0)
          && IntStream.range(1, ranges.size())
              .allMatch(i -> ranges.get(i - 1).max.compare(ranges.get(i).min) <= 0);
    }
  }

  private final List<String> features;
  private final Map<String, Column> stored = new TreeMap<>();

  /** The values of the columns that come from folder names. */
  private final Map<String, Set<String>> partitions = new TreeMap<>();

  FeatureDriftCheck(List<String> features) {
    this.features = features;
  }

  @Override
  public void addFile(ColumnProjection columns) {
    for (String feature : features) {
      if (columns.isPartition(feature)) {
        columns
            .partition(feature)
            .ifPresent(partitions.computeIfAbsent(feature, first -> new HashSet<>())::add);
      }
    }
  }

  @Override
  public void addBlock(String name, LeafColumn leaf, List<Value> block) {
    List<Value> values = block.stream().filter(value -> !value.equals(Value.NULL)).toList();
    Column column = stored.computeIfAbsent(name, first -> new Column());
    column.isTime |=
        leaf.kind() == LeafColumn.Kind.DATE || leaf.kind() == LeafColumn.Kind.TIMESTAMP;
    if (values.isEmpty()) {
      column.hasEmptyBlock = true;
      column.isSorted = false;
      return;
    }
    Value min = Collections.min(values, Value::compare);
    Value max = Collections.max(values, Value::compare);
    column.ranges.add(new Range(min, max));
    column.isSorted &= min.compare(max) < 0 && (isOrdered(values, 1) || isOrdered(values, -1));
  }

  private static boolean isOrdered(List<Value> values, int direction) {
    return IntStream.range(1, values.size())
        .allMatch(i -> direction * Integer.signum(values.get(i).compare(values.get(i - 1))) >= 0);
  }

  /** Accepts all blocks, since only the whole sample tells an id from a feature. */
  @Override
  public boolean accepts(String name, List<List<Value>> blocks) {
    Column column = stored.get(name);
    if (column.shift < MIN_SHIFT && RankRandomnessCheck.drifts(blocks, Value::compare)) {
      column.drifts = true;
      column.shift = RankRandomnessCheck.largestShift(blocks, Value::compare);
    }
    return true;
  }

  /** The features that a step must mix. */
  List<String> differing() {
    return Stream.concat(
            stored.keySet().stream().filter(name -> stored.get(name).differs()),
            partitions.keySet().stream()
                .filter(name -> partitions.get(name).size() > 1)
                .filter(name -> !partitions.get(name).stream().allMatch(DATE.asMatchPredicate())))
        .toList();
  }
}
