package io.quorate.core.pubsub.bus;

import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.ReplyTo;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import java.time.Duration;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/** The requests of a bus that wait for their answers. Owned by the bus's loop. */
final class BusRequests {
  private record Waiting(ReplyFuture<Message> future, EventLoop.Timer timer) {}

  private final BrokerBus bus;
  private final EventLoop loop;
  private final int maxWaiting;
  private final SortedMap<Long, Waiting> byCorrelation = new TreeMap<>();

  BusRequests(BrokerBus bus, EventLoop loop, int maxWaiting) {
    this.bus = bus;
    this.loop = loop;
    this.maxWaiting = maxWaiting;
  }

  /** Sends a request. Its deadline includes any wait for a session. */
  void ask(
      long correlation,
      String topic,
      Message message,
      Duration deadline,
      ReplyFuture<Message> future) {
    long beganNanos = bus.nowNanos();
    AtomicBoolean unsent = new AtomicBoolean(true);
    Consumer<Throwable> refuse =
        failure -> {
          if (unsent.getAndSet(false)) {
            future.settle(null, failure);
          }
        };
    bus.inSessionEarly(
        session -> {
          if (unsent.getAndSet(false)) {
            ReplyTo replyTo = new ReplyTo(session, correlation);
            send(new BrokerCommand.Ask(topic, message, replyTo), beganNanos, deadline, future);
          }
        },
        refuse);
    // The wait for a session ends by itself after the timeout of the bus.
    if (unsent.get() && deadline.toNanos() < bus.timeoutNanos()) {
      String reason = "no session at the broker within " + deadline;
      bus.scope().schedule(deadline.toNanos(), () -> refuse.accept(new RefusedException(reason)));
    }
  }

  private void send(
      BrokerCommand.Ask ask, long beganNanos, Duration deadline, ReplyFuture<Message> future) {
    long correlation = ask.replyTo().correlation();
    String topic = ask.topic();
    if (byCorrelation.size() >= maxWaiting) {
      future.settle(
          null, new RefusedException("more than " + maxWaiting + " requests are waiting"));
      return;
    }
    EventLoop.Timer timer =
        loop.schedule(
            Math.max(0, deadline.toNanos() - (bus.nowNanos() - beganNanos)),
            () ->
                fail(
                    correlation,
                    new IndeterminateException("no answer from " + topic + " within " + deadline)));
    byCorrelation.put(correlation, new Waiting(future, timer));
    bus.submit(ask)
        .whenComplete((outcomes, failure) -> {
          if (failure != null) {
            fail(correlation, BrokerBus.problem(failure));
          } else if (outcomes.get(0) instanceof Outcome.Refused refused) {
            fail(correlation, refused.refusal().toException());
          }
        });
  }

  boolean isWaiting() {
    return !byCorrelation.isEmpty();
  }

  void answered(BrokerEffect.Answered answer) {
    Waiting request = byCorrelation.remove(answer.correlation());
    if (request != null) {
      request.timer().cancel();
      request.future().settle(answer.message(), null);
    }
  }

  private void fail(long correlation, OperationException cause) {
    Waiting request = byCorrelation.remove(correlation);
    if (request != null) {
      request.timer().cancel();
      request.future().settle(null, cause);
    }
  }

  /** No answer comes any more. */
  void failAll(String reason) {
    SortedMap<Long, Waiting> failed = new TreeMap<>(byCorrelation);
    byCorrelation.clear();
    failed
        .values()
        .forEach(request -> {
          request.timer().cancel();
          request.future().settle(null, new IndeterminateException(reason));
        });
  }
}
