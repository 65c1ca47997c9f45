package io.quorate.core.pubsub.bus;

import io.quorate.core.EventLoop;
import io.quorate.core.callback.CallbackObserver;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.pubsub.AsyncSubscriber;
import io.quorate.core.pubsub.Gap;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.ReplyTo;
import io.quorate.core.pubsub.RetryBackoff;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.pubsub.SubscriberFailureLog;
import io.quorate.core.pubsub.Subscription;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.broker.SubscriberNote;
import io.quorate.core.pubsub.broker.SubscriberNoteCodec;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Settlement;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Verdict;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import io.quorate.core.pubsub.bus.HeldDelivery.Admission;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A subscription within its bus: the queue for the subscriber, and the thread that calls it. Holds
 * no more deliveries than it has credits.
 */
final class BusSubscription implements Subscription {
  private static final Logger log = LoggerFactory.getLogger(BusSubscription.class);

  private static final int TURN = 64;

  /** The least number of retries that share a round trip to the broker. */
  private static final int ADMITTED_TOGETHER = 64;

  private static final long WARNING_INTERVAL_NANOS = Duration.ofMinutes(1).toNanos();
  private static final StartPosition FIRST = new StartPosition.FromSequence(0);

  /** The number of the subscription at the broker; changes when it leaves its group for a while. */
  volatile long number;

  final TopicPattern pattern;
  final SubscribeOptions options;
  private final BrokerBus bus;
  private final Subscriber subscriber;
  private final CallbackObserver observer;
  private final String title;
  private final IntFunction<Executor> executors;

  /** Replaced when a call on it is abandoned, as are {@link #runs} and {@link #invoker}. */
  private volatile Executor executor;

  private final Places places = new Places();
  private final DeliveryRenewal renewals;

  private final DeliveryQueue queue = new DeliveryQueue();

  private final KeyRewindTracker rewinds;
  private final FailingSubscriberMonitor failing;
  private final WorkSharer sharer;
  private final SubscriberFailureLog failures;

  /** Null if the subscription's own thread handles one delivery after the other. */
  private final HandlerSlots slots;

  /** Null if each delivery needs its own state: for its own slot, or its own acknowledgement. */
  private volatile RunHandler runs;

  /** Null unless several handlers may run at once. */
  private final BusyKeyMonitor busyKeys;

  private final AbandonedCallTable abandoned = new AbandonedCallTable();

  /** Owned by the loop. */
  private long warnOfGapNanos;

  /** The newest assignment of each topic of which the subscriber has not been notified. */
  private final SortedMap<String, BrokerEffect.Assign> assignments = new TreeMap<>();

  /**
   * Deliveries of this session that the subscriber is working on. The broker counts them too, but a
   * delivery that has timed out may have lost its credit to another one meanwhile.
   */
  private final AtomicInteger inHand = new AtomicInteger();

  private final AtomicBoolean running = new AtomicBoolean();
  private final AtomicBoolean ended = new AtomicBoolean();

  /** The current session of the subscription. */
  private volatile String session = "";

  private volatile boolean open = true;

  /** True as soon as the subscription is to end: then no call begins, except the last one. */
  private volatile boolean leaving;

  private volatile SubscriberInvoker invoker = new SubscriberInvoker();

  /** The tag of the latest delivery; owned by the bus's loop. */
  private long lastTag;

  /** Ends the subscription. */
  private record Closed(String reason) {}

  /** Marks an entry in {@link #assignments}. */
  private record Assigned(String topic) {}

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
    this.subscriber = subscriber;
    this.executors = executors;
    this.executor = executors.apply(0);
    this.slots =
        options.concurrency() > 1 || subscriber instanceof AsyncSubscriber
            ? new HandlerSlots(options.concurrency(), slot -> executors.apply(slot + 1))
            : null;
    boolean takesRuns =
        slots == null
            && options.acknowledgement() == SubscribeOptions.Acknowledgement.AUTOMATIC
            && bus.acknowledgeDelayNanos() > 0;
    this.runs = takesRuns ? new RunHandler(bus, this) : null;
    this.busyKeys = options.concurrency() > 1 ? new BusyKeyMonitor(this, slots, loop) : null;
    this.sharer = new WorkSharer(bus, this, loop);
    this.failures = new SubscriberFailureLog(options);
    this.rewinds = new KeyRewindTracker(bus, this);
    this.renewals = new DeliveryRenewal(bus, this, loop, options);
    this.failing = new FailingSubscriberMonitor(bus, this, loop);
    this.warnOfGapNanos = bus.nowNanos();
    this.observer = bus.observer();
    this.title = pattern.toString();
    observer.supplied(CallbackObserver.Kind.SUBSCRIBER, title);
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
    if (!abandoned.isEmpty() && abandoned.holdsBack(effect)) {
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
    if (runs == null || run.tag() <= lastTag) {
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
      enqueue(
          new Gap(
              effect.topic(),
              effect.partition(),
              lostFrom,
              Long.MAX_VALUE,
              Gap.Reason.BROKER_LOST));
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
    enqueue(gap);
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

  private void forgetSuspicion(HeldDelivery delivery) {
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
    for (int i = 0; i < count; i++) {
      observer.returned(CallbackObserver.Kind.SUBSCRIBER, title);
    }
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

  private void enqueue(Object item) {
    queue.add(item);
    schedule();
  }

  /** Any thread: schedules calls for the queued items, unless the subscriber is working. */
  void schedule() {
    if (!running.get() && next() != null && running.compareAndSet(false, true)) {
      try {
        executor.execute(this::run);
      } catch (RejectedExecutionException e) {
        // The environment is closed: no thread is left to call the subscriber.
        running.set(false);
      }
    }
  }

  /** The queued item that the subscriber may receive now; null if there is none. */
  Object next() {
    boolean full = open && inHand.get() >= options.credits();
    Object item;
    if (slots == null) {
      item = queue.peek();
      if (isAt(item, Admission.SET_ASIDE)) {
        item = queue.first(notSetAside());
      }
      if (full && item instanceof HeldDelivery next && next.isWaiting()) {
        return null;
      }
    } else {
      item =
          slots.first(
              queue,
              notSetAside()
                  .and(each ->
                      each instanceof HeldDelivery next
                          ? !next.isWaiting() || mayLeaveQueue(next, full)
                          : !(each instanceof Closed && slots.isBusy())));
    }
    return isAt(item, Admission.ASKED) ? null : item;
  }

  private boolean isAt(Object item, Admission admission) {
    return item instanceof HeldDelivery delivery
        && delivery.admission == admission
        && open
        && delivery.isWaiting();
  }

  /** A filter for one pass over the queue, which skips the keys that wait at the gate. */
  private Predicate<Object> notSetAside() {
    Set<String> keys = new HashSet<>();
    return item -> {
      if (!(item instanceof HeldDelivery delivery)) {
        return true;
      }
      if (isAt(delivery, Admission.SET_ASIDE)) {
        if (!delivery.effect().key().isEmpty()) {
          keys.add(KeyRewindTracker.keyOf(delivery.effect()));
        }
        return false;
      }
      return keys.isEmpty() || !keys.contains(KeyRewindTracker.keyOf(delivery.effect()));
    };
  }

  /**
   * Returns whether {@code delivery} may start, or be dropped if the subscription is ending. While
   * handlers are running, it stays in the queue, where it cannot time out at the broker.
   */
  private boolean mayLeaveQueue(HeldDelivery delivery, boolean full) {
    return open && !leaving
        ? !full && slots.hasRoomFor(delivery)
        : !slots.isBusy() || isForOtherMembers(delivery);
  }

  /** Other members need not wait for a shared delivery until this one is drained. */
  private boolean isForOtherMembers(HeldDelivery delivery) {
    return sharer.isShared(delivery) && inHand.get() > 0;
  }

  private void run() {
    SubscriberInvoker own = invoker;
    for (int i = 0; i < TURN; i++) {
      Object item = next();
      if (item == null) {
        break;
      }
      if (open && item instanceof HeldDelivery delivery && needsAdmission(delivery)) {
        requestAdmission(delivery);
        continue;
      }
      own.begin();
      bring(item);
      own.end();
      if (own != invoker) {
        // The call was abandoned, and another thread works for the subscriber.
        return;
      }
      // Not earlier, so that the delivery is always found in one of the two places.
      if (!(item instanceof HeldRun run) || run.isUsedUp()) {
        queue.remove(item);
      }
      if (Thread.currentThread().isInterrupted()) {
        // Users' code may have left the thread interrupted; the next task starts without the flag.
        break;
      }
      if (item instanceof HeldRun) {
        // A run has about as many calls as a turn.
        break;
      }
    }
    running.set(false);
    schedule();
  }

  private boolean needsAdmission(HeldDelivery delivery) {
    return delivery.admission == Admission.NONE
        && delivery.isWaiting()
        && renewals.mayBeDeadly(delivery);
  }

  /**
   * Takes {@code first} to the gate, with the next retries. Only a delivery without an earlier one
   * of its key goes there, since the gate may let others wait for it.
   */
  private void requestAdmission(HeldDelivery first) {
    Set<String> keys = new HashSet<>();
    List<HeldDelivery> asking = new ArrayList<>(List.of(first));
    if (first.attempt() > 1) {
      asking.addAll(
          queue.deliveries(
              each ->
                  each.isWaiting()
                      && (each.effect().key().isEmpty()
                          || keys.add(KeyRewindTracker.keyOf(each.effect())))
                      && each != first
                      && each.attempt() > 1
                      && needsAdmission(each),
              Math.max(ADMITTED_TOGETHER, options.concurrency()) - 1));
    }
    asking.forEach(each -> each.admission = Admission.ASKED);
    bus.onLoop(() -> asking.forEach(bus.poisonGate()::admit));
  }

  private void bring(Object item) {
    if (item instanceof Closed closed) {
      bus.onLoop(() -> bus.subscriptions().callsOver(this));
      guard("onClosed", () -> subscriber.onClosed(closed.reason()));
      // Another subscription must not get a thread that hangs.
      boolean mayReuse = abandoned.isEmpty();
      bus.onLoop(() -> bus.subscriptions().free(number, mayReuse));
    } else if (item instanceof HeldRun run) {
      if (goesOn() && !renewals.mayBeDeadly(run.effect)) {
        runs.handle(run);
      } else {
        queue.spread();
      }
    } else if (!open || leaving) {
      // The subscription was closed after this delivery was queued.
      if (item instanceof HeldDelivery delivery) {
        forgetSuspicion(delivery);
        boolean mayTimeOut = slots != null && slots.isBusy() && delivery.comesAgain();
        if (mayTimeOut || isForOtherMembers(delivery)) {
          delivery.release();
        }
      }
    } else if (item instanceof HeldDelivery delivery && failing.isAway() && delivery.comesAgain()) {
      forgetSuspicion(delivery);
    } else if (item instanceof HeldDelivery delivery) {
      if (take(delivery)) {
        start(delivery);
      } else {
        forgetSuspicion(delivery);
        renewals.end(delivery);
      }
    } else if (item instanceof Gap gap) {
      guard("onGap", () -> subscriber.onGap(gap));
    } else if (item instanceof Assigned assigned) {
      BrokerEffect.Assign assign;
      synchronized (assignments) {
        assign = assignments.remove(assigned.topic());
      }
      guard(
          "onAssignment",
          () ->
              subscriber.onAssignment(
                  assign.topic(), assign.generation(), new TreeSet<>(assign.partitions())));
    }
  }

  /** The subscriber's thread: whether it may begin a further delivery of a run. */
  boolean goesOn() {
    return open && !leaving && !failing.isAway() && !Thread.currentThread().isInterrupted();
  }

  /** Calls the subscriber for a delivery of {@code run}; returns its failure, or null. */
  Throwable callFor(HeldRun run, int index) {
    return SubscriberInvoker.failureOf(() -> subscriber.onDelivery(run.deliveryAt(index)));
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

  private void start(HeldDelivery delivery) {
    if (slots == null) {
      finish(delivery, SubscriberInvoker.failureOf(() -> subscriber.onDelivery(delivery)));
      return;
    }
    try {
      slots.start(
          delivery,
          free ->
              SubscriberInvoker.whenEnded(
                  () -> call(delivery),
                  failure -> {
                    // A failure returns the later deliveries of the key before it is free.
                    finish(delivery, failure);
                    free.run();
                    schedule();
                  }));
    } catch (RejectedExecutionException e) {
      log.debug("environment closed, the broker repeats the delivery={}", delivery, e);
    }
  }

  private CompletionStage<?> call(HeldDelivery delivery) throws Exception {
    if (subscriber instanceof AsyncSubscriber async) {
      return async.start(delivery);
    }
    subscriber.onDelivery(delivery);
    return CompletableFuture.allOf();
  }

  /** Settles {@code delivery} after its handler has ended; {@code failure} is null on success. */
  void finish(HeldDelivery delivery, Throwable failure) {
    if (!delivery.endCall()) {
      abandoned.remove(delivery);
      return;
    }
    if (failure != null) {
      String reason = FailureInspector.text(failure);
      bus.meters().countFailure();
      failures.threw(delivery, failure, bus.nowNanos());
      if (options.rejects(failure)) {
        delivery.settleIfOpen(Verdict.REJECT, 0, reason);
      } else if (delivery.isTaken()) {
        retry(delivery, reason);
      }
      observer.threw(CallbackObserver.Kind.SUBSCRIBER, title, reason);
    } else {
      observer.returned(CallbackObserver.Kind.SUBSCRIBER, title);
    }
    if (options.acknowledgement() == SubscribeOptions.Acknowledgement.AUTOMATIC) {
      delivery.settleIfOpen(Verdict.ACK, 0, "");
    }
    renewals.end(delivery);
    sharer.hasRoom();
  }

  /**
   * On the loop: continues without the handler of {@code delivery}, which has outlasted its time
   * limit. The handler is not interrupted, and its result is ignored. Returns false if it has ended
   * meanwhile, or too many others hang.
   */
  boolean abandon(HeldDelivery delivery) {
    if (!abandoned.hasRoom() || !delivery.abandon(() -> replaceThreadOf(delivery))) {
      return false;
    }
    log.warn(
        "a handler has outlasted its time limit, and the subscription continues without it; raise"
            + " withHandlingLimit if the job needs longer delivery={} group={}",
        delivery,
        options.group().orElse(""));
    // A failure returns the later deliveries of the key before it is free.
    delivery.settleIfOpen(Verdict.NACK, 0, "not handled in time");
    if (slots != null) {
      slots.vacate(delivery);
    } else {
      queue.spread();
      queue.remove(delivery);
      running.set(false);
    }
    schedule();
    return true;
  }

  private void replaceThreadOf(HeldDelivery delivery) {
    int thread = abandoned.add(delivery);
    if (slots == null) {
      executor = executors.apply(thread);
      invoker = new SubscriberInvoker();
      runs = runs == null ? null : new RunHandler(bus, this);
    }
  }

  /** On the loop: the gate has learnt the options of {@code topic}. */
  void described(String topic, TopicOptions known) {
    renewals.described(topic, known);
  }

  /** Any thread: see {@link io.quorate.core.pubsub.Delivery#isDeletion}. */
  boolean isDeletion(String topic, Message message) {
    return message.unwrap().length == 0 && renewals.isCompacted(topic);
  }

  /** Refuses {@code delivery} with a delay that a broker replaces if it knows the note. */
  private void retry(HeldDelivery delivery, String reason) {
    BrokerEffect.Deliver effect = delivery.effect();
    if (delivery.comesAgain()) {
      SubscriberNote note = new SubscriberNote.Threw(effect.tag(), options.retryDelay().toMillis());
      bus.settler()
          .settle(
              effect.session(),
              SubscriberNoteCodec.encode(effect.subscription(), note),
              null,
              _ -> {});
    }
    Duration delay = RetryBackoff.tenfold(options.retryDelay(), delivery.attempt());
    delivery.settleIfOpen(Verdict.NACK, delay.toMillis(), reason);
  }

  private void guard(String name, SubscriberInvoker.Call call) {
    Throwable failure = SubscriberInvoker.failureOf(call);
    if (failure != null) {
      bus.meters().countFailure();
      log.warn(
          "subscriber threw call={} pattern={} failure={}",
          name,
          pattern,
          FailureInspector.text(failure));
    }
  }

  /** Any thread: whether the subscriber is being called, or about to be. */
  boolean isCalled() {
    return invoker.isUnderWay() || (slots != null && slots.isBusy());
  }

  /** On the loop: whether a handler is running, and has not exceeded its time limit. */
  boolean isWorking() {
    return renewals.isWorking();
  }

  /** Returns whether the calling thread is the subscriber's. */
  boolean isCalledHere() {
    return invoker.isHere() || (slots != null && slots.isHere());
  }

  /** Any thread: prevents further calls of the subscriber, except the final one. */
  void end(String reason) {
    if (ended.compareAndSet(false, true)) {
      open = false;
      if (runs != null) {
        // The subscription may have to leave before the running call returns.
        runs.flush();
      }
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
