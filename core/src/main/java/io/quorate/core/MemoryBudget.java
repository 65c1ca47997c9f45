package io.quorate.core;

import io.quorate.core.argument.ArgumentBounds;
import java.util.Comparator;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;

/**
 * The part of the heap that data may fill: stored values and messages, logs, and waiting commands.
 * All nodes of a process share one heap and one budget. A component reserves memory before it
 * stores more data, and refuses a write that does not fit, as it does when the disk is full. So the
 * heap is never exhausted, and reads and deletions still work.
 *
 * <pre>{@code
 * MemoryBudget.Account messages = MemoryBudget.of(environment).account("messages");
 * if (!messages.take(message.length + OVERHEAD_BYTES)) {
 *   throw new RefusedException(messages.shortage());
 * }
 * }</pre>
 *
 * <p>Count the memory that the data really takes: an object has a header of 16 bytes, and each
 * reference to it takes 4 to 8. Data that can be read again or dropped at any time, such as a
 * cache, has a separate limit. Thread-safe.
 *
 * <p>The budget of a real process is 7/16 of its heap. If the heap stays full all the same, the
 * node closes.
 */
public final class MemoryBudget {
  private static final long MIB = 1 << 20;

  /**
   * The budget of this process: 7/16 of its heap. The rest is for caches, work and the application.
   */
  private static final MemoryBudget HEAP =
      new MemoryBudget(Runtime.getRuntime().maxMemory() / 16 * 7);

  private final long limitBytes;
  private final AtomicLong usedBytes = new AtomicLong();

  /** Bytes by use, over all accounts. */
  private final Map<String, AtomicLong> uses = new ConcurrentSkipListMap<>();

  private final Queue<String> explanations = new ConcurrentLinkedQueue<>();

  private MemoryBudget(long limitBytes) {
    this.limitBytes = limitBytes;
  }

  /**
   * Returns the budget of the process that runs {@code environment}; unlimited in the simulator.
   */
  public static MemoryBudget of(Environment environment) {
    return environment.shared(MemoryBudget.class, () -> ofBytes(Long.MAX_VALUE));
  }

  /**
   * Limits a simulated node to {@code limitBytes}. Call this before any component requests the
   * budget of {@code environment}.
   *
   * @throws IllegalStateException if the environment has a budget already
   */
  public static MemoryBudget limit(Environment environment, long limitBytes) {
    ArgumentBounds.requireAtLeast("limitBytes", limitBytes, 1);
    MemoryBudget budget = ofBytes(limitBytes);
    if (environment.shared(MemoryBudget.class, () -> budget) != budget) {
      throw new IllegalStateException(
          "node "
              + environment.self()
              + " already has a memory budget: set the limit before opening components");
    }
    return budget;
  }

  static MemoryBudget ofBytes(long limitBytes) {
    return new MemoryBudget(limitBytes);
  }

  /**
   * The budget that all real environments of this process have in common.
   *
   * @since 0.2.0
   */
  public static MemoryBudget ofHeap() {
    return HEAP;
  }

  /** Limit for all data together. */
  public long limitBytes() {
    return limitBytes;
  }

  /** Memory that all data together takes now. */
  public long usedBytes() {
    return usedBytes.get();
  }

  /** Returns whether the budget is exhausted. */
  public boolean isFull() {
    return usedBytes.get() >= limitBytes;
  }

  /**
   * Opens an account for one component.
   *
   * @param use the kind of data, in the plural, as shown in refusals. Accounts may share a use
   */
  public Account account(String use) {
    return new Account(uses.computeIfAbsent(use, unknown -> new AtomicLong()));
  }

  /** Explains a refusal: the budget is full, which data fills it, and what to do. */
  public String shortage() {
    String largest =
        uses.entrySet().stream()
            .filter(use -> use.getValue().get() >= MIB)
            .sorted(Comparator.comparing(use -> -use.getValue().get()))
            .map(use -> use.getKey() + " " + use.getValue().get() / MIB + " MiB")
            .collect(Collectors.joining(", "));
    return "no memory for more data: "
        + usedBytes.get() / MIB
        + " of "
        + limitBytes / MIB
        + " MiB are in use"
        + (largest.isEmpty() ? "" : " (" + largest + ")")
        + "; delete data or start the JVM with a larger heap (-Xmx)"
        + explanations.stream().findFirst().map(text -> "; " + text).orElse("");
  }

  /**
   * Adds a reason why memory cannot be freed to {@link #shortage}, until the result is closed. Only
   * the oldest reason is shown.
   *
   * @since 0.2.0
   */
  public Registration explainShortage(String reason) {
    explanations.add(Objects.requireNonNull(reason, "reason"));
    AtomicBoolean closed = new AtomicBoolean();
    return () -> {
      if (!closed.getAndSet(true)) {
        explanations.remove(reason);
      }
    };
  }

  /** The memory use of one component. Closing the account releases all of it. */
  public final class Account implements Registration {
    private final AtomicLong useBytes;
    private final AtomicLong ownBytes = new AtomicLong();

    private Account(AtomicLong useBytes) {
      this.useBytes = useBytes;
    }

    /** Counts {@code bytes} more and returns true, or returns false if they do not fit. */
    public boolean take(long bytes) {
      if (usedBytes.addAndGet(bytes) > limitBytes) {
        usedBytes.addAndGet(-bytes);
        return false;
      }
      useBytes.addAndGet(bytes);
      ownBytes.addAndGet(bytes);
      return true;
    }

    /**
     * Counts {@code bytes} more whether or not they fit: for existing data, such as that of a
     * snapshot, and for deletions, which need a little memory to free more.
     */
    public void add(long bytes) {
      usedBytes.addAndGet(bytes);
      useBytes.addAndGet(bytes);
      ownBytes.addAndGet(bytes);
    }

    /** Releases {@code bytes}. */
    public void release(long bytes) {
      add(-bytes);
    }

    /**
     * Sets the count of this account to {@code bytes}, whether or not they fit. For use by one
     * thread.
     */
    public void set(long bytes) {
      add(bytes - ownBytes.get());
    }

    /** Bytes counted by this account. */
    public long bytes() {
      return ownBytes.get();
    }

    /** Bytes counted by all accounts with the same use. */
    public long useBytes() {
      return useBytes.get();
    }

    /** As {@link MemoryBudget#shortage}. */
    public String shortage() {
      return MemoryBudget.this.shortage();
    }

    @Override
    public void close() {
      set(0);
    }
  }
}
