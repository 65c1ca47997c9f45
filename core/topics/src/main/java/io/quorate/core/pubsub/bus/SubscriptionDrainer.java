package io.quorate.core.pubsub.bus;

import io.quorate.core.lifecycle.Scope;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Drains the subscriptions that are ending. Each subscription lets its subscriber finish its
 * deliveries, and sends the settlements to the broker, before it leaves. After a time limit it
 * leaves at once. Owned by the bus's loop.
 */
final class SubscriptionDrainer {
  /** A subscription that is about to leave, and the tasks to run afterwards. */
  private static final class Leaving {
    final List<Runnable> then = new ArrayList<>();
    boolean callsOver;
  }

  private final Scope scope;
  private final SortedMap<Long, Leaving> all = new TreeMap<>();
  private Runnable whenEmpty;

  SubscriptionDrainer(Scope scope) {
    this.scope = scope;
  }

  /** Ends {@code subscription} for {@code reason}, and runs {@code then} once it can leave. */
  void begin(BusSubscription subscription, String reason, long timeoutNanos, Runnable then) {
    boolean known = all.containsKey(subscription.number);
    all.computeIfAbsent(subscription.number, number -> new Leaving()).then.add(then);
    if (known) {
      return;
    }
    subscription.end(reason);
    if (!subscription.runner.isCalled()) {
      callsOver(subscription);
    }
    if (all.containsKey(subscription.number)) {
      // At once if the environment is closed: no subscriber can finish any more.
      scope.finishAfter(timeoutNanos, () -> leave(subscription));
    }
  }

  boolean isLeaving(BusSubscription subscription) {
    return all.containsKey(subscription.number);
  }

  /** Records that no call of the subscriber is running or will begin. */
  void callsOver(BusSubscription subscription) {
    Leaving leaving = all.get(subscription.number);
    if (leaving != null) {
      leaving.callsOver = true;
      leaveIfDone(subscription);
    }
  }

  /** Lets {@code subscription} leave if its subscriber has nothing left to do. */
  void leaveIfDone(BusSubscription subscription) {
    Leaving leaving = all.get(subscription.number);
    if (leaving != null && leaving.callsOver && subscription.inHand() <= 0) {
      leave(subscription);
    }
  }

  /** Ends the subscription now, whatever its subscriber does. */
  void leave(BusSubscription subscription) {
    Leaving leaving = all.remove(subscription.number);
    if (leaving != null) {
      leaving.then.forEach(Runnable::run);
      tellIfEmpty();
    }
  }

  /** Runs {@code task} when all have left. */
  void whenEmpty(Runnable task) {
    whenEmpty = task;
    tellIfEmpty();
  }

  private void tellIfEmpty() {
    Runnable task = whenEmpty;
    if (task != null && all.isEmpty()) {
      whenEmpty = null;
      task.run();
    }
  }
}
