package io.quorate.consensus.topic;

import io.quorate.consensus.topic.FeedFrames.Position;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;

/**
 * The recent effects of one replica, from which a session outside the group continues after a move
 * from another member. Not replicated, and owned by the state machine.
 *
 * <p>All replicas compute the same effects for each log entry, so a {@link Position} means the same
 * on each. A replica keeps the latest effects of all sessions, up to a number of bytes. For a
 * session that reads from this replica, it keeps all effects until they have been received; the
 * session's credits bound those.
 */
final class EffectLog {
  private static final long MAX_RECENT_BYTES = 2 << 20;
  private static final int EFFECT_BYTES = 160;
  private static final int MAX_BATCH = 1_024;
  private static final int MAX_BATCH_BYTES = 1 << 20;

  /** A session that has not asked for this long reads from another member, or has died. */
  private static final long IDLE_MILLIS = 60_000;

  /** Replies need no credits, so a session that has stopped asking may collect only this much. */
  private static final long MAX_REPLY_BYTES = 16 << 20;

  private static final long STOPPED_MILLIS = 1_000;

  /** The result of a request for effects. */
  sealed interface Result {}

  /** The next effects, and the place up to which there are no others. */
  record Found(List<Item> items, Position end) implements Result {}

  /** This replica has not kept all wanted effects. */
  record Forgotten() implements Result {}

  /** This replica has not reached the wanted place yet. */
  record Behind() implements Result {}

  /** An effect, and the place after it. */
  record Item(Position end, BrokerEffect effect) {}

  private record Step(long index, List<BrokerEffect> effects, long bytes) {}

  private final UnaryOperator<BrokerEffect> translation;
  private final Deque<Step> recent = new ArrayDeque<>();
  private long recentBytes;

  /** The latest entry of each open session whose effects have left {@link #recent}. */
  private final Map<String, Long> dropped = new TreeMap<>();

  private final Map<String, Outbox> outboxes = new TreeMap<>();

  /** The first and the latest entry that were applied since the start; 0 if there is none. */
  private long firstIndex;

  private long latestIndex;
  private long nowMillis;

  /** Creates an empty log that hands out effects as {@code translation} has them. */
  EffectLog(UnaryOperator<BrokerEffect> translation) {
    this.translation = translation;
  }

  /** The effects that one session has not received yet. */
  private final class Outbox {
    final Deque<Item> items = new ArrayDeque<>();

    /** The session has received everything before this place. */
    Position received;

    /** The place after the latest effect of the session on this replica. */
    Position latest = Position.NOW;

    long askedMillis;
    long replyBytes;

    /** The request that waits for an effect; null if there is none. */
    CompletableFuture<Result> waiting;

    Outbox(Position received) {
      this.received = received;
    }

    void add(long index, BrokerEffect effect) {
      // Positions count single deliveries, since replicas may divide them into different runs.
      for (BrokerEffect single : effect.singles()) {
        latest = new Position(index, index == latest.index() ? latest.count() + 1 : 1);
        if (latest.compareTo(received) > 0) {
          items.add(new Item(latest, translation.apply(single)));
          replyBytes += replyBytesOf(single);
        }
      }
    }

    void confirm(Position position) {
      received = position;
      while (!items.isEmpty() && items.peek().end().compareTo(position) <= 0) {
        replyBytes -= replyBytesOf(items.remove().effect());
      }
    }

    void answer() {
      CompletableFuture<Result> request = waiting;
      waiting = null;
      if (request != null) {
        request.complete(next());
      }
    }

    private Result next() {
      List<Item> batch = new ArrayList<>();
      long bytes = 0;
      for (Item item : items) {
        bytes += bytesOf(item.effect());
        if (batch.size() == MAX_BATCH || (bytes > MAX_BATCH_BYTES && !batch.isEmpty())) {
          return new Found(batch, batch.get(batch.size() - 1).end());
        }
        batch.add(item);
      }
      Position end = latest.index() == latestIndex ? latest : new Position(latestIndex, 0);
      return end.compareTo(received) < 0 ? new Behind() : new Found(batch, end);
    }
  }

  /** Records the effects of one command of the entry {@code index}. */
  void applied(long index, long timeMillis, BrokerCommand command, List<BrokerEffect> effects) {
    firstIndex = firstIndex == 0 ? index : firstIndex;
    latestIndex = index;
    if (!outboxes.isEmpty()) {
      serve(timeMillis, command, effects);
    }
    nowMillis = timeMillis;
    if (effects.isEmpty()) {
      return;
    }
    long bytes = 0;
    for (BrokerEffect effect : effects) {
      bytes += bytesOf(effect);
    }
    recent.add(new Step(index, effects, bytes));
    recentBytes += bytes;
    while (recentBytes > MAX_RECENT_BYTES) {
      drop(recent.remove());
    }
  }

  private void serve(long timeMillis, BrokerCommand command, List<BrokerEffect> effects) {
    if (timeMillis / IDLE_MILLIS != nowMillis / IDLE_MILLIS) {
      outboxes
          .values()
          .removeIf(each -> each.waiting == null && timeMillis - each.askedMillis > IDLE_MILLIS);
    }
    if (command instanceof BrokerCommand.Settle settle) {
      settled(settle);
    }
    List<Outbox> woken = new ArrayList<>();
    for (BrokerEffect effect : effects) {
      Outbox outbox = outboxes.get(effect.session());
      if (outbox != null) {
        boolean wasEmpty = outbox.items.isEmpty();
        outbox.add(latestIndex, effect);
        if (wasEmpty && !outbox.items.isEmpty()) {
          woken.add(outbox);
        } else if (outbox.replyBytes > MAX_REPLY_BYTES
            && timeMillis - outbox.askedMillis > STOPPED_MILLIS) {
          outboxes.remove(effect.session());
        }
      }
    }
    woken.forEach(Outbox::answer);
  }

  /** A settled delivery was received, perhaps from the member to which the session has moved. */
  private void settled(BrokerCommand.Settle settle) {
    Outbox outbox = outboxes.get(settle.session());
    if (outbox == null || settle.settlements().isEmpty()) {
      return;
    }
    BrokerCommand.Settlement last = settle.settlements().get(settle.settlements().size() - 1);
    for (Item item : outbox.items) {
      if (item.effect() instanceof BrokerEffect.Deliver delivery
          && delivery.subscription() == last.subscription()
          && delivery.tag() >= last.tag()) {
        if (delivery.tag() == last.tag()) {
          outbox.confirm(item.end());
        }
        return;
      }
    }
  }

  private void drop(Step step) {
    recentBytes -= step.bytes();
    String previous = null;
    for (BrokerEffect effect : step.effects()) {
      if (effect instanceof BrokerEffect.Ended) {
        dropped.remove(effect.session());
      } else if (!effect.session().equals(previous)) {
        dropped.put(effect.session(), step.index());
      }
      previous = effect.session();
    }
  }

  private static long bytesOf(BrokerEffect effect) {
    return switch (effect) {
      case BrokerEffect.Deliver delivery -> EFFECT_BYTES + delivery.sizeBytes();
      case BrokerEffect.DeliverRun run -> (long) EFFECT_BYTES * run.count() + run.sizeBytes();
      case BrokerEffect.Answered _ -> replyBytesOf(effect);
      case BrokerEffect.Missed _, BrokerEffect.Assign _, BrokerEffect.Ended _ -> EFFECT_BYTES;
    };
  }

  private static long replyBytesOf(BrokerEffect effect) {
    return effect instanceof BrokerEffect.Answered answer
        ? EFFECT_BYTES + answer.message().sizeBytes()
        : 0;
  }

  /** Completes with the effects after {@code after}: once there are some, or at {@link #flush}. */
  CompletableFuture<Result> next(String session, Position after) {
    if (latestIndex == 0) {
      return CompletableFuture.completedFuture(new Behind());
    }
    if (after.equals(Position.NOW)) {
      // The session is opened in a later entry, so it has no effects before this place.
      return CompletableFuture.completedFuture(new Found(List.of(), new Position(latestIndex, 0)));
    }
    Outbox outbox = outboxes.get(session);
    if (outbox == null) {
      if (after.index() < firstIndex || after.index() <= dropped.getOrDefault(session, 0L)) {
        return CompletableFuture.completedFuture(new Forgotten());
      }
      outbox = refilled(session, after);
      outboxes.put(session, outbox);
    } else if (after.compareTo(outbox.received) < 0) {
      return CompletableFuture.completedFuture(new Forgotten());
    }
    outbox.confirm(after);
    outbox.askedMillis = nowMillis;
    outbox.answer();
    CompletableFuture<Result> request = new CompletableFuture<>();
    outbox.waiting = request;
    if (!outbox.items.isEmpty()) {
      outbox.answer();
    }
    return request;
  }

  private Outbox refilled(String session, Position after) {
    Outbox outbox = new Outbox(after);
    for (Step step : recent) {
      if (step.index() >= after.index()) {
        step.effects().stream()
            .filter(effect -> effect.session().equals(session))
            .forEach(effect -> outbox.add(step.index(), effect));
      }
    }
    return outbox;
  }

  /** Completes the waiting request of {@code session}; returns whether the session reads here. */
  boolean flush(String session) {
    Outbox outbox = outboxes.get(session);
    if (outbox != null) {
      outbox.answer();
    }
    return outbox != null;
  }

  /** Drops everything, because the replica has skipped a part of the log. */
  void clear() {
    for (Outbox outbox : outboxes.values()) {
      if (outbox.waiting != null) {
        outbox.waiting.complete(new Behind());
      }
    }
    outboxes.clear();
    recent.clear();
    dropped.clear();
    recentBytes = 0;
    firstIndex = 0;
    latestIndex = 0;
  }
}
