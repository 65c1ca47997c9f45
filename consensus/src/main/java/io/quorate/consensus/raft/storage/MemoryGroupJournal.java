package io.quorate.consensus.raft.storage;

import io.quorate.consensus.raft.core.Effect;
import io.quorate.consensus.raft.core.Units;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/** Keeps the units in the heap, and reports them as durable at once. */
public final class MemoryGroupJournal implements Journal {
  /** The header of an array and the reference to it. */
  private static final int ARRAY_BYTES = 24;

  private final Executor loop;
  private final Durable listener;
  private final List<byte[]> units = new ArrayList<>();
  private long bytes;
  private long last;
  private boolean telling;

  public MemoryGroupJournal(Executor loop, Durable listener) {
    this.loop = loop;
    this.listener = listener;
  }

  @Override
  public long firstUnit() {
    return last - units.size() + 1;
  }

  @Override
  public CompletableFuture<List<byte[]>> read(long unit, long maxBytes) {
    int from = (int) (unit - firstUnit());
    int to = from + 1;
    long total = units.get(from).length;
    while (to < units.size() && total + units.get(to).length <= maxBytes) {
      total += units.get(to++).length;
    }
    return CompletableFuture.completedFuture(List.copyOf(units.subList(from, to)));
  }

  @Override
  public long memoryBytes() {
    return bytes + (long) units.size() * ARRAY_BYTES;
  }

  @Override
  public long append(Effect.Persist unit) {
    byte[] encoded = Units.encode(unit);
    units.add(encoded);
    bytes += encoded.length;
    last++;
    if (!telling) {
      telling = true;
      loop.execute(() -> {
        telling = false;
        listener.durable(last);
      });
    }
    return last;
  }

  @Override
  public long lastUnit() {
    return last;
  }

  @Override
  public void dropBefore(long unit) {
    List<byte[]> dropped = units.subList(0, (int) (unit - firstUnit()));
    dropped.forEach(each -> bytes -= each.length);
    dropped.clear();
  }
}
