package io.quorate.core.pubsub.bus;

import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * A run of deliveries that waits for a subscriber as one item. Calls that return quickly are only
 * counted, and acknowledged together. A delivery becomes a {@link HeldDelivery} if its call fails,
 * takes long or settles it, or if the bus may have to return it to the broker. Thread-safe.
 *
 * <p>A call takes long if it is still running after {@code BusOptions.acknowledgeDelay}. Remote
 * buses, manual acknowledgements and concurrent handlers use single deliveries.
 */
final class HeldRun implements QueuedItem {
  /** The index of no delivery. */
  static final int NONE = -1;

  final BrokerEffect.DeliverRun effect;
  private final BusSubscription subscription;
  private final long handedNanos;

  /** The first delivery that has not begun. Guarded by this, as are the fields that follow. */
  private int next;

  /** The delivery of the latest call, unless that is counted as handled. */
  private int calling = NONE;

  /** The single form of {@link #calling}; null until the call is detached. */
  private volatile HeldDelivery detached;

  /** The {@link #handled} deliveries before this index have not been acknowledged yet. */
  private int handledTo;

  private int handled;

  HeldRun(BusSubscription subscription, BrokerEffect.DeliverRun effect, long nowNanos) {
    this.subscription = subscription;
    this.effect = effect;
    this.handedNanos = nowNanos;
  }

  /** Returns whether no delivery is left to begin. */
  synchronized boolean isUsedUp() {
    return next == effect.count();
  }

  /** The subscriber's thread: begins the next delivery; returns its index, or {@link #NONE}. */
  synchronized int begin() {
    detached = null;
    calling = next < effect.count() ? next++ : NONE;
    return calling;
  }

  /**
   * The subscriber's thread: counts the present call as handled, and begins the next one if {@code
   * goOn}. Returns {@link #NONE}, and does neither, if the call was detached.
   */
  synchronized int advance(boolean goOn) {
    if (detached != null) {
      return NONE;
    }
    handled++;
    handledTo = calling + 1;
    calling = NONE;
    return goOn ? begin() : NONE;
  }

  /**
   * Acknowledges the handled deliveries, and makes the present call a single delivery.
   *
   * @param atOnce whether the acknowledgement must not wait for others
   * @return that delivery; null if there is no call
   */
  HeldDelivery detach(boolean atOnce) {
    HeldDelivery running;
    int from;
    int count;
    synchronized (this) {
      if (calling != NONE && detached == null) {
        detached = single(calling);
        subscription.take(detached);
      }
      running = detached;
      from = handledTo - handled;
      count = handled;
      handled = 0;
    }
    if (count > 0) {
      subscription.acknowledge(effect, from, count, atOnce);
    }
    return running;
  }

  /** The subscriber's thread: see {@link HeldDelivery#isRefused}, for the present call. */
  boolean isCallRefused() {
    HeldDelivery call = detached;
    return call != null && call.isRefused();
  }

  /** Removes the deliveries that have not begun, and returns them as single ones. */
  synchronized List<HeldDelivery> takeRest() {
    List<HeldDelivery> rest = new ArrayList<>(effect.count() - next);
    while (next < effect.count()) {
      rest.add(single(next++));
    }
    return rest;
  }

  private HeldDelivery single(int index) {
    return new HeldDelivery(subscription, effect.delivery(index), handedNanos);
  }

  /** Decodes the delivery {@code index} for the subscriber. */
  Delivery deliveryAt(int index) {
    return new Call(index, effect.message(index).decode());
  }

  /** The subscriber's view of one delivery. */
  private final class Call implements Delivery {
    private final int index;
    private final Message message;

    Call(int index, Message message) {
      this.index = index;
      this.message = message;
    }

    /** After the call has returned, the result is a delivery that cannot be settled. */
    private HeldDelivery held() {
      HeldDelivery running = detach(false);
      return running != null && running.sequence() == sequence() ? running : single(index);
    }

    @Override
    public Message message() {
      return message;
    }

    @Override
    public boolean isDeletion() {
      return subscription.isDeletion(topic(), message);
    }

    @Override
    public String topic() {
      return effect.topic();
    }

    @Override
    public int partition() {
      return effect.partition();
    }

    @Override
    public long sequence() {
      return effect.sequence() + index;
    }

    @Override
    public long generation() {
      return effect.generation();
    }

    @Override
    public int attempt() {
      return 1;
    }

    @Override
    public long timestampMillis() {
      return effect.timestampMillis();
    }

    @Override
    public CompletableFuture<Void> ack() {
      return held().ack();
    }

    @Override
    public CompletableFuture<Void> nack(Duration delay) {
      return held().nack(delay);
    }

    @Override
    public CompletableFuture<Void> reject(String reason) {
      return held().reject(reason);
    }

    @Override
    public void prolong(Duration time) {
      held().prolong(time);
    }

    @Override
    public boolean wantsReply() {
      return false;
    }

    @Override
    public CompletableFuture<Void> reply(Message answer) {
      return single(index).reply(answer);
    }

    @Override
    public String toString() {
      return single(index).toString();
    }
  }
}
