package io.quorate.core.pubsub.bus;

import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.FencedException;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.ReplyTo;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Settlement;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Verdict;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/** A delivery that waits for a subscriber, or that the subscriber is working on. Thread-safe. */
final class HeldDelivery implements Delivery, QueuedItem {
  private static final Duration MAX_TIME = Duration.ofDays(365);

  /** The stages of a delivery, in order. */
  private enum Stage {
    /** Waits in the queue. */
    QUEUED,
    /** The subscriber is working on it. */
    TAKEN,
    /** Settled, or returned without an attempt. */
    SETTLED
  }

  /** The progress of a delivery at the {@link PoisonMessageGate}. */
  enum Admission {
    /** The gate has not seen the delivery. */
    NONE,
    /** Waits for an answer of the broker, and later deliveries wait too. */
    ASKED,
    /** Waits for another call to end, and only its key waits too. */
    SET_ASIDE,
    ADMITTED
  }

  volatile Admission admission = Admission.NONE;

  private final BusSubscription subscription;
  private final BrokerEffect.Deliver effect;

  /** Null until the subscriber asks for it, so that waiting deliveries share the broker's bytes. */
  private volatile Message message;

  /** The time at which the delivery arrived, or was last extended. */
  private volatile long handedNanos;

  /** The time at which the subscriber got it. */
  private volatile long takenNanos;

  /** The time that the subscriber has requested, counted from {@link #takenNanos}. */
  private volatile long prolongedNanos;

  /** Guarded by this. */
  private Stage stage = Stage.QUEUED;

  /** True once the handler has ended, or was abandoned. Guarded by this. */
  private boolean hasEnded;

  private volatile boolean isRefused;

  HeldDelivery(BusSubscription subscription, BrokerEffect.Deliver effect, long nowNanos) {
    this.subscription = subscription;
    this.effect = effect;
    this.handedNanos = nowNanos;
    this.takenNanos = nowNanos;
  }

  BrokerEffect.Deliver effect() {
    return effect;
  }

  long handedNanos() {
    return handedNanos;
  }

  long takenNanos() {
    return takenNanos;
  }

  long prolongedNanos() {
    return prolongedNanos;
  }

  /** Records the progress at the gate, and lets the subscriber look at its queue again. */
  void advance(Admission next) {
    admission = next;
    subscription.schedule();
  }

  /** On the loop: passes the options of the topic to the subscription. */
  void described(TopicOptions options) {
    subscription.described(topic(), options);
  }

  /**
   * Runs {@code replace} unless the handler has ended, and returns whether it did. A handler that
   * ends later sees the effects of {@code replace}.
   */
  synchronized boolean abandon(Runnable replace) {
    if (hasEnded) {
      return false;
    }
    hasEnded = true;
    replace.run();
    return true;
  }

  /** Records the end of the handler; returns false if it was abandoned before. */
  synchronized boolean endCall() {
    boolean isInTime = !hasEnded;
    hasEnded = true;
    return isInTime;
  }

  /** Returns whether the broker delivers the message again if it is not settled. */
  boolean comesAgain() {
    return effect.kind() != TopicKind.MEMORY;
  }

  /** Passes this delivery to the subscriber; true at most once. */
  synchronized boolean take(long nowNanos) {
    if (stage != Stage.QUEUED) {
      return false;
    }
    takenNanos = nowNanos;
    stage = Stage.TAKEN;
    return true;
  }

  /** Returns whether this delivery waits in the queue. */
  synchronized boolean isWaiting() {
    return stage == Stage.QUEUED;
  }

  /** Returns whether the subscriber has taken this delivery, and then failed or rejected it. */
  boolean isRefused() {
    return isRefused;
  }

  /** Returns whether the subscriber is working on it. */
  synchronized boolean isTaken() {
    return stage == Stage.TAKEN;
  }

  /** Returns whether the subscriber is working on it and has not exceeded its time limit. */
  boolean isWithinItsTime(long nowNanos) {
    return isTaken() && subscription.isWithinItsTime(this, nowNanos);
  }

  /** Returns this delivery to the broker, unless the subscriber has it. */
  void release() {
    if (forget()) {
      sayReleased();
    }
  }

  /** Notifies the broker that this delivery was returned. */
  void sayReleased() {
    subscription.settle(this, settlement(Verdict.RELEASE, 0, ""), null);
  }

  /**
   * Drops this delivery without notifying the broker, unless the subscriber has it; returns whether
   * it was dropped.
   */
  synchronized boolean forget() {
    if (stage != Stage.QUEUED) {
      return false;
    }
    stage = Stage.SETTLED;
    return true;
  }

  /** Records that the broker's time limit has started again, at {@code nowNanos} or later. */
  void extended(long nowNanos) {
    handedNanos = nowNanos;
  }

  /** Settles this delivery on behalf of the subscriber, unless the subscriber has done so. */
  void settleIfOpen(Verdict verdict, long delayMillis, String reason) {
    settleOnce(settlement(verdict, delayMillis, reason), null);
  }

  private Settlement settlement(Verdict verdict, long delayMillis, String reason) {
    return new Settlement(effect.subscription(), effect.tag(), 1, verdict, delayMillis, reason);
  }

  private CompletableFuture<Void> settle(Verdict verdict, long delayMillis, String reason) {
    ReplyFuture<Void> future = subscription.newReply();
    if (!settleOnce(settlement(verdict, delayMillis, reason), future)) {
      future.settle(
          null,
          new FencedException("delivery of message " + effect.sequence() + " is already settled"));
    }
    return future;
  }

  /** Returns whether this was the first settlement. {@code future} may be null. */
  private boolean settleOnce(Settlement settlement, ReplyFuture<Void> future) {
    synchronized (this) {
      if (stage != Stage.TAKEN) {
        return false;
      }
      stage = Stage.SETTLED;
      isRefused = settlement.verdict() != Verdict.ACK;
    }
    subscription.settle(this, settlement, future);
    subscription.doneWith(this);
    return true;
  }

  @Override
  public CompletableFuture<Void> ack() {
    return settle(Verdict.ACK, 0, "");
  }

  @Override
  public CompletableFuture<Void> nack(Duration delay) {
    requireTime("delay", delay);
    return settle(Verdict.NACK, delay.toMillis(), "refused by the subscriber");
  }

  @Override
  public CompletableFuture<Void> reject(String reason) {
    return settle(Verdict.REJECT, 0, Objects.requireNonNull(reason, "reason"));
  }

  @Override
  public void prolong(Duration time) {
    requireTime("time", time);
    prolongedNanos = subscription.nowNanos() - takenNanos + time.toNanos();
    subscription.prolonged(this);
  }

  private static void requireTime(String name, Duration time) {
    Objects.requireNonNull(time, name);
    if (time.isNegative() || time.compareTo(MAX_TIME) > 0) {
      throw new IllegalArgumentException(name + " must be 0 to 365 days, was " + time);
    }
  }

  @Override
  public boolean wantsReply() {
    return effect.replyTo().isPresent();
  }

  @Override
  public CompletableFuture<Void> reply(Message answer) {
    answer.requirePublishable();
    if (answer.deliverAt().isPresent()) {
      throw new IllegalArgumentException("an answer cannot have a delivery time, was " + answer);
    }
    ReplyTo replyTo =
        effect
            .replyTo()
            .orElseThrow(() -> new IllegalStateException("the message does not expect a reply"));
    return subscription.reply(replyTo, answer);
  }

  @Override
  public Message message() {
    Message decoded = message;
    if (decoded == null) {
      decoded = effect.message();
      message = decoded;
    }
    return decoded;
  }

  @Override
  public boolean isDeletion() {
    return subscription.isDeletion(topic(), message());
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
    return effect.sequence();
  }

  @Override
  public long generation() {
    return effect.generation();
  }

  @Override
  public int attempt() {
    return effect.attempt();
  }

  @Override
  public long timestampMillis() {
    return effect.timestampMillis();
  }

  @Override
  public String toString() {
    return "Delivery["
        + effect.topic()
        + " "
        + effect.partition()
        + "/"
        + effect.sequence()
        + ", attempt "
        + attempt()
        + "]";
  }
}
