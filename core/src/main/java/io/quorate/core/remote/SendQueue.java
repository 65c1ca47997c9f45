package io.quorate.core.remote;

import io.quorate.core.Environment;
import io.quorate.core.flow.BudgetClaim;
import io.quorate.core.flow.LinkBudget;
import io.quorate.core.lifecycle.LoopWakeup;
import io.quorate.core.lifecycle.Scope;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/**
 * Holds the items for one peer or Raft group until the node's link has room for them. Here they
 * delay no heartbeat, and an item that would be late can be refused without an effect. Items leave
 * in order, and the queue resumes by itself. Owned by the loop of its scope.
 *
 * @param <T> the type of items
 */
public final class SendQueue<T> {
  /**
   * The budget has no timer, and notices an unreachable destination only when a queue asks for
   * room.
   */
  private static final long POLL_NANOS = 50_000_000;

  private final Scope scope;
  private final Sender<T> sender;
  private final LinkBudget.Share share;
  private final Deque<T> items = new ArrayDeque<>();
  private long bytes;

  /** True if the last {@link #drain} has left items that wait for room. */
  private boolean held;

  private boolean polling;

  /**
   * The owner of a queue. All methods run on its loop.
   *
   * @param <T> the type of items
   */
  public interface Sender<T> {
    /** The bytes that {@code item} takes on the link; constant while it waits. 0 needs no room. */
    int bytes(T item);

    /** Sends {@code batch}, and counts its bytes with {@link SendQueue#sent}. */
    void send(List<T> batch);

    /** Returns false while nothing can be sent. The owner drains the queue when that changes. */
    default boolean isReady() {
      return true;
    }

    /** Returns whether {@code item} needs no sending any more. */
    default boolean hasEnded(T item) {
      return false;
    }

    /**
     * Returns whether the deadline of a held item is less than {@code neededNanos} away. Under
     * overload, the oldest items would use the link and still get no answer.
     */
    default boolean isLate(T item, long neededNanos) {
      return false;
    }

    /** Fails a late item, which has left the queue. */
    default void refuse(T item) {}

    /** The limit for a batch of several items. */
    default long maxBatchBytes() {
      return Long.MAX_VALUE;
    }
  }

  private SendQueue(LinkBudget budget, Scope scope, Sender<T> sender) {
    this.scope = scope;
    this.sender = sender;
    LoopWakeup wakeup = new LoopWakeup(scope, this::resume);
    this.share = budget.share(() -> !scope.isClosed() && wakeup.wake());
  }

  /** Creates a queue for writes, whose bytes leave this node. An idle queue needs no closing. */
  public static <T> SendQueue<T> forWrites(Environment environment, Scope scope, Sender<T> sender) {
    return new SendQueue<>(LinkBudget.sending(environment), scope, sender);
  }

  /** Creates a queue for reads, whose bytes are those of the expected answers. */
  public static <T> SendQueue<T> forReads(Environment environment, Scope scope, Sender<T> sender) {
    return new SendQueue<>(LinkBudget.receiving(environment), scope, sender);
  }

  /** The size for a write that cannot be divided later; unlimited unless the link is busy. */
  public static long turnBytes(Environment environment) {
    return LinkBudget.sending(environment).turnBytes();
  }

  /** Returns whether the answers to this node's reads wait in a queue on their way. */
  public static boolean areAnswersDelayed(Environment environment) {
    return LinkBudget.receiving(environment).isBusy();
  }

  /** Returns whether an item of {@code itemBytes} may be sent now, without joining the queue. */
  public boolean admits(int itemBytes) {
    return items.isEmpty() && (itemBytes == 0 || share.roomBytes(itemBytes) > 0);
  }

  /** Appends {@code item}, which leaves with a later {@link #drain}. */
  public void add(T item) {
    items.add(item);
    bytes += sender.bytes(item);
  }

  /** Sends the items that fit as one batch, and the others later. Returns whether it sent any. */
  public boolean drain() {
    if (items.isEmpty() || !sender.isReady()) {
      hold(false);
      return false;
    }
    List<T> batch = take();
    // Items that fail at once may return to the queue. Their owner decides when to try again.
    boolean hasMore = !items.isEmpty();
    if (!batch.isEmpty()) {
      sender.send(batch);
    }
    hold(hasMore && !items.isEmpty());
    return !batch.isEmpty();
  }

  /** Counts {@code sentBytes} against the node's budget until the result is ended. */
  public BudgetClaim sent(int sentBytes) {
    return sentBytes == 0 ? BudgetClaim.NONE : share.sent(sentBytes);
  }

  /** Empties the queue, and returns its items in order. */
  public List<T> removeAll() {
    List<T> all = new ArrayList<>(items);
    items.clear();
    bytes = 0;
    return all;
  }

  /** Ends all claims and drops the measured latency, because the path has changed or ended. */
  public void restart() {
    held = false;
    share.restart();
  }

  /** The bytes of the waiting items. */
  public long bytes() {
    return bytes;
  }

  /** The bytes that may be in flight while this queue has the link to itself. Any thread. */
  public long limitBytes() {
    return share.limitBytes();
  }

  /** Returns whether no item waits. */
  public boolean isEmpty() {
    return items.isEmpty();
  }

  /** Returns whether items wait for room on the link. */
  public boolean isHeld() {
    return held;
  }

  /** A generous estimate for the time from sending an item to its answer; 0 before the first. */
  public long expectedNanos() {
    return share.expectedNanos();
  }

  /** The first item, or null. */
  public T peek() {
    return items.peek();
  }

  /** The bytes of this queue that are sent and not answered. */
  public long flyingBytes() {
    return share.flyingBytes();
  }

  /** Returns whether the budget still grows quickly, so that the present rate predicts nothing. */
  public boolean isStarting() {
    return share.isStarting();
  }

  private List<T> take() {
    long neededNanos = held ? share.expectedNanos() : 0;
    for (T next = items.peek(); next != null; next = items.peek()) {
      if (sender.hasEnded(next)) {
        remove();
      } else if (held && sender.isLate(next, neededNanos)) {
        sender.refuse(remove());
      } else {
        break;
      }
    }
    long roomBytes = items.isEmpty() ? 0 : share.roomBytes(sender.bytes(items.element()));
    long maxBytes = sender.maxBatchBytes();
    List<T> batch = new ArrayList<>();
    long batchBytes = 0;
    for (T next = items.peek(); next != null; next = items.peek()) {
      int nextBytes = sender.bytes(next);
      if (sender.hasEnded(next)) {
        remove();
      } else if ((batchBytes < roomBytes || nextBytes == 0)
          && (batch.isEmpty() || batchBytes + nextBytes <= maxBytes)) {
        batchBytes += nextBytes;
        batch.add(remove());
      } else {
        break;
      }
    }
    return batch;
  }

  private T remove() {
    T first = items.remove();
    bytes -= sender.bytes(first);
    return first;
  }

  private void hold(boolean more) {
    if (more || held) {
      held = more;
      share.waits(more);
    }
    if (more && !polling) {
      polling = true;
      scope.later(POLL_NANOS, this::poll);
    }
  }

  private void poll() {
    polling = false;
    resume();
  }

  private void resume() {
    if (held) {
      drain();
    }
  }
}
