package io.quorate.core.pubsub.bus;

import io.quorate.core.EventLoop;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.broker.SubscriberNote;
import io.quorate.core.pubsub.broker.SubscriberNoteCodec;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Lets idle members of a group take the messages without a key that wait for a busy one. Offers the
 * member to the broker for such messages of all partitions, and returns those that have waited for
 * a second. The broker then sends no more until the member has finished a message. Owned by the
 * bus's loop, unless stated otherwise.
 *
 * <p>A member that returns a message gets a smaller window, which grows again with each message
 * that it finishes.
 */
final class WorkSharer {
  private static final long WAIT_NANOS = TimeUnit.SECONDS.toNanos(1);
  private static final long LOOK_NANOS = WAIT_NANOS / 2;

  private final BrokerBus bus;
  private final BusSubscription subscription;
  private final EventLoop loop;

  /** The topics with several partitions. A topic with one partition keeps its whole order. */
  private final Set<String> topics = new ConcurrentSkipListSet<>();

  /** True once an upgraded broker has accepted the offer of the present subscription. */
  private volatile boolean accepted;

  private final AtomicBoolean hasReturned = new AtomicBoolean();
  private boolean looking;

  WorkSharer(BrokerBus bus, BusSubscription subscription, EventLoop loop) {
    this.bus = bus;
    this.subscription = subscription;
    this.loop = loop;
  }

  /** Repeats the offer with each assignment, which the broker also sends when it is upgraded. */
  void assigned(BrokerEffect.Assign assign) {
    bus.catalog()
        .describe(
            assign.topic(),
            found -> {
              if (found.isEmpty() || found.get().partitions() == 1) {
                topics.remove(assign.topic());
              } else if (found.get().kind() != TopicKind.MEMORY) {
                topics.add(assign.topic());
                if (!accepted && subscription.isKnown()) {
                  offer();
                }
              }
            });
  }

  /** Any thread. */
  private void offer() {
    String session = subscription.session();
    long number = subscription.number;
    bus.settler()
        .settle(
            session,
            SubscriberNoteCodec.encode(number, new SubscriberNote.Shares()),
            null,
            answer -> {
              if (answer == 0
                  && session.equals(subscription.session())
                  && number == subscription.number) {
                accepted = true;
                watch();
              }
            });
  }

  /** The subscription at the broker has ended. */
  void over() {
    accepted = false;
    hasReturned.set(false);
  }

  /** Any thread: whether other members may take {@code delivery}. */
  boolean isShared(HeldDelivery delivery) {
    return accepted && isShareable(delivery);
  }

  private boolean isShareable(HeldDelivery delivery) {
    return delivery.effect().key().isEmpty() && topics.contains(delivery.topic());
  }

  /** Any thread: the return of {@code delivery} has been submitted to the broker. */
  void returned(HeldDelivery delivery) {
    if (subscription.options.acknowledgement() != SubscribeOptions.Acknowledgement.AUTOMATIC
        && isShareable(delivery)) {
      hasReturned.set(true);
    }
  }

  /** Starts to check the waiting times of the queued deliveries. */
  void watch() {
    if (accepted && !looking) {
      looking = true;
      loop.schedule(LOOK_NANOS, this::look);
    }
  }

  private void look() {
    looking = false;
    if (!subscription.runner.isCalled()) {
      // Deliveries may have been returned after the last call.
      hasRoom();
    }
    if (!subscription.isKnown() || subscription.queue().isEmpty()) {
      return;
    }
    long now = bus.nowNanos();
    if (subscription.isWorking()) {
      subscription
          .queue()
          .takeBack(
              each -> each.isWaiting() && isShared(each) && now - each.handedNanos() >= WAIT_NANOS,
              HeldDelivery::release);
    }
    watch();
  }

  /**
   * Any thread: a call of the subscriber has returned. A subscriber that acknowledges by hand has
   * room again, although it may settle nothing until it has received more.
   */
  void hasRoom() {
    if (hasReturned.get() && hasReturned.getAndSet(false) && subscription.isOpen()) {
      offer();
    }
  }
}
