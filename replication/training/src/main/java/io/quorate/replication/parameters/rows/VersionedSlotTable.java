package io.quorate.replication.parameters.rows;

import io.quorate.replication.parameters.core.RowFormat;
import io.quorate.replication.parameters.core.SnapshotId;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.LongStream;

/**
 * The rows of one slot in one table, with their state at the last snapshots. The first change after
 * a snapshot goes to a new record, and a layer keeps the old one. Taking a snapshot therefore
 * copies no rows. A snapshot can be read while training continues, and the changes since the
 * previous snapshot are known.
 */
final class VersionedSlotTable {
  /** The records as of {@code snapshot} of all rows changed since, or {@link RowKeyIndex#NONE}. */
  private record Layer(SnapshotId snapshot, RowKeyIndex former) {}

  /**
   * The number of rows that are located before the first is used. They are scattered in memory, and
   * a processor can wait for several addresses at once if no other work is in between.
   */
  static final int RUN = 32;

  final RowFormat format;
  private final RowRecordPool records;
  private final RowMemoryBudget memory;
  private final RowKeyIndex current;

  /** The newest last. */
  private final List<Layer> layers = new ArrayList<>();

  private final int[] found = new int[RUN];

  VersionedSlotTable(RowFormat format, RowRecordPool records, RowMemoryBudget memory) {
    this.format = format;
    this.records = records;
    this.memory = memory;
    this.current = new RowKeyIndex(memory);
  }

  /**
   * Updates rows, and creates missing ones.
   *
   * @param keys without duplicates; only the first {@code count} are used
   * @param sums the sums of their gradients, concatenated
   */
  void apply(long[] keys, int count, float[] sums, float scale, long step) {
    for (int from = 0; from < count; from += RUN) {
      int run = Math.min(RUN, count - from);
      for (int i = 0; i < run; i++) {
        found[i] = find(keys[from + i]);
      }
      for (int i = 0; i < run; i++) {
        prefetch(found[i]);
      }
      for (int i = 0; i < run; i++) {
        apply(keys[from + i], found[i], sums, (from + i) * format.width, scale, step);
      }
    }
  }

  private void apply(long key, int record, float[] sums, int sumAt, float scale, long step) {
    int frame = records.load(toChange(key, record));
    float[] array = records.array(frame);
    int at = records.at(frame);
    boolean isNew = record < 0 || format.isExpired(array, at, step);
    if (isNew) {
      format.begin(key, array, at);
    }
    format.apply(array, at, isNew, sums, sumAt, scale, step);
    records.changed(frame);
  }

  boolean isExpired(int record, long step) {
    int frame = records.load(record);
    return format.isExpired(records.array(frame), records.at(frame), step);
  }

  /** The record of {@code key} that may be changed; {@code record} is its present one. */
  private int toChange(long key, int record) {
    RowKeyIndex former = layers.isEmpty() ? null : layers.get(layers.size() - 1).former();
    boolean kept = former == null || former.get(key) != RowKeyIndex.ABSENT;
    if (kept && record >= 0) {
      return record;
    }
    if (!kept) {
      former.put(key, Math.max(RowKeyIndex.NONE, record));
    }
    int next = record < 0 ? records.allocate() : records.copy(record);
    current.put(key, next);
    return next;
  }

  /** Prefetches a record, if it exists. */
  void prefetch(int record) {
    if (record >= 0) {
      records.prefetch(record);
    }
  }

  /** Finds the record of {@code key}, for {@link #read}. */
  int find(long key) {
    return current.get(key);
  }

  /** Finds the record of {@code key} as of a snapshot that {@linkplain #has exists}. */
  int find(long key, SnapshotId snapshot) {
    int record = RowKeyIndex.ABSENT;
    for (int i = indexOf(snapshot); i < layers.size() && record == RowKeyIndex.ABSENT; i++) {
      record = layers.get(i).former().get(key);
    }
    return record == RowKeyIndex.ABSENT ? current.get(key) : record;
  }

  /** Returns whether a row is certainly equal at two snapshots; determined without reading it. */
  boolean isUnchanged(long key, SnapshotId from, SnapshotId to) {
    return format.isSteady() && find(key, from) == find(key, to);
  }

  /**
   * Writes the values as needed for {@code step}.
   *
   * @param record the record of the key, as returned by {@link #find find}
   */
  void read(long key, int record, float[] out, int outAt, long step) {
    if (record >= 0) {
      int frame = records.load(record);
      float[] array = records.array(frame);
      int at = records.at(frame);
      if (!format.isExpired(array, at, step)) {
        format.look(array, at, out, outAt, step);
        return;
      }
    }
    format.initial(key, out, outAt);
  }

  /** Returns whether rows can be read as of {@code snapshot}. */
  boolean has(SnapshotId snapshot) {
    return indexOf(snapshot) >= 0;
  }

  private int indexOf(SnapshotId snapshot) {
    for (int i = layers.size() - 1; i >= 0; i--) {
      if (layers.get(i).snapshot().equals(snapshot)) {
        return i;
      }
    }
    return -1;
  }

  /** Returns whether {@link #changed} has exactly the changes since {@code snapshot}. */
  boolean isNewest(SnapshotId snapshot) {
    return !layers.isEmpty() && layers.get(layers.size() - 1).snapshot().equals(snapshot);
  }

  /** Keeps the present state of the rows as {@code id}. */
  void snapshot(SnapshotId snapshot) {
    layers.add(new Layer(snapshot, new RowKeyIndex(memory)));
  }

  /** The snapshots that can be read, the oldest first. */
  List<SnapshotId> snapshots() {
    return layers.stream().map(Layer::snapshot).toList();
  }

  /** The keys whose rows changed between {@code snapshot} and the next one. */
  long[] changedAfter(SnapshotId snapshot) {
    return layers.get(indexOf(snapshot)).former().keys();
  }

  /** Copies the row of such a key as of {@code snapshot}; false if there was none. */
  boolean copy(long key, SnapshotId snapshot, float[] out) {
    int record = layers.get(indexOf(snapshot)).former().get(key);
    if (record < 0) {
      return false;
    }
    copy(record, out);
    return true;
  }

  /**
   * Stores the row of a key as of the newest snapshot; {@code content} is null if there was none.
   */
  void putFormer(long key, float[] content) {
    int record = RowKeyIndex.NONE;
    if (content != null) {
      record = records.allocate();
      put(record, content);
    }
    layers.get(layers.size() - 1).former().put(key, record);
  }

  /** Drops the versions before {@code snapshot}, unless that is the last one known. */
  void forgetBefore(SnapshotId snapshot) {
    while (layers.size() > 1 && layers.get(0).snapshot().compareTo(snapshot) < 0) {
      forget(layers.remove(0));
    }
  }

  private void forget(Layer layer) {
    for (long key : layer.former().keys()) {
      int record = layer.former().get(key);
      if (record >= 0) {
        records.release(record);
      }
    }
    layer.former().clear();
  }

  /** The keys whose rows have changed since the last snapshot; all if there was none. */
  long[] changed() {
    return layers.isEmpty() ? current.keys() : layers.get(layers.size() - 1).former().keys();
  }

  int size() {
    return current.size();
  }

  long[] keys() {
    return current.keys();
  }

  /** Returns whether there is a row for {@code key}. */
  boolean has(long key) {
    return current.get(key) >= 0;
  }

  /** Copies the record of a key that {@linkplain #has has one}. */
  void copy(long key, float[] out) {
    copy(current.get(key), out);
  }

  private void copy(int record, float[] out) {
    int frame = records.load(record);
    System.arraycopy(records.array(frame), records.at(frame), out, 0, format.floats);
  }

  /** Stores a record copied from another node. */
  void put(long key, float[] content) {
    put(toChange(key, current.get(key)), content);
  }

  private void put(int record, float[] content) {
    int frame = records.load(record);
    System.arraycopy(content, 0, records.array(frame), records.at(frame), format.floats);
    records.changed(frame);
  }

  /**
   * Creates a row for {@code key} with these values, as if its last gradient had come in {@code
   * step}.
   */
  void put(long key, float[] values, int from, long step) {
    int frame = records.load(toChange(key, current.get(key)));
    format.begin(key, records.array(frame), records.at(frame), values, from, step);
    records.changed(frame);
  }

  /** The keys that may have had a row as of {@code snapshot}, in ascending order. */
  long[] keysAt(SnapshotId snapshot) {
    LongStream all = LongStream.of(current.keys());
    for (int i = indexOf(snapshot); i < layers.size(); i++) {
      all = LongStream.concat(all, LongStream.of(layers.get(i).former().keys()));
    }
    return all.filter(key -> find(key, snapshot) >= 0).sorted().distinct().toArray();
  }

  /** Releases the records of rows that expired before {@code step}. */
  void sweep(long step) {
    for (long key : current.keys()) {
      int record = current.get(key);
      if (isExpired(record, step)) {
        boolean kept =
            layers.isEmpty()
                || layers.get(layers.size() - 1).former().get(key) != RowKeyIndex.ABSENT;
        if (kept) {
          records.release(record);
        } else {
          layers.get(layers.size() - 1).former().put(key, record);
        }
        current.remove(key);
      }
    }
  }

  /** Removes all rows. */
  void clear() {
    layers.forEach(this::forget);
    layers.clear();
    for (long key : current.keys()) {
      records.release(current.get(key));
    }
    current.clear();
  }
}
