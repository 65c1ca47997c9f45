package io.quorate.core.pubsub.bus;

import io.quorate.core.pubsub.SubscriberMeters;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Calls a subscriber for the deliveries of a {@link HeldRun}. A timer detaches the call that is
 * running after the bus's delay for acknowledgements. So a handler that blocks holds back no
 * earlier acknowledgement, and its delivery is extended like any other.
 */
final class RunHandler {
  private final BrokerBus bus;
  private final BusSubscription subscription;

  /** True from the request for a timer until that timer looks at {@link #current}. */
  private final AtomicBoolean watched = new AtomicBoolean();

  /** The run that the subscriber is working on; null if there is none. */
  private volatile HeldRun current;

  RunHandler(BrokerBus bus, BusSubscription subscription) {
    this.bus = bus;
    this.subscription = subscription;
  }

  /** The subscriber's thread: handles deliveries until one needs attention, or none is left. */
  void handle(HeldRun run) {
    int index = run.begin();
    if (index == HeldRun.NONE) {
      return;
    }
    current = run;
    if (watched.compareAndSet(false, true)) {
      bus.onLoop(() -> bus.scope().later(bus.acknowledgeDelayNanos(), this::look));
    }
    // The broker can send more while the subscriber uses the other half of its credits.
    int most = subscription.options.credits() / 2;
    int handled = 0;
    Throwable failure = null;
    SubscriberMeters meters = subscription.runner.meters;
    long beganNanos = meters.begin();
    while (index != HeldRun.NONE && failure == null) {
      failure = subscription.runner.callFor(run, index);
      beganNanos = meters.end(beganNanos, failure != null || run.isCallRefused());
      if (failure == null) {
        index = run.advance(++handled < most && subscription.runner.goesOn());
      }
    }
    current = null;
    HeldDelivery last = run.detach(false);
    if (last != null) {
      subscription.runner.finish(last, failure);
    }
  }

  /** Any thread: acknowledges the handled deliveries now, even if a call is running. */
  void flush() {
    HeldRun run = current;
    if (run != null) {
      run.detach(true);
    }
  }

  private void look() {
    watched.set(false);
    flush();
    // A simulation makes the calls of a run at once, but wakes the settler only after their time.
    bus.settler().drain();
  }
}
