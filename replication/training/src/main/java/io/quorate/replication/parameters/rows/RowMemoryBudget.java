package io.quorate.replication.parameters.rows;

/**
 * The heap budget for the rows of one node. Indexes must be in memory and take what they need;
 * frequently used rows get the rest.
 */
public class RowMemoryBudget {
  private final long limitBytes;
  private long takenBytes;

  public RowMemoryBudget(long limitBytes) {
    this.limitBytes = limitBytes;
  }

  long takenBytes() {
    return takenBytes;
  }

  void take(long bytes) {
    takenBytes += bytes;
  }

  void give(long bytes) {
    takenBytes -= bytes;
  }

  boolean hasRoomFor(long bytes) {
    return takenBytes + bytes <= limitBytes;
  }
}
