package io.quorate.kafka;

import io.quorate.core.future.FailureInspector;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.pubsub.SubscriberFailureLog;
import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Delivers the messages on a {@link UnsettledMessageBuffer} to a subscriber, one call at a time, on
 * its own thread. Thread-safe.
 */
final class SubscriberDispatcher {
  private static final Logger log = LoggerFactory.getLogger(SubscriberDispatcher.class);
  private static final int TURN = 256;

  private final KafkaSubscription reader;
  private final UnsettledMessageBuffer buffer;
  private final SubscribeOptions options;
  private final Subscriber subscriber;
  private final Executor thread;
  private final SubscriberFailureLog failures;
  private final AtomicBoolean serving = new AtomicBoolean();

  /**
   * True if the subscriber may be called; false while a compacted topic is read for the first time.
   */
  private volatile boolean begun;

  /** The subscriber's thread during a call; {@code calledNanos} is the start of the call. */
  private volatile Thread caller;

  private volatile long calledNanos;
  private volatile long mayTakeNanos;

  SubscriberDispatcher(
      KafkaSubscription reader,
      UnsettledMessageBuffer buffer,
      SubscribeOptions options,
      Subscriber subscriber,
      Executor thread) {
    this.reader = reader;
    this.buffer = buffer;
    this.options = options;
    this.failures = new SubscriberFailureLog(options);
    this.subscriber = subscriber;
    this.thread = thread;
  }

  /** Allows calls of the subscriber. */
  void begin() {
    begun = true;
  }

  /** Schedules a call of the subscriber if a message is available. */
  void serve() {
    if (begun && serving.compareAndSet(false, true)) {
      try {
        thread.execute(this::callSubscriber);
      } catch (RejectedExecutionException e) {
        // The environment is closed: no thread is left to deliver messages.
        serving.set(false);
        reader.over.complete(null);
      }
    }
  }

  /** Calls {@code call} with the subscriber after all messages on the shelf. */
  void tell(String name, Consumer<Subscriber> call) {
    buffer.add(() -> guard(name, call));
  }

  /** Returns whether a call of the subscriber is running, or about to begin. */
  boolean isBusy() {
    return caller != null;
  }

  /** Returns whether the subscriber has worked on a message for longer than allowed. */
  boolean isStuck() {
    return caller != null && reader.nowNanos() - calledNanos >= mayTakeNanos;
  }

  /** Returns whether the calling thread is the subscriber's. */
  boolean isCalledHere() {
    return caller == Thread.currentThread();
  }

  private void callSubscriber() {
    boolean more = true;
    for (int i = 0; i < TURN && more; i++) {
      // Set before the shelf is read: closing the subscription waits for a call that may be about
      // to begin.
      calledNanos = reader.nowNanos();
      mayTakeNanos = Long.MAX_VALUE;
      caller = Thread.currentThread();
      Object next = buffer.take(calledNanos, reader.isOpen());
      if (next instanceof UnsettledMessageBuffer.Turn turn) {
        bring(turn);
      } else if (next instanceof Runnable call) {
        call.run();
      }
      // An interrupt concerns only the call that has ended.
      Thread.interrupted();
      caller = null;
      more = next != null;
    }
    serving.set(false);
    if (more) {
      serve();
    }
  }

  private void bring(UnsettledMessageBuffer.Turn turn) {
    Duration ackTimeout = turn.item().part.redelivery.ackTimeout();
    mayTakeNanos = Math.max(ackTimeout.toNanos(), options.handlingLimit().toNanos());
    Message message = KafkaRecordMapper.message(turn.record());
    KafkaDelivery delivery = new KafkaDelivery(reader, turn, message);
    long beganNanos = reader.meters.begin();
    try {
      subscriber.onDelivery(delivery);
      reader.meters.end(beganNanos, delivery.isRefused());
    } catch (Throwable e) {
      reader.meters.end(beganNanos, true);
      // An exception affects only this subscriber.
      failures.threw(delivery, e, reader.nowNanos());
      delivery.failIfOpen(options.retryDelay(), failures.reasonOf(e), options.rejects(e));
    }
    if (options.acknowledgement() == SubscribeOptions.Acknowledgement.AUTOMATIC) {
      delivery.ackIfOpen();
    }
  }

  private void guard(String name, Consumer<Subscriber> call) {
    try {
      call.accept(subscriber);
    } catch (Throwable e) {
      log.warn(
          "subscriber threw call={} pattern={} failure={}",
          name,
          reader.pattern(),
          FailureInspector.text(e));
    }
  }
}
