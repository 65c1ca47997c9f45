package io.quorate.replication.scan;

import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import java.util.List;
import java.util.Map;

/**
 * A range of keys with their cells.
 *
 * @param found the cells, in no particular order; absent ones may be included
 * @param unreadable keys whose values cannot be read, with the reason
 * @param nextLeaf the start of the next page, as a leaf of the tree of keys; beyond the last leaf
 *     if this is the last page
 */
public record KeyScanPage(List<Found> found, Map<Key, String> unreadable, int nextLeaf) {
  /** A key and its newest cell. */
  public record Found(Key key, Cell cell) {}
}
