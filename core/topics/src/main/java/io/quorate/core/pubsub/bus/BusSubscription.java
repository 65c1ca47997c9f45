package io.quorate.core.pubsub.bus;

import io.quorate.core.EventLoop;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.pubsub.Gap;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.ReplyTo;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.pubsub.Subscription;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Settlement;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Verdict;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import io.quorate.core.pubsub.bus.HeldDelivery.Admission;
import io.quorate.core.pubsub.bus.QueuedItem.Assigned;
import io.quorate.core.pubsub.bus.QueuedItem.Closed;
import io.quorate.core.pubsub.bus.QueuedItem.Missed;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A subscription within its bus. Queues the broker's effects for the {@link SubscriberRunner}, and
 * passes settlements to the broker. Holds no more deliveries than it has credits.
 */
final class BusSubscription implements Subscription {
  private static final Logger log = LoggerFactory.getLogger(BusSubscription.class);

  private static final long WARNING_INTERVAL_NANOS = Duration.ofMinutes(1).toNanos();
  private static final StartPosition FIRST = new StartPosition.FromSequence(0);

  /** The number of the subscription at the broker; changes when it leaves its group for a while. */
  volatile long number;

  final TopicPattern pattern;
  final SubscribeOptions options;
  final SubscriberRunner runner;
  final DeliveryRenewal renewals;
  final WorkSharer sharer;
  private final BrokerBus bus;
  private final Places places = new Places();
  private final DeliveryQueue queue = new DeliveryQueue();
  private final KeyRewindTracker rewinds;
  private final FailingSubscriberMonitor failing;

  /** Null unless several handlers may run at once. */
  private final BusyKeyMonitor busyKeys;

  /** Owned by the loop. */
  private long warnOfGapNanos;

  /** The newest assignment of each topic of which the subscriber has not been notified. */
  private final SortedMap<String, BrokerEffect.Assign> assignments = new TreeMap<>();

  /**
   * Deliveries of this session that the subscriber is working on. The broker counts them too, but a
   * delivery that has timed out may have lost its credit to another one meanwhile.
   */
  private final AtomicInteger inHand = new AtomicInteger();

  private final AtomicBoolean ended = new AtomicBoolean();

  /** The current session of the subscription. */
  private volatile String session = "";

  private volatile boolean open = true;

  /** True as soon as the subscription is to end: then no call begins, except the last one. */
  private volatile boolean leaving;

  /** The tag of the latest delivery; owned by the bus's loop. */
  private long lastTag;

  BusSubscription(
      BrokerBus bus,
      long number,
      TopicPattern pattern,
      SubscribeOptions options,
      Subscriber subscriber,
      IntFunction<Executor> executors,
      EventLoop loop) {
    this.bus = bus;
    this.number = number;
    this.pattern = pattern;
    this.options = options;
    this.runner = new SubscriberRunner(bus, this, subscriber, executors);
    this.busyKeys = options.concurrency() > 1 ? new BusyKeyMonitor(this, runner.slots, loop) : null;
    this.sharer = new WorkSharer(bus, this, loop);
    this.rewinds = new KeyRewindTracker(bus, this);
    this.renewals = new DeliveryRenewal(bus, this, loop, options);
    this.failing = new FailingSubscriberMonitor(bus, this, loop);
    this.warnOfGapNanos = bus.nowNanos();
  }

  /** On the loop: continues in another session. Returns the command to subscribe there. */
  BrokerCommand.Subscribe moveTo(String session, boolean first) {
    dropDeliveries();
    this.session = session;
    failing.isBack();
    inHand.set(0);
    lastTag = 0;
    StartPosition start = first || options.group().isPresent() ? options.start() : places.resume();
    return subscribe(session, number, pattern, options, start);
  }

  /**
   * On the loop: whether subscribing at the start position again would neither repeat nor skip
   * messages. The broker keeps the position of a group.
   */
  boolean canStartOver() {
    return lastTag == 0 || options.group().isPresent();
  }

  private void dropDeliveries() {
    sharer.over();
    renewals.over();
    queue.takeBack(delivery -> true, HeldDelivery::forget);
    rewinds.clear();
  }

  /**
   * On the loop: records that the subscription has left its group for a while, and will rejoin with
   * {@code nextNumber}.
   */
  void hasLeft(long nextNumber) {
    List<BrokerEffect.Assign> none = renewals.withoutPartitions();
    dropDeliveries();
    number = nextNumber;
    none.forEach(this::heard);
  }

  /** Any thread: the number of deliveries that the subscriber is working on. */
  int inHand() {
    return inHand.get();
  }

  /** Returns whether the subscription has left its group for a while, or is about to. */
  boolean isAway() {
    return failing.isAway();
  }

  static BrokerCommand.Subscribe subscribe(
      String session,
      long number,
      TopicPattern pattern,
      SubscribeOptions options,
      StartPosition start) {
    // A new group that asks for all messages must be notified of deleted ones: that is a gap.
    boolean all = options.group().isPresent() && start.equals(StartPosition.EARLIEST);
    return new BrokerCommand.Subscribe(
        session, number, pattern, options.group(), all ? FIRST : start, options.credits());
  }

  /** On the loop: the broker has created the subscription, which begins at this position. */
  void begin(StartPosition.Resume said) {
    places.begin(said);
    renewals.promise(true);
  }

  /** On the loop: the broker has added the subscription to its new session. */
  void isThereAgain() {
    renewals.promise(true);
  }

  /** On the loop: queues a delivery. Call {@link #schedule} afterwards. */
  void heard(BrokerEffect.Deliver effect, long now) {
    if (effect.tag() <= lastTag) {
      // Repeated after a resume; the delivery is in the queue or settled.
      return;
    }
    lastTag = effect.tag();
    reportLoss(effect, places.taken(effect));
    HeldDelivery delivery = new HeldDelivery(this, effect, now);
    if (runner.holdsBack(effect)) {
      delivery.admission = Admission.SET_ASIDE;
    }
    rewinds.heard(delivery);
    if (busyKeys != null) {
      busyKeys.watch();
    }
    renewals.watch(effect);
    sharer.watch();
  }

  /** On the loop: queues a run. Call {@link #schedule} afterwards. */
  void heard(BrokerEffect.DeliverRun run, long now) {
    if (!runner.takesRuns() || run.tag() <= lastTag) {
      for (int i = 0; i < run.count(); i++) {
        heard(run.delivery(i), now);
      }
      return;
    }
    lastTag = run.tag() + run.count() - 1;
    BrokerEffect.Deliver first = run.delivery(0);
    reportLoss(first, places.taken(first, run.count(), run.heldFrom()));
    rewinds.heard(new HeldRun(this, run, now));
    renewals.watch(first);
    sharer.watch();
  }

  /** Queues a gap if {@code lostFrom} is not negative; see {@link Places#taken}. */
  private void reportLoss(BrokerEffect.Deliver effect, long lostFrom) {
    if (lostFrom >= 0) {
      Gap gap =
          new Gap(
              effect.topic(), effect.partition(), lostFrom, Long.MAX_VALUE, Gap.Reason.BROKER_LOST);
      enqueue(new Missed(gap));
    }
  }

  /** On the loop. */
  void heard(Gap gap) {
    places.passed(gap);
    if (gap.reason() == Gap.Reason.GIVEN_UP) {
      failing.givenUp(gap);
    } else if (bus.nowNanos() - warnOfGapNanos >= 0) {
      // A lambda or a typed handler does not receive gaps.
      warnOfGapNanos = bus.nowNanos() + WARNING_INTERVAL_NANOS;
      log.warn("subscriber has missed messages gap={}", gap);
    }
    enqueue(new Missed(gap));
  }

  /** On the loop: drops queued deliveries of partitions that have moved elsewhere. */
  void heard(BrokerEffect.Assign assign) {
    Predicate<HeldDelivery> gone =
        delivery ->
            delivery.topic().equals(assign.topic())
                && !assign.partitions().contains(delivery.partition());
    boolean isNew = renewals.assigned(assign);
    if (options.group().isPresent() && !failing.isAway()) {
      sharer.assigned(assign);
    }
    if (!isNew || options.group().isEmpty()) {
      return;
    }
    failing.assigned(assign);
    queue.takeBack(gone, renewals.isStuck() ? renewals::withhold : HeldDelivery::release);
    rewinds.release(gone);
    synchronized (assignments) {
      if (assignments.put(assign.topic(), assign) != null) {
        return;
      }
    }
    enqueue(new Assigned(assign.topic()));
  }

  /** Any thread: removes and returns the assignment that {@code mark} stands for. */
  BrokerEffect.Assign takeAssignment(Assigned mark) {
    synchronized (assignments) {
      return assignments.remove(mark.topic());
    }
  }

  /** Any thread: see {@link SubscriberRunner#schedule}. */
  void schedule() {
    runner.schedule();
  }

  /** Any thread: whether calls for messages may begin. */
  boolean isServing() {
    return open && !leaving;
  }

  /** The items that wait for the subscriber. After adding one, call {@link #schedule}. */
  DeliveryQueue queue() {
    return queue;
  }

  /** Any thread: the subscriber has asked for more time. */
  void prolonged(HeldDelivery delivery) {
    renewals.keep(delivery);
    bus.onLoop(() -> {
      renewals.watch(delivery.effect());
      renewals.scheduleLook();
    });
  }

  /** On the loop: whether the subscriber may continue with {@code delivery}. */
  boolean isWithinItsTime(HeldDelivery delivery, long nowNanos) {
    return renewals.isWithinItsTime(delivery, nowNanos);
  }

  /** Any thread: the subscriber has settled {@code delivery}. */
  void doneWith(HeldDelivery delivery) {
    if (isCurrent(delivery.effect()) && inHand.getAndDecrement() >= options.credits()) {
      schedule();
    }
    if (!open && inHand.get() <= 0) {
      bus.onLoop(() -> bus.subscriptions().settledAll(this));
    }
    forgetSuspicion(delivery);
  }

  void forgetSuspicion(HeldDelivery delivery) {
    if (delivery.admission != Admission.NONE) {
      bus.onLoop(() -> bus.poisonGate().done(delivery));
    }
  }

  /** Any thread: submits {@code settlement} for {@code delivery}. */
  void settle(HeldDelivery delivery, Settlement settlement, ReplyFuture<Void> future) {
    BrokerEffect.Deliver effect = delivery.effect();
    if (settlement.verdict() == Verdict.ACK || settlement.verdict() == Verdict.REJECT) {
      places.settled(effect);
    }
    boolean isRewind =
        (settlement.verdict() == Verdict.NACK || settlement.verdict() == Verdict.RELEASE)
            && delivery.comesAgain()
            && !effect.key().isEmpty();
    if (isRewind) {
      rewinds.settle(effect, settlement, future);
    } else if (future == null && settlement.verdict() == Verdict.ACK) {
      bus.settler().settleSoon(effect.session(), settlement, options.credits() / 2);
    } else {
      bus.settler().settle(effect.session(), settlement, future, tag -> {});
    }
    if (settlement.verdict() == Verdict.RELEASE && isCurrent(effect)) {
      sharer.returned(delivery);
    }
    failing.settled(delivery, settlement);
  }

  /**
   * Any thread: acknowledges {@code count} deliveries of {@code run}, from the index {@code from}.
   */
  void acknowledge(BrokerEffect.DeliverRun run, int from, int count, boolean atOnce) {
    places.settled(run.delivery(from), count);
    failing.succeeded();
    runner.returned(count);
    Settlement all =
        new Settlement(run.subscription(), run.tag() + from, count, Verdict.ACK, 0, "");
    bus.settler().settleSoon(run.session(), all, atOnce ? 0 : options.credits() / 2);
  }

  /** Returns whether {@code effect} was sent to the present subscription of the broker. */
  boolean isCurrent(BrokerEffect.Deliver effect) {
    return effect.session().equals(session) && effect.subscription() == number;
  }

  CompletableFuture<Void> reply(ReplyTo replyTo, Message answer) {
    return bus.answer(replyTo, answer);
  }

  private void enqueue(QueuedItem item) {
    queue.add(item);
    schedule();
  }

  /** Other members need not wait for a shared delivery until this one is drained. */
  boolean isForOtherMembers(HeldDelivery delivery) {
    return sharer.isShared(delivery) && inHand.get() > 0;
  }

  /** Any thread: records that the subscriber works on {@code delivery}, unless it was returned. */
  boolean take(HeldDelivery delivery) {
    renewals.begin(delivery);
    boolean isTaken = delivery.take(bus.nowNanos());
    if (isTaken) {
      inHand.incrementAndGet();
    }
    return isTaken;
  }

  /** On the loop: the gate has learnt the options of {@code topic}. */
  void described(String topic, TopicOptions known) {
    renewals.described(topic, known);
  }

  /** Any thread: see {@link io.quorate.core.pubsub.Delivery#isDeletion}. */
  boolean isDeletion(String topic, Message message) {
    return !message.payload().hasRemaining() && renewals.isCompacted(topic);
  }

  /** On the loop: whether a handler is running, and has not exceeded its time limit. */
  boolean isWorking() {
    return renewals.isWorking();
  }

  /** Any thread: prevents further calls of the subscriber, except the final one. */
  void end(String reason) {
    if (ended.compareAndSet(false, true)) {
      open = false;
      // The subscription may have to leave before the running call returns.
      runner.flush();
      runner.meters.close();
      enqueue(new Closed(reason));
    }
  }

  /** On the loop: ignores all further answers of the broker. */
  void forget() {
    renewals.over();
  }

  /** On the loop: whether the bus still has this subscription. */
  boolean isKnown() {
    return bus.subscriptions().has(this);
  }

  <T> ReplyFuture<T> newReply() {
    return bus.newReply();
  }

  long nowNanos() {
    return bus.nowNanos();
  }

  String session() {
    return session;
  }

  @Override
  public TopicPattern pattern() {
    return pattern;
  }

  @Override
  public Optional<String> group() {
    return options.group();
  }

  @Override
  public boolean isOpen() {
    return open;
  }

  @Override
  public CompletableFuture<Void> unsubscribe() {
    return leave(bus.timeoutNanos());
  }

  @Override
  public CompletableFuture<Void> drain(Duration timeout) {
    if (timeout.isNegative() || timeout.compareTo(Duration.ofDays(365)) > 0) {
      throw new IllegalArgumentException("timeout must be 0 to 365 days, was " + timeout);
    }
    return leave(timeout.toNanos());
  }

  private CompletableFuture<Void> leave(long timeoutNanos) {
    leaving = true;
    return bus.unsubscribe(this, timeoutNanos);
  }

  @Override
  public void close() {
    unsubscribe();
  }
}
