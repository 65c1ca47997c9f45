package io.quorate.core.pubsub.bus;

import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.pubsub.BrokerCommand;
import io.quorate.core.pubsub.BrokerEffect;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.Outcome;
import io.quorate.core.pubsub.ReplyTo;
import java.time.Duration;
import java.util.SortedMap;
import java.util.TreeMap;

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

  /** Asks in the session called {@code session}. */
  void ask(
      String session,
      long correlation,
      String topic,
      Message message,
      Duration deadline,
      ReplyFuture<Message> future) {
    if (byCorrelation.size() >= maxWaiting) {
      future.settle(null, new RefusedException(
          "more than " + maxWaiting + " requests are waiting"));
      return;
    }
    EventLoop.Timer timer =
        loop.schedule(
            deadline.toNanos(),
            () ->
                fail(
                    correlation,
                    new IndeterminateException("no answer from " + topic + " within " + deadline)));
    byCorrelation.put(correlation, new Waiting(future, timer));
    bus.submit(new BrokerCommand.Ask(topic, message, new ReplyTo(session, correlation)))
        .whenComplete(
            (outcomes, failure) -> {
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
        .forEach(
            request -> {
              request.timer().cancel();
              request.future().settle(null, new IndeterminateException(reason));
            });
  }
}
