package io.quorate.core.pubsub.bus;

import io.quorate.core.EventLoop;
import io.quorate.core.pubsub.DeadLetters;
import io.quorate.core.pubsub.RetryBackoff;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.broker.SubscriberNote;
import io.quorate.core.pubsub.broker.SubscriberNoteCodec;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import io.quorate.core.pubsub.bus.HeldDelivery.Admission;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Controls the start of deliveries that have failed before, or must not fail again. The broker is
 * notified first, so that it can attribute a crash. It answers whether the message may have crashed
 * its subscribers. Only such deliveries wait for each other, for up to their time limits, so that a
 * crash makes no dead letter of another one. Owned by the bus's loop.
 */
final class PoisonMessageGate {
  private static final Logger log = LoggerFactory.getLogger(PoisonMessageGate.class);
  private static final long WARNING_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);

  private final BrokerBus bus;
  private final EventLoop loop;

  /** The deliveries that must start alone, in order. */
  private final Deque<HeldDelivery> waiting = new ArrayDeque<>();

  /** The admitted delivery that excludes those in {@link #waiting}; null if there is none. */
  private HeldDelivery alone;

  private boolean isLookScheduled;
  private long warnAgainNanos;

  PoisonMessageGate(BrokerBus bus, EventLoop loop) {
    this.bus = bus;
    this.loop = loop;
    this.warnAgainNanos = bus.nowNanos();
  }

  /** Admits {@code delivery} once the subscriber may start it. */
  void admit(HeldDelivery delivery) {
    bus.catalog()
        .describe(
            delivery.topic(),
            options -> {
              options.ifPresent(delivery::described);
              if (!delivery.comesAgain() || (delivery.attempt() == 1 && limitOf(options) > 1)) {
                delivery.advance(Admission.ADMITTED);
              } else {
                tell(
                    delivery,
                    new SubscriberNote.Asks(delivery.effect().tag()),
                    answer -> answered(delivery, options, answer));
              }
            });
  }

  private static int limitOf(Optional<TopicOptions> options) {
    return options.map(each -> each.redelivery().maxDeliveries()).orElse(1);
  }

  private void answered(HeldDelivery delivery, Optional<TopicOptions> options, long answer) {
    // Serves 0.4.0 alone, whose brokers do not count losses. The last two attempts run alone there.
    boolean isFormerLevel = answer > SubscriberNote.Asks.ALONE;
    options.ifPresent(topic -> {
      int most = isFormerLevel ? limitOf(options) : RetryBackoff.mostDeliveries(topic.redelivery());
      if (delivery.attempt() > most) {
        warnOfMissingRoom(delivery, topic);
      }
    });
    if (answer <= 0) {
      delivery.advance(Admission.ADMITTED);
    } else if (isFormerLevel && delivery.attempt() < limitOf(options) - 1) {
      begin(delivery);
    } else {
      waiting.add(delivery);
      admitNext();
      if (alone != delivery && delivery.attempt() > 1) {
        delivery.advance(Admission.SET_ASIDE);
      }
    }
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

  private void admitNext() {
    while (alone == null && !waiting.isEmpty()) {
      HeldDelivery next = waiting.remove();
      if (next.isWaiting()) {
        alone = next;
        begin(next);
      } else {
        // The bus has returned the delivery meanwhile, so it only has to leave its queue.
        next.advance(Admission.ADMITTED);
      }
    }
    if (!waiting.isEmpty() && !isLookScheduled) {
      try {
        loop.schedule(bus.timeoutNanos(), this::look);
        isLookScheduled = true;
      } catch (RejectedExecutionException e) {
        // The environment is closed, and the subscribers' threads will start no more deliveries.
        waiting.clear();
      }
    }
  }

  /** Ignores a delivery that exceeds its time limit, so that it does not block the others. */
  private void look() {
    isLookScheduled = false;
    if (alone != null && !alone.isWaiting() && !alone.isWithinItsTime(bus.nowNanos())) {
      alone = null;
    }
    waiting.removeIf(each -> !each.isWaiting());
    admitNext();
  }

  private void begin(HeldDelivery delivery) {
    tell(
        delivery,
        new SubscriberNote.Begins(delivery.effect().tag()),
        _ -> delivery.advance(Admission.ADMITTED));
  }

  /** Sends {@code note} after all earlier settlements. */
  private void tell(HeldDelivery delivery, SubscriberNote note, LongConsumer answered) {
    BrokerEffect.Deliver effect = delivery.effect();
    bus.settler()
        .settle(
            effect.session(),
            SubscriberNoteCodec.encode(effect.subscription(), note),
            null,
            answered);
  }

  /** Removes {@code delivery}, which the subscriber has finished or will not start. */
  void done(HeldDelivery delivery) {
    if (alone == delivery) {
      alone = null;
      admitNext();
    } else {
      waiting.remove(delivery);
    }
  }

  /** Lets the next delivery start, since the session of the present one is over. */
  void over() {
    alone = null;
    admitNext();
  }
}
