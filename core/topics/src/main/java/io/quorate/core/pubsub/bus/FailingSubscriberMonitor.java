package io.quorate.core.pubsub.bus;

import io.quorate.core.EventLoop;
import io.quorate.core.pubsub.Gap;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Settlement;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Verdict;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets a member leave its group for a while when its subscriber only fails, so that other members
 * handle the messages before their attempts run out. The last member stays. Thread-safe.
 *
 * <p>The member returns after two retry delays, or after up to a minute if its failures continue.
 * It returns within 2 s if no other member is left.
 */
final class FailingSubscriberMonitor {
  private static final Logger log = LoggerFactory.getLogger(FailingSubscriberMonitor.class);
  private static final long MIN_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);
  private static final long MAX_PAUSE_NANOS = TimeUnit.MINUTES.toNanos(1);
  private static final long DRAIN_LOOK_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  /** The interval between two queries for the other members. */
  private static final long LOOK_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final BrokerBus bus;
  private final BusSubscription subscription;
  private final EventLoop loop;
  private final long retryNanos;

  /** Topics in which the group has other members, as far as known. */
  private final Set<String> shared = new HashSet<>();

  /** Failures since the last message that was handled. */
  private int failures;

  /** The number of these failures that were first attempts, and so of different messages. */
  private int failedMessages;

  /** The time of the first failure. */
  private long sinceNanos;

  /** True while the broker is asked for the other members. */
  private boolean asking;

  private int pauses;

  /** True from the decision to leave until the member returns. */
  private volatile boolean away;

  FailingSubscriberMonitor(BrokerBus bus, BusSubscription subscription, EventLoop loop) {
    this.bus = bus;
    this.loop = loop;
    this.subscription = subscription;
    this.retryNanos = subscription.options.retryDelay().toNanos();
  }

  boolean isAway() {
    return away;
  }

  /** On the loop: the member is in its group again. */
  void isBack() {
    away = false;
  }

  /** On the loop: determines whether other members have partitions of the topic. */
  void assigned(BrokerEffect.Assign assign) {
    bus.catalog()
        .describe(
            assign.topic(),
            topic ->
                share(
                    assign.topic(),
                    topic.isPresent() && assign.partitions().size() < topic.get().partitions()));
  }

  /** Leaves the group if {@code settlement} is one failure too many. */
  void settled(HeldDelivery delivery, Settlement settlement) {
    if (settlement.verdict() == Verdict.ACK || settlement.verdict() == Verdict.REJECT) {
      succeeded();
    } else if (settlement.verdict() == Verdict.NACK
        && delivery.comesAgain()
        && subscription.isCurrent(delivery.effect())) {
      long pauseNanos = failed(delivery, bus.nowNanos());
      if (pauseNanos > 0) {
        log.warn(
            "subscriber only fails, other members of its group get its messages for a while"
                + " topic={} group={} pauseMillis={} failure={}",
            delivery.topic(),
            subscription.group().orElse(""),
            TimeUnit.NANOSECONDS.toMillis(pauseNanos),
            settlement.reason());
        bus.onLoop(() -> leave(pauseNanos, bus.nowNanos() + bus.timeoutNanos()));
      } else {
        askForOthers(delivery.topic());
      }
    }
  }

  /** A member without partitions causes no assignment here, but can take over as well. */
  private void askForOthers(String topic) {
    synchronized (this) {
      if (asking || away || subscription.group().isEmpty()) {
        return;
      }
      asking = true;
    }
    members()
        .whenComplete((members, failure) -> {
          if (failure == null) {
            share(topic, members > 1);
          }
          bus.scope().finishAfter(LOOK_NANOS, this::mayAskAgain);
        });
  }

  private synchronized void mayAskAgain() {
    asking = false;
  }

  private synchronized void share(String topic, boolean withOthers) {
    if (withOthers) {
      shared.add(topic);
    } else {
      shared.remove(topic);
    }
  }

  /** The lowest number of members that the group has in a topic of the subscription. */
  private CompletableFuture<Integer> members() {
    String group = subscription.group().orElseThrow();
    return bus.topics(subscription.pattern.toString())
        .thenApply(found ->
            found.stream()
                .filter(each -> each.groups().containsKey(group))
                .mapToInt(each -> each.groups().get(group).members())
                .min()
                .orElse(0));
  }

  /** On the loop: leaves once the running handlers have ended, as a closing member does. */
  private void leave(long pauseNanos, long latestNanos) {
    if (away && subscription.inHand() > 0 && bus.nowNanos() - latestNanos < 0) {
      bus.scope().later(DRAIN_LOOK_NANOS, () -> leave(pauseNanos, latestNanos));
    } else if (bus.subscriptions().leaveGroup(subscription)) {
      long number = subscription.number;
      loop.schedule(pauseNanos, () -> bus.subscriptions().rejoin(subscription, number));
      returnIfLast(number);
    }
  }

  /** On the loop: ends the pause early once the group has no other member. */
  private void returnIfLast(long number) {
    loop.schedule(
        LOOK_NANOS,
        () -> {
          if (away && subscription.number == number && subscription.isKnown()) {
            members()
                .whenComplete((members, failure) ->
                    bus.onLoop(() -> {
                      if (failure == null && members == 0) {
                        bus.subscriptions().rejoin(subscription, number);
                      } else {
                        returnIfLast(number);
                      }
                    }));
          }
        });
  }

  /** Records that the subscriber has handled a message. */
  synchronized void succeeded() {
    failures = 0;
    failedMessages = 0;
    pauses = 0;
  }

  /**
   * Records a failure. Returns for how long to leave the group, 0 to stay. Each pause is longer
   * than the retry delay, so that another member gets the message next.
   */
  private synchronized long failed(HeldDelivery delivery, long nowNanos) {
    failedMessages += delivery.attempt() == 1 ? 1 : 0;
    if (failures++ == 0) {
      sinceNanos = nowNanos;
    }
    // Without a retry delay, two failures in a row do not mean that nothing else can succeed.
    int least = retryNanos == 0 ? 4 : 2;
    boolean onlyFails = failures >= least && nowNanos - sinceNanos >= retryNanos;
    // Other members would repeat the work in hand. One bad message must not cause that.
    int others = subscription.inHand() - 1;
    boolean isBusy = others > 0 && failedMessages <= others;
    if (away || !onlyFails || isBusy || !shared.contains(delivery.topic())) {
      return 0;
    }
    away = true;
    long first = Math.max(MIN_PAUSE_NANOS, 2 * retryNanos);
    return Math.min(first << Math.min(pauses++, 8), Math.max(first, MAX_PAUSE_NANOS));
  }

  /** Counts and logs a message that was dropped after its last attempt. */
  void givenUp(Gap gap) {
    bus.meters().countGivenUp();
    log.warn(
        "message skipped after its last attempt, without a dead letter"
            + " topic={} partition={} sequence={} group={}",
        gap.topic(),
        gap.partition(),
        gap.fromSequence(),
        subscription.group().orElse(""));
  }
}
