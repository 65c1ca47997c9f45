package io.quorate.core.pubsub.bus;

import io.quorate.core.EventLoop;
import io.quorate.core.pubsub.DeadLetters;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.broker.SubscriberNote;
import io.quorate.core.pubsub.broker.SubscriberNoteCodec;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Controls the start of deliveries that may crash their process: those that have failed before, or
 * must not fail again. The broker is notified before a subscriber starts such a delivery, so that
 * it can attribute a crash. A delivery on its last two attempts starts only while subscribers work
 * on no other such delivery, so that a crash does not affect the others. The delivery waits for the
 * others for up to their time limits. Owned by the bus's loop.
 */
final class PoisonMessageGate {
  private static final Logger log = LoggerFactory.getLogger(PoisonMessageGate.class);
  private static final long WARNING_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);

  /** A delivery that is to start, with the action that starts it. */
  private record Waiting(HeldDelivery delivery, boolean alone, Runnable begin) {}

  private final BrokerBus bus;
  private final EventLoop loop;
  private final Deque<Waiting> waiting = new ArrayDeque<>();

  /** The started deliveries, in order. */
  private final Set<HeldDelivery> begun = new LinkedHashSet<>();

  /** The started delivery that excludes all others; null if there is none. */
  private HeldDelivery alone;

  private long warnAgainNanos;

  PoisonMessageGate(BrokerBus bus, EventLoop loop) {
    this.bus = bus;
    this.loop = loop;
    this.warnAgainNanos = bus.nowNanos();
  }

  /** Runs {@code begin} once the subscriber may start {@code delivery}. */
  void admit(HeldDelivery delivery, Runnable begin) {
    bus.catalog()
        .describe(
            delivery.topic(),
            options -> {
              int most = options.map(each -> each.redelivery().maxDeliveries()).orElse(1);
              if (options.isPresent() && delivery.attempt() > most) {
                warnOfMissingRoom(delivery, options.get());
              }
              if (delivery.attempt() == 1 && most > 1) {
                begin.run();
                return;
              }
              // Two attempts, since a message on its first attempt may crash the process during
              // one.
              Waiting next = new Waiting(delivery, delivery.attempt() >= most - 1, begin);
              waiting.add(next);
              admitNext();
              scheduleEndOfTimeout(next);
            });
  }

  /** A message outlives its last attempt only if its dead letter could not be stored. */
  private void warnOfMissingRoom(HeldDelivery delivery, TopicOptions options) {
    long now = bus.nowNanos();
    if (now - warnAgainNanos >= 0) {
      warnAgainNanos = now + WARNING_INTERVAL_NANOS;
      log.warn(
          "a message stays in its topic because its dead letter was not stored; resend or discard"
              + " the dead letters, or raise the limits of their topic delivery={}"
              + " deadLetterTopic={}",
          delivery,
          options
              .redelivery()
              .deadLetterTopic()
              .orElse(DeadLetters.defaultTopicOf(delivery.topic())));
    }
  }

  private void scheduleEndOfTimeout(Waiting next) {
    if (!waiting.contains(next)) {
      return;
    }
    try {
      loop.schedule(
          bus.timeoutNanos(),
          () -> {
            forgetLate();
            admitNext();
            if (!next.delivery().isWaiting() && waiting.remove(next)) {
              // The bus has returned the delivery meanwhile: the ones behind it need not wait.
              next.begin().run();
            }
            scheduleEndOfTimeout(next);
          });
    } catch (RejectedExecutionException e) {
      // The environment is closed, and the subscriber's thread will start no more deliveries.
      waiting.remove(next);
    }
  }

  /** Ignores deliveries that exceed their time limit, so that they do not block the others. */
  private void forgetLate() {
    long now = bus.nowNanos();
    begun.removeIf(each -> !each.isWaiting() && !each.isWithinItsTime(now));
    if (alone != null && !begun.contains(alone)) {
      alone = null;
    }
  }

  private void admitNext() {
    while (!waiting.isEmpty() && alone == null) {
      if (waiting.peek().alone() && !begun.isEmpty()) {
        return;
      }
      admit(waiting.poll());
    }
  }

  private void admit(Waiting next) {
    HeldDelivery delivery = next.delivery();
    begun.add(delivery);
    if (next.alone()) {
      alone = delivery;
    }
    tellBegun(delivery, next.begin());
  }

  /** Notifies the broker, after all earlier settlements, and then runs {@code then}. */
  void tellBegun(HeldDelivery delivery, Runnable then) {
    BrokerEffect.Deliver effect = delivery.effect();
    bus.settler()
        .settle(
            effect.session(),
            SubscriberNoteCodec.encode(
                effect.subscription(), new SubscriberNote.Begins(effect.tag())),
            null,
            answered -> then.run());
  }

  /** Removes {@code delivery}, which the subscriber has finished or will not start. */
  void done(HeldDelivery delivery) {
    if (begun.remove(delivery)) {
      if (alone == delivery) {
        alone = null;
      }
      admitNext();
    }
  }

  /** Drops all deliveries, since their session is over. */
  void over() {
    begun.clear();
    alone = null;
    admitNext();
  }
}
