package io.quorate.core.pubsub.bus;

import io.quorate.core.EventLoop;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.broker.SubscriberNote;
import io.quorate.core.pubsub.broker.SubscriberNoteCodec;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/**
 * Prevents the deliveries of one subscription from timing out before the subscriber starts them,
 * and while it is working.
 *
 * <p>For a broker, the time limit begins when it sends a delivery. Before half of the time has
 * passed, the bus returns the queued deliveries, which does not count as a failure, and receives
 * them again. A delivery that the subscriber is working on is <em>extended</em> by a note to the
 * broker.
 *
 * <p>Owned by the bus's loop, unless stated otherwise.
 */
final class DeliveryRenewal {
  /** Checks per acknowledgement time limit. */
  private static final int LOOKS = 8;

  private static final long MIN_LOOK_NANOS = TimeUnit.MILLISECONDS.toNanos(1);
  private static final long LEARN_AGAIN_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private final BrokerBus bus;
  private final BusSubscription subscription;
  private final EventLoop loop;

  /** The time limit of the subscriber, whatever the topic's limit is. */
  private final long limitNanos;

  /** As {@link #limitNanos}, even if the subscriber acknowledges by hand. */
  private final long handlingNanos;

  /** The broker's time limit for acknowledgements by topic; 0 until known. */
  private final Map<String, Long> ackNanos = new TreeMap<>();

  /** Topics whose messages may fail more than once before they become dead letters. */
  private final Set<String> patient = new ConcurrentSkipListSet<>();

  /** For each topic whose options are known, whether it is compacted. */
  private final Map<String, Boolean> compacted = new ConcurrentHashMap<>();

  /** The shortest known limit; also read by the subscriber's thread. */
  private volatile long leastAckNanos = Long.MAX_VALUE;

  /** The last assignment of each topic. */
  private final SortedMap<String, BrokerEffect.Assign> assignments = new TreeMap<>();

  private EventLoop.Timer look;

  /** True if the broker was notified that no delivery times out while the bus is alive. */
  private boolean promised;

  /** The deliveries whose handlers are running; written by the subscriber's threads. */
  private final Queue<HeldDelivery> current = new ConcurrentLinkedQueue<>();

  /** The deliveries whose extension the broker has not answered yet. */
  private final Set<HeldDelivery> extending = new LinkedHashSet<>();

  /** Deliveries that the subscriber keeps after its call, and that will time out soon; locked. */
  private final Set<HeldDelivery> kept = new LinkedHashSet<>();

  /** Deliveries marked as returned; the broker is notified when the subscriber responds again. */
  private final Queue<HeldDelivery> withheld = new ConcurrentLinkedQueue<>();

  DeliveryRenewal(
      BrokerBus bus, BusSubscription subscription, EventLoop loop, SubscribeOptions options) {
    this.bus = bus;
    this.subscription = subscription;
    this.loop = loop;
    boolean automatic = options.acknowledgement() == SubscribeOptions.Acknowledgement.AUTOMATIC;
    this.handlingNanos = options.handlingLimit().toNanos();
    this.limitNanos = automatic ? handlingNanos : 0;
  }

  /** Any thread: the subscriber is about to start {@code delivery}, or has just done so. */
  void begin(HeldDelivery delivery) {
    current.add(delivery);
  }

  /** Any thread: the call has returned, or was abandoned. */
  void end(HeldDelivery done) {
    current.remove(done);
    if (limitNanos == 0 && done.isTaken() && waitedLong(done)) {
      keep(done);
    }
    for (HeldDelivery each = withheld.poll(); each != null; each = withheld.poll()) {
      each.sayReleased();
    }
  }

  private boolean waitedLong(HeldDelivery delivery) {
    return delivery.takenNanos() - delivery.handedNanos() > leastAckNanos / LOOKS;
  }

  /** Any thread: prevents {@code delivery} from timing out within its subscriber's limit. */
  void keep(HeldDelivery delivery) {
    synchronized (kept) {
      kept.add(delivery);
    }
  }

  /**
   * Any thread: whether the broker must be notified when the subscriber starts {@code delivery},
   * because it has failed before or is on its last attempt, as far as known. The first delivery of
   * any topic also waits there for the topic's options.
   */
  boolean mayBeDeadly(HeldDelivery delivery) {
    return delivery.comesAgain()
        ? delivery.attempt() > 1 || !patient.contains(delivery.topic())
        : !compacted.containsKey(delivery.topic());
  }

  /** Any thread: as above, for all deliveries of {@code run}. */
  boolean mayBeDeadly(BrokerEffect.DeliverRun run) {
    return run.kind() != TopicKind.MEMORY
        ? !patient.contains(run.topic())
        : !compacted.containsKey(run.topic());
  }

  /** Any thread. */
  boolean isCompacted(String topic) {
    return compacted.getOrDefault(topic, false);
  }

  void described(String topic, TopicOptions options) {
    compacted.put(topic, options.retention().compacted());
  }

  /** Starts to check the time limit of {@code message}, which waits for the subscriber. */
  void watch(BrokerEffect.Deliver message) {
    if (message.kind() != TopicKind.MEMORY) {
      if (!ackNanos.containsKey(message.topic())) {
        ackNanos.put(message.topic(), 0L);
        learn(message.topic(), false);
      }
      scheduleLook();
    }
  }

  /**
   * Queries the options again after the topic was changed, or deleted and perhaps created again.
   */
  private void learnAgain(BrokerEffect.Assign assign) {
    bus.catalog().forget(assign.topic());
    learnAgain(assign.topic(), assign.partitions().isEmpty());
  }

  /** A member without partitions needs the time limit only while it holds deliveries. */
  private void learnAgain(String topic, boolean withoutPartitions) {
    if (withoutPartitions && !holdsDeliveryOf(topic)) {
      ackNanos.remove(topic);
    } else if (ackNanos.containsKey(topic)) {
      learn(topic, withoutPartitions);
    }
  }

  private boolean holdsDeliveryOf(String topic) {
    Predicate<QueuedItem> ofTopic =
        item -> item instanceof HeldDelivery delivery && delivery.topic().equals(topic);
    return subscription.queue().first(ofTopic) != null
        || current.stream().anyMatch(ofTopic)
        || kept().stream().anyMatch(ofTopic);
  }

  private void learn(String topic, boolean withoutPartitions) {
    bus.catalog()
        .describe(
            topic,
            options -> {
              if (options.isPresent()) {
                long nanos = options.get().redelivery().ackTimeout().toNanos();
                ackNanos.put(topic, nanos);
                described(topic, options.get());
                if (options.get().redelivery().maxDeliveries() > 1) {
                  patient.add(topic);
                } else {
                  patient.remove(topic);
                }
                leastAckNanos = Math.min(leastAckNanos, nanos);
                scheduleLook();
              } else if (subscription.isKnown() && ackNanos.containsKey(topic)) {
                loop.schedule(LEARN_AGAIN_NANOS, () -> learnAgain(topic, withoutPartitions));
              }
            });
  }

  void scheduleLook() {
    if (look == null && leastAckNanos != Long.MAX_VALUE) {
      look = loop.schedule(Math.max(MIN_LOOK_NANOS, leastAckNanos / LOOKS), this::look);
    }
  }

  private void look() {
    look = null;
    if (!subscription.isKnown()) {
      return;
    }
    long now = bus.nowNanos();
    for (HeldDelivery working : current) {
      // By then the broker has given the message to another member, if there is one.
      long overNanos = now - working.takenNanos() - timeOf(working, handlingNanos);
      if (overNanos > 0 && overNanos >= ackNanos(working) && subscription.runner.abandon(working)) {
        end(working);
      }
    }
    promise(!isStuckBy(now + leastAckNanos / 4));
    boolean renews = false;
    for (HeldDelivery working : current) {
      renews |= extendIfShort(working, limitNanos, now);
    }
    for (HeldDelivery each : kept()) {
      extendIfShort(each, 0, now);
      if (!each.isTaken() || now - each.takenNanos() >= timeOf(each, 0)) {
        synchronized (kept) {
          kept.remove(each);
        }
      }
    }
    if (!renews) {
      subscription.queue().giveBack(each -> isHalfOver(each, now));
    }
    if (!current.isEmpty() || !subscription.queue().isEmpty() || !kept().isEmpty()) {
      scheduleLook();
    }
  }

  /** Tells the broker whether a time-out of this subscription means that the bus is lost. */
  void promise(boolean renews) {
    if (limitNanos > 0 && promised != renews) {
      promised = renews;
      bus.settler()
          .settle(
              subscription.session(),
              SubscriberNoteCodec.encode(subscription.number, new SubscriberNote.Renews(renews)),
              null,
              tag -> {});
    }
  }

  private List<HeldDelivery> kept() {
    synchronized (kept) {
      return kept.isEmpty() ? List.of() : new ArrayList<>(kept);
    }
  }

  private long ackNanos(HeldDelivery delivery) {
    long known = ackNanos.getOrDefault(delivery.topic(), 0L);
    return known == 0 ? Long.MAX_VALUE : known;
  }

  private boolean isHalfOver(HeldDelivery delivery, long now) {
    return now - delivery.handedNanos() >= ackNanos(delivery) / 2;
  }

  /** The time limit of the subscriber for {@code delivery}. */
  private long timeOf(HeldDelivery delivery, long limitNanos) {
    return Math.max(Math.max(ackNanos(delivery), delivery.prolongedNanos()), limitNanos);
  }

  boolean isWithinItsTime(HeldDelivery delivery, long now) {
    long known = ackNanos.getOrDefault(delivery.topic(), 0L);
    long time = Math.max(known, Math.max(delivery.prolongedNanos(), limitNanos));
    return now - delivery.takenNanos() < time;
  }

  /** Extends {@code delivery} if the broker's limit ends too early; returns whether it does. */
  private boolean extendIfShort(HeldDelivery delivery, long limitNanos, long now) {
    long ackNanos = ackNanos(delivery);
    BrokerEffect.Deliver effect = delivery.effect();
    if (!isHalfOver(delivery, now) || !delivery.isTaken() || !subscription.isCurrent(effect)) {
      return false;
    }
    long untilNanos = delivery.takenNanos() + timeOf(delivery, limitNanos);
    long missingNanos = untilNanos - (delivery.handedNanos() + ackNanos);
    if (untilNanos - now <= 0 || missingNanos <= ackNanos / LOOKS) {
      return false;
    }
    if (!extending.add(delivery)) {
      return false;
    }
    bus.settler()
        .settle(
            effect.session(),
            SubscriberNoteCodec.encode(
                effect.subscription(), new SubscriberNote.Extends(effect.tag())),
            null,
            answer -> {
              extending.remove(delivery);
              if (answer == 0) {
                delivery.extended(now);
              }
              if (answer >= 0) {
                subscription.queue().giveBack(each -> isHalfOver(each, now));
              }
            });
    return true;
  }

  /**
   * Handles a new assignment of partitions. Returns false if the partitions are the same, which
   * means that the topic has new options.
   */
  boolean assigned(BrokerEffect.Assign assign) {
    BrokerEffect.Assign former = assignments.put(assign.topic(), assign);
    boolean lost = assign.partitions().isEmpty();
    boolean toldBefore = former != null && former.generation() >= assign.generation();
    if (lost || toldBefore || subscription.group().isEmpty()) {
      learnAgain(assign);
    }
    return !assign.equals(former);
  }

  /** The assignments after the member has left its group, in which it has no partitions. */
  List<BrokerEffect.Assign> withoutPartitions() {
    return assignments.values().stream()
        .filter(each -> !each.partitions().isEmpty())
        .map(each ->
            new BrokerEffect.Assign(
                each.session(),
                each.subscription(),
                each.topic(),
                each.generation() + 1,
                List.of()))
        .toList();
  }

  /**
   * Returns whether the subscriber has exceeded its time limit. Its queued deliveries are returned
   * only when it responds again; otherwise the broker would consider it a working member.
   */
  boolean isStuck() {
    return isStuckBy(bus.nowNanos());
  }

  private boolean isStuckBy(long nanos) {
    return current.stream().anyMatch(each -> nanos - each.takenNanos() >= timeOf(each, limitNanos));
  }

  /** Returns whether a handler is running, and none has exceeded its time limit. */
  boolean isWorking() {
    return !current.isEmpty() && !isStuck();
  }

  void withhold(HeldDelivery delivery) {
    if (delivery.forget()) {
      withheld.add(delivery);
    }
  }

  /** Drops all state, since the session or the subscription is over. */
  void over() {
    assignments.clear();
    withheld.clear();
    promised = false;
  }
}
