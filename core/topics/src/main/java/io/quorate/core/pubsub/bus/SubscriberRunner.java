package io.quorate.core.pubsub.bus;

import io.quorate.core.callback.CallbackObserver;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.pubsub.AsyncSubscriber;
import io.quorate.core.pubsub.Gap;
import io.quorate.core.pubsub.RetryBackoff;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.pubsub.SubscriberFailureLog;
import io.quorate.core.pubsub.SubscriberMeters;
import io.quorate.core.pubsub.broker.SubscriberNote;
import io.quorate.core.pubsub.broker.SubscriberNoteCodec;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Verdict;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import io.quorate.core.pubsub.bus.QueuedItem.Assigned;
import io.quorate.core.pubsub.bus.QueuedItem.Closed;
import io.quorate.core.pubsub.bus.QueuedItem.Missed;
import java.time.Duration;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.IntFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Calls the subscriber of one subscription for its queued items, on its own thread or in {@link
 * HandlerSlots}, and settles each delivery by the result. Thread-safe.
 */
final class SubscriberRunner {
  private static final Logger log = LoggerFactory.getLogger(BusSubscription.class);
  private static final int TURN = 64;

  final DeliverySelector selector;
  final SubscriberMeters meters;

  /** Null if the subscription's own thread handles one delivery after the other. */
  final HandlerSlots slots;

  private final BrokerBus bus;
  private final BusSubscription subscription;
  private final SubscribeOptions options;
  private final DeliveryQueue queue;
  private final Subscriber subscriber;
  private final IntFunction<Executor> executors;
  private final CallbackObserver observer;
  private final String title;
  private final SubscriberFailureLog failures;
  private final AbandonedCallTable abandoned = new AbandonedCallTable();
  private final AtomicBoolean running = new AtomicBoolean();

  /** Replaced when a call on it is abandoned, as are {@link #runs} and {@link #invoker}. */
  private volatile Executor executor;

  /** Null if each delivery needs its own state: for its own slot, or its own acknowledgement. */
  private volatile RunHandler runs;

  private volatile SubscriberInvoker invoker = new SubscriberInvoker();

  SubscriberRunner(
      BrokerBus bus,
      BusSubscription subscription,
      Subscriber subscriber,
      IntFunction<Executor> executors) {
    this.bus = bus;
    this.subscription = subscription;
    this.options = subscription.options;
    this.queue = subscription.queue();
    this.subscriber = subscriber;
    this.executors = executors;
    this.executor = executors.apply(0);
    this.slots =
        options.concurrency() > 1 || subscriber instanceof AsyncSubscriber
            ? new HandlerSlots(options.concurrency(), slot -> executors.apply(slot + 1))
            : null;
    this.selector = new DeliverySelector(bus, subscription, slots);
    boolean takesRuns =
        slots == null
            && options.acknowledgement() == SubscribeOptions.Acknowledgement.AUTOMATIC
            && bus.acknowledgeDelayNanos() > 0;
    this.runs = takesRuns ? new RunHandler(bus, subscription) : null;
    this.failures = new SubscriberFailureLog(options);
    this.meters = bus.metersOf(subscription);
    this.observer = bus.observer();
    this.title = subscription.pattern.toString();
    observer.supplied(CallbackObserver.Kind.SUBSCRIBER, title);
  }

  /** Returns whether deliveries may wait in a {@link HeldRun}. */
  boolean takesRuns() {
    return runs != null;
  }

  /** Acknowledges the handled deliveries of the present run, even if a call is running. */
  void flush() {
    if (runs != null) {
      runs.flush();
    }
  }

  /** See {@link AbandonedCallTable#holdsBack}. */
  boolean holdsBack(BrokerEffect.Deliver effect) {
    return !abandoned.isEmpty() && abandoned.holdsBack(effect);
  }

  /** Reports {@code count} calls of a run that have returned. */
  void returned(int count) {
    for (int i = 0; i < count; i++) {
      observer.returned(CallbackObserver.Kind.SUBSCRIBER, title);
    }
  }

  /** Any thread: schedules calls for the queued items, unless the subscriber is working. */
  void schedule() {
    if (!running.get() && selector.next() != null && running.compareAndSet(false, true)) {
      try {
        executor.execute(this::run);
      } catch (RejectedExecutionException e) {
        // The environment is closed: no thread is left to call the subscriber.
        running.set(false);
      }
    }
  }

  private void run() {
    SubscriberInvoker own = invoker;
    for (int i = 0; i < TURN; i++) {
      QueuedItem item = selector.next();
      if (item == null) {
        break;
      }
      if (subscription.isOpen()
          && item instanceof HeldDelivery delivery
          && selector.needsAdmission(delivery)) {
        selector.requestAdmission(delivery);
        continue;
      }
      own.begin();
      dispatch(item);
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

  private void dispatch(QueuedItem item) {
    switch (item) {
      case HeldRun run -> bring(run);
      case HeldDelivery delivery -> bring(delivery);
      case Missed(Gap gap) -> announce(gap);
      case Assigned mark -> announce(mark);
      case Closed(String reason) -> close(reason);
    }
  }

  private void close(String reason) {
    bus.onLoop(() -> bus.subscriptions().callsOver(subscription));
    guard("onClosed", () -> subscriber.onClosed(reason));
    // Another subscription must not get a thread that hangs.
    boolean mayReuse = abandoned.isEmpty();
    bus.onLoop(() -> bus.subscriptions().free(subscription.number, mayReuse));
  }

  private void bring(HeldRun run) {
    if (goesOn() && !subscription.renewals.mayBeDeadly(run.effect)) {
      runs.handle(run);
    } else {
      queue.spread();
    }
  }

  private void bring(HeldDelivery delivery) {
    if (!subscription.isServing()) {
      // The subscription was closed after this delivery was queued.
      subscription.forgetSuspicion(delivery);
      boolean mayTimeOut = slots != null && slots.isBusy() && delivery.comesAgain();
      if (mayTimeOut || subscription.isForOtherMembers(delivery)) {
        delivery.release();
      }
    } else if (subscription.isAway() && delivery.comesAgain()) {
      subscription.forgetSuspicion(delivery);
    } else if (subscription.take(delivery)) {
      start(delivery);
    } else {
      subscription.forgetSuspicion(delivery);
      subscription.renewals.end(delivery);
    }
  }

  private void announce(Gap gap) {
    if (subscription.isServing()) {
      guard("onGap", () -> subscriber.onGap(gap));
    }
  }

  private void announce(Assigned mark) {
    if (!subscription.isServing()) {
      return;
    }
    BrokerEffect.Assign assign = subscription.takeAssignment(mark);
    guard(
        "onAssignment",
        () ->
            subscriber.onAssignment(
                assign.topic(), assign.generation(), new TreeSet<>(assign.partitions())));
  }

  /** The subscriber's thread: whether it may begin a further delivery of a run. */
  boolean goesOn() {
    return subscription.isServing()
        && !subscription.isAway()
        && !Thread.currentThread().isInterrupted();
  }

  /** Calls the subscriber for a delivery of {@code run}; returns its failure, or null. */
  Throwable callFor(HeldRun run, int index) {
    return SubscriberInvoker.failureOf(() -> subscriber.onDelivery(run.deliveryAt(index)));
  }

  private void start(HeldDelivery delivery) {
    long beganNanos = meters.begin();
    if (slots == null) {
      Throwable failure = SubscriberInvoker.failureOf(() -> subscriber.onDelivery(delivery));
      meters.end(beganNanos, failure != null || delivery.isRefused());
      finish(delivery, failure);
      return;
    }
    try {
      slots.start(
          delivery,
          free ->
              SubscriberInvoker.whenEnded(
                  () -> call(delivery),
                  failure -> {
                    meters.end(beganNanos, failure != null || delivery.isRefused());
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
      String reason = failures.reasonOf(failure);
      bus.meters().countFailure();
      failures.threw(delivery, failure, bus.nowNanos());
      if (options.rejects(failure)) {
        delivery.settleIfOpen(Verdict.REJECT, 0, reason);
      } else if (delivery.isTaken()) {
        retry(delivery, reason);
      }
      observer.threw(CallbackObserver.Kind.SUBSCRIBER, title, FailureInspector.text(failure));
    } else {
      observer.returned(CallbackObserver.Kind.SUBSCRIBER, title);
    }
    if (options.acknowledgement() == SubscribeOptions.Acknowledgement.AUTOMATIC) {
      delivery.settleIfOpen(Verdict.ACK, 0, "");
    }
    subscription.renewals.end(delivery);
    subscription.sharer.hasRoom();
  }

  /**
   * On the loop: continues without the handler of {@code delivery}, which has outlasted its time
   * limit. The handler is not interrupted, and its result is ignored. Returns false if it has ended
   * meanwhile, has settled its delivery itself, or too many others hang.
   */
  boolean abandon(HeldDelivery delivery) {
    if (!delivery.isTaken()
        || !abandoned.hasRoom()
        || !delivery.abandon(() -> replaceThreadOf(delivery))) {
      return false;
    }
    log.warn(
        "a handler has outlasted its time limit, and the subscription continues without it; raise"
            + " withHandlingLimit if the job needs longer delivery={} group={} listener={}",
        delivery,
        options.group().orElse(""),
        options.name().orElse(""));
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
      runs = runs == null ? null : new RunHandler(bus, subscription);
    }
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
          subscription.pattern,
          FailureInspector.text(failure));
    }
  }

  /** Any thread: whether the subscriber is being called, or about to be. */
  boolean isCalled() {
    return invoker.isUnderWay() || (slots != null && slots.isBusy());
  }

  /** Returns whether the calling thread is the subscriber's. */
  boolean isCalledHere() {
    return invoker.isHere() || (slots != null && slots.isHere());
  }
}
