package io.quorate.core.pubsub.bus;

import io.quorate.core.EventLoop;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Keeps busy keys from using up the credits of a subscription that has idle handlers. Returns the
 * later deliveries of such keys, so that the broker holds them back and sends other keys. The
 * earlier ones stay, so that a key loses no speed. Owned by the bus's loop.
 */
final class BusyKeyMonitor {
  private static final long LOOK_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final BusSubscription subscription;
  private final HandlerSlots slots;
  private final EventLoop loop;
  private boolean looking;

  BusyKeyMonitor(BusSubscription subscription, HandlerSlots slots, EventLoop loop) {
    this.subscription = subscription;
    this.slots = slots;
    this.loop = loop;
  }

  /** Starts to check the queue. */
  void watch() {
    if (!looking) {
      looking = true;
      loop.schedule(LOOK_NANOS, this::look);
    }
  }

  private void look() {
    looking = false;
    if (!subscription.isKnown() || subscription.queue().isEmpty()) {
      return;
    }
    int half = subscription.options.credits() / 2;
    List<HeldDelivery> waiting =
        subscription
            .queue()
            .deliveries(
                each -> each.isWaiting() && each.comesAgain() && !each.effect().key().isEmpty(),
                Integer.MAX_VALUE);
    if (waiting.size() > half
        && slots.hasIdleSlot()
        && subscription.runner.selector.next() == null) {
      giveBackBeyond(Math.max(1, half / subscription.options.concurrency()), waiting);
    }
    watch();
  }

  private void giveBackBeyond(int share, List<HeldDelivery> waiting) {
    Map<String, Integer> counts = new HashMap<>();
    Map<String, Long> firstTags = new HashMap<>();
    for (HeldDelivery each : waiting) {
      String key = KeyRewindTracker.keyOf(each.effect());
      if (counts.merge(key, 1, Integer::sum) > share) {
        firstTags.putIfAbsent(key, each.effect().tag());
      }
    }
    List<HeldDelivery> returned = new ArrayList<>();
    subscription
        .queue()
        .takeBack(
            each ->
                each.effect().tag()
                    >= firstTags.getOrDefault(
                        KeyRewindTracker.keyOf(each.effect()), Long.MAX_VALUE),
            each -> {
              if (each.forget()) {
                returned.add(each);
              }
            });
    // The earliest first, so that the broker rewinds each key only once.
    returned.reversed().forEach(HeldDelivery::sayReleased);
    subscription.schedule();
  }
}
