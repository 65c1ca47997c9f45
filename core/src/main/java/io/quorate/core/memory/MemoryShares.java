package io.quorate.core.memory;

import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.Registration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;

/**
 * Divides the memory for caches and buffers, whose data can be read again or sent later. They may
 * use a quarter of the heap, and less while the data counted by {@link MemoryBudget} needs the
 * room. If the components want more than that, each gets the same fraction of its demand. All nodes
 * of a process share one heap.
 *
 * <p>A share is a limit that the component must observe, not reserved memory. Thread-safe.
 *
 * @hidden
 */
public final class MemoryShares {
  private static final int PART_OF_HEAP = 4;

  /** The fraction of their budget that caches keep even if data fills the heap. */
  private static final int LEAST_PART = 8;

  /** The shares of this process. */
  private static final MemoryShares HEAP =
      new MemoryShares(
          Runtime.getRuntime().maxMemory() / PART_OF_HEAP, MemoryBudget.ofHeap()::usedBytes);

  private final long budgetBytes;
  private final LongSupplier dataBytes;
  private final List<Share> shares = new ArrayList<>();
  private volatile double wantedBytes;

  public MemoryShares(long budgetBytes, LongSupplier dataBytes) {
    this.budgetBytes = budgetBytes;
    this.dataBytes = dataBytes;
  }

  /**
   * The share of one component. Closed when the component ends.
   *
   * @hidden
   */
  public final class Share implements Registration {
    private final long wantedBytes;

    private Share(long wantedBytes) {
      this.wantedBytes = wantedBytes;
    }

    /** The current limit of this component. Cheap to call. */
    public long bytes() {
      double all = MemoryShares.this.wantedBytes;
      long available = available();
      return all <= available ? wantedBytes : (long) (wantedBytes * (available / all));
    }

    @Override
    public void close() {
      synchronized (shares) {
        shares.remove(this);
        divide();
      }
    }
  }

  /**
   * Returns the shares of the process that runs {@code environment}; unlimited in the simulator.
   */
  public static MemoryShares of(Environment environment) {
    return environment.shared(MemoryShares.class, () -> of(Long.MAX_VALUE / 2));
  }

  /**
   * The shares that all real environments of this process have in common.
   *
   * @since 0.2.0
   */
  public static MemoryShares ofHeap() {
    return HEAP;
  }

  /** For tests: divides {@code budgetBytes}. */
  static MemoryShares of(long budgetBytes) {
    return new MemoryShares(budgetBytes, () -> 0);
  }

  /**
   * Adds a component that wants memory.
   *
   * @param wantedBytes the most that the component can use; at least 0
   */
  public Share join(long wantedBytes) {
    if (wantedBytes < 0) {
      throw new IllegalArgumentException("wantedBytes must not be negative, was " + wantedBytes);
    }
    Share share = new Share(wantedBytes);
    synchronized (shares) {
      shares.add(share);
      divide();
    }
    return share;
  }

  private void divide() {
    double wanted = 0;
    for (Share share : shares) {
      wanted += share.wantedBytes;
    }
    wantedBytes = wanted;
  }

  /** Caches and data together take at most twice the budget of the caches, or a little more. */
  private long available() {
    long left = 2 * budgetBytes - dataBytes.getAsLong();
    return Math.max(budgetBytes / LEAST_PART, Math.min(budgetBytes, left));
  }
}
