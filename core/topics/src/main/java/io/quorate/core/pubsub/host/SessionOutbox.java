package io.quorate.core.pubsub.host;

import io.quorate.core.EventLoop;
import io.quorate.core.pubsub.Gap;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Settlement;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Verdict;
import io.quorate.core.pubsub.broker.protocol.BrokerConnection;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import io.quorate.core.transport.Request;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/**
 * Effects for one session on another node, numbered, until it has confirmed them. Owned by the
 * host's loop.
 */
public final class SessionOutbox {
  private static final int MAX_BATCH = 1_024;
  private static final int MAX_BATCH_BYTES = 1 << 20;

  private final BrokerConnection broker;
  private final EventLoop loop;
  private final long incarnation;
  private final Deque<BrokerEffect> effects = new ArrayDeque<>();

  /** The number of the first of {@link #effects}. */
  private long first = 1;

  /** The request that waits for more effects; null if there is none. */
  private Request waiting;

  private EventLoop.Timer timer;

  SessionOutbox(BrokerConnection broker, EventLoop loop, long incarnation) {
    this.broker = broker;
    this.loop = loop;
    this.incarnation = incarnation;
  }

  void add(List<BrokerEffect> more) {
    more.forEach(effect -> effects.addAll(effect.singles()));
    if (waiting != null) {
      answerWaiting();
    }
  }

  /** The session has all up to {@code confirmed} and wants what follows, now or later. */
  void fetch(Request request, long confirmed) {
    while (first <= confirmed && !effects.isEmpty()) {
      effects.poll();
      first++;
    }
    answerWaiting();
    waiting = request;
    if (!effects.isEmpty()) {
      answerWaiting();
    } else {
      // In time for the answer to arrive while somebody waits for it.
      timer = loop.schedule(request.remainingNanos() / 2, () -> giveUp(request));
    }
  }

  private void giveUp(Request request) {
    if (waiting == request) {
      answerWaiting();
    }
  }

  private void answerWaiting() {
    if (waiting == null) {
      return;
    }
    if (timer != null) {
      timer.cancel();
      timer = null;
    }
    Request request = waiting;
    waiting = null;
    List<byte[]> batch = new ArrayList<>();
    int bytes = 0;
    for (BrokerEffect effect : effects) {
      byte[] encoded = BrokerEffect.CODEC.encode(effect);
      bytes += encoded.length;
      if (batch.size() >= MAX_BATCH || (!batch.isEmpty() && bytes > MAX_BATCH_BYTES)) {
        break;
      }
      batch.add(encoded);
    }
    try {
      request.respond(BrokerFrames.effects(incarnation, first, batch));
    } catch (IllegalArgumentException e) {
      // More than the transport carries, so it is the first and only one.
      replaceFirst(e.getMessage());
      request.respond(BrokerFrames.effects(incarnation, first, List.of()));
    }
  }

  /** Drops a delivery that cannot be sent, and reports a gap in its place. */
  private void replaceFirst(String reason) {
    if (effects.poll() instanceof BrokerEffect.Deliver large) {
      effects.addFirst(rejected(broker, large, reason));
    } else {
      first++;
    }
  }

  /** Rejects a delivery that the transport cannot carry, and returns the gap that replaces it. */
  public static BrokerEffect rejected(BrokerConnection broker, BrokerEffect.Deliver large, String reason) {
    Settlement reject =
        new Settlement(large.subscription(), large.tag(), 1, Verdict.REJECT, 0, reason);
    broker.submit(new BrokerCommand.Settle(large.session(), List.of(reject)));
    long sequence = large.sequence();
    Gap gap =
        new Gap(large.topic(), large.partition(), sequence, sequence + 1, Gap.Reason.TOO_LARGE);
    return new BrokerEffect.Missed(large.session(), large.subscription(), gap);
  }

  void close() {
    if (timer != null) {
      timer.cancel();
    }
    if (waiting != null) {
      if (effects.isEmpty()) {
        waiting.respond(BrokerFrames.status(BrokerFrames.Status.GONE, incarnation));
        waiting = null;
      } else {
        answerWaiting();
      }
    }
  }
}
