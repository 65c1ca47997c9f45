package io.quorate.consensus.raft.core;

/** The entries at the end of a log that are in the heap: {@code [firstIndex, nextIndex)}. */
final class LogTailCache {
  private static final int MIN_SLOTS = 16;

  /** The heap that an entry takes besides its encoded bytes. */
  private static final int OBJECT_BYTES = 80;

  /** By index modulo the length, which is a power of two; null outside of the range. */
  private RaftEntry[] slots = new RaftEntry[MIN_SLOTS];

  private long firstIndex;
  private long nextIndex;
  private long bytes;

  long firstIndex() {
    return firstIndex;
  }

  /** The encoded bytes of all entries. */
  long bytes() {
    return bytes;
  }

  long memoryBytes() {
    return bytes + (nextIndex - firstIndex) * OBJECT_BYTES + (long) slots.length * Integer.BYTES;
  }

  RaftEntry get(long index) {
    if (index < firstIndex || index >= nextIndex) {
      throw new IndexOutOfBoundsException(
          "index " + index + ", the heap has [" + firstIndex + ", " + nextIndex + ")");
    }
    return slots[slot(index)];
  }

  void add(RaftEntry entry) {
    if (nextIndex - firstIndex == slots.length) {
      resize(2 * slots.length);
    }
    slots[slot(nextIndex++)] = entry;
    bytes += entry.length;
  }

  /** Removes the entries before {@code index}, which may be beyond the last entry. */
  void removeBefore(long index) {
    while (firstIndex < Math.min(index, nextIndex)) {
      remove(firstIndex++);
    }
    firstIndex = Math.max(firstIndex, index);
    nextIndex = Math.max(nextIndex, index);
  }

  /** Removes the entries from {@code index} on, which may be before the first entry. */
  void removeFrom(long index) {
    while (nextIndex > Math.max(index, firstIndex)) {
      remove(--nextIndex);
    }
    firstIndex = Math.min(firstIndex, index);
    nextIndex = Math.min(nextIndex, index);
  }

  /** Frees the slots that a burst of entries has left. */
  void trim() {
    if (firstIndex == nextIndex && slots.length > MIN_SLOTS) {
      resize(MIN_SLOTS);
    }
  }

  private void remove(long index) {
    bytes -= slots[slot(index)].length;
    slots[slot(index)] = null;
  }

  private void resize(int length) {
    RaftEntry[] resized = new RaftEntry[length];
    for (long index = firstIndex; index < nextIndex; index++) {
      resized[(int) index & (length - 1)] = slots[slot(index)];
    }
    slots = resized;
  }

  private int slot(long index) {
    return (int) index & (slots.length - 1);
  }
}
