package io.quorate.replication.parameters.node;

import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;

/** A cache for rows of one version, which evicts the least recently used. For use by one thread. */
final class RowCache {
  private record RowId(int table, long key) {}

  /** The overhead of a row: its key, its entry and the array's header. */
  private static final int BYTES_AROUND = 120;

  private final long maxBytes;
  private final LinkedHashMap<RowId, float[]> rows = new LinkedHashMap<>(16, 0.75f, true);
  private long bytes;

  RowCache(long maxBytes) {
    this.maxBytes = maxBytes;
  }

  /** Returns null if the row is not cached. */
  float[] get(int table, long key) {
    return rows.get(new RowId(table, key));
  }

  void put(int table, long key, float[] row) {
    float[] before = rows.put(new RowId(table, key), row);
    bytes += before == null ? bytesOf(row) : 0;
    Iterator<Map.Entry<RowId, float[]>> eldest = rows.entrySet().iterator();
    while (bytes > maxBytes) {
      bytes -= bytesOf(eldest.next().getValue());
      eldest.remove();
    }
  }

  void remove(int table, long key) {
    float[] before = rows.remove(new RowId(table, key));
    bytes -= before == null ? 0 : bytesOf(before);
  }

  private static long bytesOf(float[] row) {
    return BYTES_AROUND + (long) Float.BYTES * row.length;
  }

  long[] keys(int table) {
    return rows.keySet().stream().filter(id -> id.table() == table).mapToLong(RowId::key).toArray();
  }

  void clear() {
    rows.clear();
    bytes = 0;
  }
}
