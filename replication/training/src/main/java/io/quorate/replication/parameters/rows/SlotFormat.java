package io.quorate.replication.parameters.rows;

import io.quorate.core.codec.MalformedException;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.RowLayout;
import io.quorate.replication.parameters.core.SnapshotId;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.TreeMap;

/**
 * The encoding of a slot, for snapshots on disk and copies for other nodes.
 *
 * <pre>
 *  int32     slot
 *  int8      1 if it has all rows; 0 if those that changed since the cut before
 *  int64     steps applied
 *  int64     for each shard its clock
 *  for each table
 *    int32   count
 *    rows    int64 key, then the record as float32
 *  only in copies for other nodes
 *    int32   count of cuts that can be read, then for each, the oldest first
 *      int64, int64, int32     its term, step and again
 *      for each table          int32 count; each int64 key, int8 whether there was a row, then it
 *    int32   count of contributions that wait
 *    each    int64 step, int32 shard, float64 weight, int32 length, bytes as they came
 * </pre>
 */
final class SlotFormat {
  private final ParameterJobSettings job;

  SlotFormat(ParameterJobSettings job) {
    this.job = job;
  }

  /**
   * Writes {@code slot} for a snapshot.
   *
   * @param whole whether to write all rows
   */
  void write(DataOutputStream out, RowSlot slot, boolean whole) throws IOException {
    write(out, slot, whole, false);
  }

  /** Writes {@code slot} for another node, including earlier versions and pending contributions. */
  void writeCopy(DataOutputStream out, RowSlot slot) throws IOException {
    write(out, slot, true, true);
    writeSnapshots(out, slot);
    writeWaiting(out, slot);
  }

  private void write(DataOutputStream out, RowSlot slot, boolean whole, boolean waiting)
      throws IOException {
    out.writeInt(slot.number);
    out.writeByte(whole ? 1 : 0);
    out.writeLong(slot.step());
    for (long clock : slot.clocks()) {
      // In lock step, a reader without the pending contributions computes them again.
      out.writeLong(job.lockStep && !waiting ? slot.step() : clock);
    }
    for (VersionedSlotTable rows : slot.tables) {
      if (whole) {
        rows.sweep(slot.step());
      }
      writeRows(out, rows, whole ? rows.keys() : rows.changed());
    }
  }

  private static void writeSnapshots(DataOutputStream out, RowSlot slot) throws IOException {
    List<SnapshotId> snapshots = slot.tables[0].snapshots();
    out.writeInt(snapshots.size());
    for (SnapshotId snapshot : snapshots) {
      out.writeLong(snapshot.term());
      out.writeLong(snapshot.step());
      out.writeInt(snapshot.again());
      for (VersionedSlotTable rows : slot.tables) {
        float[] record = new float[rows.format.floats];
        ByteBuffer bytes = ByteBuffer.allocate(Float.BYTES * record.length);
        long[] keys = rows.changedAfter(snapshot);
        out.writeInt(keys.length);
        for (long key : keys) {
          boolean row = rows.copy(key, snapshot, record);
          out.writeLong(key);
          out.writeByte(row ? 1 : 0);
          if (row) {
            bytes.clear();
            bytes.asFloatBuffer().put(record);
            out.write(bytes.array());
          }
        }
      }
    }
  }

  private void writeWaiting(DataOutputStream out, RowSlot slot) throws IOException {
    int count = 0;
    for (SlotContribution[] all : slot.waiting().values()) {
      for (SlotContribution one : all) {
        count += one == null ? 0 : 1;
      }
    }
    out.writeInt(count);
    for (Map.Entry<Long, SlotContribution[]> step : slot.waiting().entrySet()) {
      for (int shard = 0; shard < job.shards; shard++) {
        SlotContribution one = step.getValue()[shard];
        if (one != null) {
          out.writeLong(step.getKey());
          out.writeInt(shard);
          out.writeDouble(one.weight());
          out.writeInt(one.length());
          out.write(one.content(), one.from(), one.length());
        }
      }
    }
  }

  private static void writeRows(DataOutputStream out, VersionedSlotTable rows, long[] keys)
      throws IOException {
    int floats = rows.format.floats;
    float[] record = new float[floats];
    ByteBuffer bytes = ByteBuffer.allocate(Long.BYTES + Float.BYTES * floats);
    int count = 0;
    for (long key : keys) {
      count += rows.has(key) ? 1 : 0;
    }
    out.writeInt(count);
    for (long key : keys) {
      if (rows.has(key)) {
        rows.copy(key, record);
        bytes.clear();
        bytes.putLong(key).asFloatBuffer().put(record);
        out.write(bytes.array());
      }
    }
  }

  /** Reads the number of the next slot. */
  int readNumber(DataInputStream in) throws IOException {
    int number = in.readInt();
    if (number < 0 || number >= job.slots) {
      throw new MalformedException("a slot " + number + " of " + job.slots);
    }
    return number;
  }

  /**
   * Reads the rest of {@code slot} after its number, and replaces its rows if the file has all.
   * Tables that the job does not have are skipped; missing ones begin empty.
   *
   * @param layout the layout of the file
   * @param snapshotStep the number of completed steps, from which shards continue if their number
   *     has changed
   */
  void read(DataInputStream in, RowSlot slot, RowLayout layout, long snapshotStep)
      throws IOException {
    long[] saved = new long[layout.shards()];
    long step = readState(in, slot, layout, saved);
    long[] clocks = new long[job.shards];
    boolean same = layout.shards() == job.shards && !job.lockStep;
    for (int i = 0; i < clocks.length; i++) {
      clocks[i] = same ? saved[i] : snapshotStep;
    }
    slot.complete(job.lockStep ? snapshotStep : step, clocks, new TreeMap<>());
  }

  /**
   * Reads the rest of a copy after its number.
   *
   * @return whether the slot accepted the copy
   */
  boolean readCopy(DataInputStream in, RowSlot slot) throws IOException {
    long[] clocks = new long[job.shards];
    final long step = readState(in, slot, job.layout(), clocks);
    int snapshots = in.readInt();
    for (int i = 0; i < snapshots; i++) {
      SnapshotId snapshot = new SnapshotId(in.readLong(), in.readLong(), in.readInt());
      for (VersionedSlotTable rows : slot.tables) {
        rows.snapshot(snapshot);
        int count = in.readInt();
        for (int k = 0; k < count; k++) {
          long key = in.readLong();
          boolean row = in.readByte() == 1;
          rows.putFormer(key, row ? floats(in, rows.format.floats) : null);
        }
      }
    }
    return slot.complete(step, clocks, readWaiting(in)) == RowSlot.Outcome.TAKEN;
  }

  private static float[] floats(DataInputStream in, int count) throws IOException {
    float[] floats = new float[count];
    ByteBuffer.wrap(in.readNBytes(Float.BYTES * count)).asFloatBuffer().get(floats);
    return floats;
  }

  /** Reads the step of the slot, and fills in the clocks. */
  private long readState(DataInputStream in, RowSlot slot, RowLayout layout, long[] clocks)
      throws IOException {
    boolean whole = in.readByte() == 1;
    if (whole) {
      for (VersionedSlotTable rows : slot.tables) {
        rows.clear();
      }
    }
    long step = in.readLong();
    for (int i = 0; i < clocks.length; i++) {
      clocks[i] = in.readLong();
    }
    for (RowLayout.Table table : layout.tables()) {
      OptionalInt index = job.indexOf(table.name());
      if (index.isPresent()) {
        readRows(in, slot.tables[index.getAsInt()]);
      } else {
        skipRows(in, table);
      }
    }
    return step;
  }

  private TreeMap<Long, SlotContribution[]> readWaiting(DataInputStream in) throws IOException {
    TreeMap<Long, SlotContribution[]> waiting = new TreeMap<>();
    int count = in.readInt();
    for (int i = 0; i < count; i++) {
      long step = in.readLong();
      int shard = in.readInt();
      double weight = in.readDouble();
      byte[] content = in.readNBytes(in.readInt());
      waiting.computeIfAbsent(step, key -> new SlotContribution[job.shards])[shard] =
          new SlotContribution(weight, content, 0, content.length);
    }
    return waiting;
  }

  private static void readRows(DataInputStream in, VersionedSlotTable rows) throws IOException {
    int floats = rows.format.floats;
    float[] record = new float[floats];
    byte[] bytes = new byte[Long.BYTES + Float.BYTES * floats];
    int count = in.readInt();
    for (int i = 0; i < count; i++) {
      in.readFully(bytes);
      ByteBuffer content = ByteBuffer.wrap(bytes);
      long key = content.getLong();
      content.asFloatBuffer().get(record);
      rows.put(key, record);
    }
  }

  /** Skips the rest of a slot after its number. */
  void skip(DataInputStream in, RowLayout layout) throws IOException {
    in.readByte();
    in.skipNBytes(Long.BYTES * (1L + layout.shards()));
    for (RowLayout.Table table : layout.tables()) {
      skipRows(in, table);
    }
  }

  private static void skipRows(DataInputStream in, RowLayout.Table table) throws IOException {
    in.skipNBytes((Long.BYTES + (long) Float.BYTES * table.floats()) * in.readInt());
  }
}
