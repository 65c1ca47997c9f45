package io.quorate.core.pubsub.bus;

import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.flow.BatchLingerPolicy;
import io.quorate.core.flow.BatchPacer;
import io.quorate.core.lifecycle.InFlightTable;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.Receipt;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.pubsub.broker.protocol.ProducerSequence;
import io.quorate.core.pubsub.broker.protocol.Refusal;
import io.quorate.core.pubsub.host.BrokerMemoryLimiter;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;

/**
 * The messages that a bus publishes, in one lane for each topic. A lane sends its messages in
 * batches, and completes their futures in the same order.
 *
 * <p>Batches may overlap, since a broker carries out commands in the order of their submission. A
 * full batch leaves as soon as the broker's window has room, and {@link BatchPacer} decides for the
 * others. Two kinds of batches are alone at the broker, because a later batch could overtake them:
 *
 * <ul>
 *   <li>A batch for a DEDUP topic is sent again, under the same sequences, while its fate is
 *       unknown and it has time left.
 *   <li>A batch with messages for later may wait while the broker asks its members for support.
 * </ul>
 */
final class BatchingPublisher {
  private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  /** The most bytes of batches that overlap, since each node forwards a batch only as a whole. */
  private static final int PIECE_BYTES = 256 << 10;

  /** A message without a receipt. */
  private final class Waiting extends InFlightTable.Operation {
    final String topic;
    final Message message;
    final long encodedBytes;
    final ReplyFuture<Receipt> future = bus.newReply();
    boolean sent;

    Waiting(String topic, Message message) {
      this.topic = topic;
      this.message = message;
      this.encodedBytes = PublishBatchLimit.bytesOf(message);
    }

    @Override
    protected boolean mayHaveTakenEffect() {
      return sent;
    }

    @Override
    protected void fail(OperationException failure) {
      settle(null, failure);
    }

    void settle(Receipt receipt, OperationException failure) {
      if (messages.remove(this)) {
        pending.decrementAndGet();
        memory.release(BrokerMemoryLimiter.bytesOf(message));
        future.settle(receipt, failure);
        reportIfDrained();
      }
    }
  }

  /** Messages that are at the broker together. */
  private static final class Batch {
    final List<Waiting> messages = new ArrayList<>();
    long bytes;
    long sentNanos;

    /** The bytes of its lane at the broker when it was sent, including its own. */
    long ofLaneBytes;

    /** True if no other batch of its lane may be at the broker with it. */
    boolean exclusive;

    /** True if an attempt may have taken effect. */
    boolean uncertain;

    /** Completes the futures of the messages; null until the batch has ended. */
    Runnable ending;
  }

  /** Waiting and in-flight messages of one topic. */
  private static final class Lane {
    final String topic;
    final Deque<Waiting> queue = new ArrayDeque<>();
    long queuedBytes;

    /** The number of messages for later in {@link #queue}. */
    int queuedForLater;

    /** The number of empty values for which the lane waits to learn if its topic is compacted. */
    int unchecked;

    /** The batches at the broker, the oldest first. */
    final Deque<Batch> inFlight = new ArrayDeque<>();

    long inFlightBytes;

    final BatchLingerPolicy lingerPolicy = new BatchLingerPolicy();

    /** Ends the wait for more messages; null if there is no such wait. */
    EventLoop.Timer timer;

    /** True while {@link #begin} has messages for this lane. */
    boolean touched;

    Lane(String topic) {
      this.topic = topic;
    }

    void add(Waiting next) {
      queue.add(next);
      count(next, 1);
    }

    Waiting remove(Waiting queued) {
      queue.remove(queued);
      count(queued, -1);
      return queued;
    }

    private void count(Waiting each, int change) {
      queuedBytes += change * each.encodedBytes;
      queuedForLater += each.message.deliverAt().isPresent() ? change : 0;
    }

    void stopGathering() {
      if (timer != null) {
        timer.cancel();
        timer = null;
      }
    }
  }

  private final BrokerBus bus;
  private final EventLoop loop;
  private final BusOptions options;
  private final String producer;
  private final PublishBatchLimit batchLimit;
  private final TopicKindCache kinds;
  private final InFlightTable<Waiting> messages;
  private final AtomicInteger pending = new AtomicInteger();
  private final BrokerMemoryLimiter memory;

  /** Owned by the loop, as all below. */
  private final SortedMap<String, Lane> lanes = new TreeMap<>();

  private final BatchPacer pacer = new BatchPacer();

  /** The bytes that all lanes have at the broker. */
  private long inFlightBytes;

  /**
   * True once the broker has stored a message for later. Until then such messages have batches of
   * their own, so that a broker that does not support them refuses no other message.
   */
  private boolean takesLater;

  private long nextSequence;

  /** Runs once all accepted messages have ended; null until the bus closes. Any thread reads it. */
  private volatile Runnable whenDrained;

  BatchingPublisher(
      BrokerBus bus,
      EventLoop loop,
      BusOptions options,
      String producer,
      BrokerMemoryLimiter memory,
      LongSupplier turnBytes) {
    this.bus = bus;
    this.loop = loop;
    this.options = options;
    this.producer = producer;
    this.batchLimit = new PublishBatchLimit(options, turnBytes);
    this.kinds = new TopicKindCache(bus);
    this.memory = memory;
    this.messages =
        new InFlightTable<>(loop, this::begin, this::close).expiring(bus::nowNanos, this::expire);
  }

  TopicKindCache kinds() {
    return kinds;
  }

  /** Messages that have no receipt yet. */
  int pending() {
    return pending.get();
  }

  /** Any thread. */
  CompletableFuture<Receipt> publish(String topic, Message message) {
    Waiting waiting = new Waiting(topic, message);
    int count = pending.incrementAndGet();
    if (whenDrained != null) {
      return refuse(waiting, "bus is closed");
    }
    long memoryBytes = BrokerMemoryLimiter.bytesOf(message);
    if (count > options.maxPending()
        || !messages.admit(waiting, message.sizeBytes(), options.maxPendingBytes())) {
      return refuse(
          waiting,
          "publish queue is full: "
              + count
              + " messages of "
              + (messages.size() + message.sizeBytes())
              + " bytes wait, at most "
              + options.maxPending()
              + " of "
              + options.maxPendingBytes()
              + " may: see BusOptions.withPending");
    }
    if (message.unwrap().length == 0) {
      // A tombstone frees memory.
      memory.add(memoryBytes);
    } else if (!memory.take(memoryBytes)) {
      return refuse(waiting, memory.shortage());
    }
    waiting.expireAt(bus.nowNanos() + options.timeout().toNanos());
    messages.submit(waiting);
    return waiting.future;
  }

  private CompletableFuture<Receipt> refuse(Waiting waiting, String reason) {
    waiting.end();
    pending.decrementAndGet();
    waiting.future.settle(null, new RefusedException(reason));
    return waiting.future;
  }

  private void begin(List<Waiting> arrived) {
    if (bus.isClosed()) {
      close();
      return;
    }
    long now = bus.nowNanos();
    List<Lane> touched = new ArrayList<>();
    List<Map.Entry<Waiting, Lane>> empty = new ArrayList<>();
    Lane last = null;
    for (Waiting next : arrived) {
      if (last == null || !last.topic.equals(next.topic)) {
        last = lanes.computeIfAbsent(next.topic, Lane::new);
      }
      last.add(next);
      last.lingerPolicy.arrived(now);
      if (next.message.isEmptyValue()) {
        last.unchecked++;
        empty.add(Map.entry(next, last));
      }
      if (!last.touched) {
        last.touched = true;
        touched.add(last);
      }
    }
    for (Lane lane : touched) {
      lane.touched = false;
      flushOrGather(lane);
    }
    empty.forEach(each -> checkEmptyValue(each.getKey(), each.getValue()));
  }

  /** Refuses {@code value} unless its topic is known not to be compacted. */
  private void checkEmptyValue(Waiting value, Lane lane) {
    bus.catalog()
        .describe(
            lane.topic,
            found -> {
              boolean isSafe = found.isPresent() && !found.get().retention().compacted();
              if (!isSafe && lane.queue.contains(value)) {
                lane.remove(value)
                    .fail(
                        found.isPresent()
                            ? Message.refusalOfEmptyValue(lane.topic)
                            : new RefusedException(
                                "there is no topic "
                                    + lane.topic
                                    + ", or its broker has not described it"));
              }
              lane.unchecked--;
              flushOrGather(lane);
            });
  }

  /** Sends the batches that may leave now, and sets a timer for the next one. */
  private void flushOrGather(Lane lane) {
    if (lane.unchecked > 0) {
      return;
    }
    while (!lane.queue.isEmpty()) {
      long limitBytes = limitBytes(lane);
      long waitNanos = waitNanos(lane, limitBytes);
      if (waitNanos > 0) {
        if (waitNanos != BatchPacer.UNTIL_ANSWERED && lane.timer == null) {
          lane.timer = loop.schedule(waitNanos, () -> endWait(lane));
        }
        return;
      }
      lane.stopGathering();
      flush(lane, limitBytes);
    }
    if (lane.inFlight.isEmpty() && lane.timer == null) {
      long waitNanos = lane.lingerPolicy.waitNanos(bus.nowNanos());
      if (waitNanos == 0) {
        lanes.remove(lane.topic, lane);
      } else {
        lane.timer = loop.schedule(waitNanos, () -> endWait(lane));
      }
    }
  }

  private long limitBytes(Lane lane) {
    boolean overlaps =
        !kinds.mayBeDedup(lane.topic)
            && lane.queuedForLater == 0
            && bus.windowBytes() > PIECE_BYTES;
    return Math.min(batchLimit.bytes(), overlaps ? PIECE_BYTES : Long.MAX_VALUE);
  }

  private void endWait(Lane lane) {
    lane.timer = null;
    flushOrGather(lane);
  }

  /** The time for which the next batch of {@code lane} must still wait. */
  private long waitNanos(Lane lane, long limitBytes) {
    if (!lane.inFlight.isEmpty() && !mayOverlap(lane, limitBytes)) {
      return BatchPacer.UNTIL_ANSWERED;
    }
    if (lane.queue.size() >= options.maxBatch() || lane.queuedBytes >= limitBytes) {
      return 0;
    }
    long now = bus.nowNanos();
    long pacedNanos =
        lane.inFlight.isEmpty()
            ? 0
            : pacer.waitNanos(
                lane.inFlight.getFirst().sentNanos, lane.inFlight.getLast().sentNanos, now);
    return Math.max(pacedNanos, lane.lingerPolicy.waitNanos(now));
  }

  /** Any broker has room for the size of one batch, even if that is spread over several. */
  private boolean mayOverlap(Lane lane, long limitBytes) {
    if (lane.inFlight.getFirst().exclusive
        || kinds.mayBeDedup(lane.topic)
        || lane.queuedForLater > 0) {
      return false;
    }
    return lane.inFlightBytes + lane.queuedBytes <= limitBytes || inFlightBytes < bus.windowBytes();
  }

  private void flush(Lane lane, long limitBytes) {
    Batch batch = new Batch();
    int forLater = lane.queuedForLater;
    boolean later = lane.queue.element().message.deliverAt().isPresent();
    for (Waiting next = lane.queue.peek();
        next != null
            && batch.messages.size() < options.maxBatch()
            && (takesLater || next.message.deliverAt().isPresent() == later)
            && (batch.messages.isEmpty() || batch.bytes + next.encodedBytes <= limitBytes);
        next = lane.queue.peek()) {
      batch.messages.add(lane.remove(next));
      batch.bytes += next.encodedBytes;
      // The broker ends the batch by the deadline of its first message.
      next.expireNever();
      next.sent = true;
    }
    boolean schedules = lane.queuedForLater < forLater;
    lane.inFlight.add(batch);
    lane.inFlightBytes += batch.bytes;
    inFlightBytes += batch.bytes;
    batch.ofLaneBytes = lane.inFlightBytes;
    batch.sentNanos = bus.nowNanos();
    batch.exclusive = schedules || kinds.mayBeDedup(lane.topic);
    ProducerSequence stamp = new ProducerSequence(producer, nextSequence);
    nextSequence += batch.messages.size();
    kinds.learn(lane.topic);
    List<Message> content = batch.messages.stream().map(each -> each.message).toList();
    send(
        lane,
        batch,
        schedules
            ? new BrokerCommand.Schedule(lane.topic, Optional.of(stamp), content)
            : new BrokerCommand.Publish(lane.topic, Optional.of(stamp), content));
  }

  private void send(Lane lane, Batch batch, BrokerCommand command) {
    if (lane.inFlight.isEmpty()) {
      return;
    }
    long leftNanos = batch.messages.get(0).deadlineNanos() - bus.nowNanos();
    bus.submit(command, Duration.ofNanos(Math.max(1, leftNanos)))
        .whenComplete((outcomes, failure) -> {
          if (lane.inFlight.isEmpty()) {
            return;
          }
          if (failure == null) {
            answered(lane, batch, outcomes);
          } else {
            OperationException problem = BrokerBus.problem(failure);
            batch.uncertain |= problem.mayHaveTakenEffect();
            if (mayRepeat(lane, batch)) {
              loop.schedule(RETRY_NANOS, () -> send(lane, batch, command));
              return;
            }
            batch.ending = () -> fail(lane, batch, problem);
          }
          endInOrder(lane);
        });
  }

  private void answered(Lane lane, Batch batch, List<Outcome> outcomes) {
    long now = bus.nowNanos();
    batchLimit.ended(batch.ofLaneBytes, now - batch.sentNanos, lanes.size() == 1);
    pacer.answered(batch.sentNanos, now);
    lane.lingerPolicy.answered(batch.messages.size(), batch.sentNanos, now);
    batch.ending =
        () -> {
          complete(lane, batch, outcomes);
          shedLoad(lane);
        };
  }

  private void fail(Lane lane, Batch batch, OperationException problem) {
    // A refusal of the last attempt does not show that earlier attempts had no effect.
    OperationException told =
        batch.uncertain && !problem.mayHaveTakenEffect()
            ? new IndeterminateException("an earlier attempt was not answered", problem)
            : problem;
    batch.messages.forEach(each -> each.fail(told));
    refuseLate(lane, batch, problem);
  }

  /** A remote broker may answer a later batch first. */
  private void endInOrder(Lane lane) {
    while (!lane.inFlight.isEmpty() && lane.inFlight.getFirst().ending != null) {
      Batch oldest = lane.inFlight.removeFirst();
      lane.inFlightBytes -= oldest.bytes;
      inFlightBytes -= oldest.bytes;
      oldest.ending.run();
    }
    flushOrGather(lane);
  }

  /**
   * Refuses the messages that would miss their deadline if the next batch took as long to fail as
   * the last one, for example while the broker has no memory.
   */
  private void refuseLate(Lane lane, Batch batch, OperationException problem) {
    long now = bus.nowNanos();
    long attemptNanos = now - batch.sentNanos;
    while (!lane.queue.isEmpty() && lane.queue.peek().deadlineNanos() - now - attemptNanos < 0) {
      lane.remove(lane.queue.element()).abort(late(lane, problem.getMessage()), problem);
    }
  }

  private boolean mayRepeat(Lane lane, Batch batch) {
    return batch.uncertain
        && batch.exclusive
        && kinds.isDedup(lane.topic)
        && batch.messages.get(0).deadlineNanos() - bus.nowNanos() > 0;
  }

  /** Keeps the queue of an overload short, so that it ends soon after the overload. */
  private void shedLoad(Lane lane) {
    long limitNanos = bus.nowNanos() + options.timeout().toNanos() / 2;
    while (batchLimit.isLowered()
        && !lane.queue.isEmpty()
        && lane.queue.peek().deadlineNanos() - limitNanos < 0) {
      lane.remove(lane.queue.element())
          .abort(late(lane, "overloaded: earlier messages are still under way"), null);
    }
  }

  private void complete(Lane lane, Batch batch, List<Outcome> outcomes) {
    for (int i = 0; i < batch.messages.size(); i++) {
      Waiting each = batch.messages.get(i);
      Outcome outcome = outcomes.get(i);
      if (outcome instanceof Outcome.Stored stored) {
        takesLater |= each.message.deliverAt().isPresent();
        each.settle(stored.receipt(), null);
      } else if (outcome instanceof Outcome.Refused refused) {
        if (refused.refusal().code() == Refusal.Code.NO_TOPIC) {
          // The topic may be created again with another kind.
          kinds.remove(lane.topic);
        }
        each.fail(refused.refusal().toException());
      } else {
        throw new AssertionError("unhandled outcome " + outcome);
      }
    }
  }

  /** Refuses a message that has waited too long without being sent. */
  private void expire(Waiting late) {
    Lane lane = lanes.get(late.topic);
    lane.remove(late);
    late.abort(late(lane, "the broker is slow"), null);
  }

  private static String late(Lane lane, String reason) {
    return "not published to " + lane.topic + " in time: " + reason;
  }

  /** On the loop: accepts no further message, and runs {@code then} when all others have ended. */
  void drain(Runnable then) {
    whenDrained = then;
    if (messages.isEmpty()) {
      then.run();
    }
  }

  private void reportIfDrained() {
    if (whenDrained != null && !messages.isClosed() && messages.isEmpty()) {
      bus.onLoop(whenDrained);
    }
  }

  /** On the loop, or after the loop has ended: fails the waiting messages. */
  void close() {
    for (Lane lane : lanes.values()) {
      lane.inFlight.clear();
      lane.queue.clear();
      lane.stopGathering();
    }
    lanes.clear();
    messages.close("bus is closed", null);
  }
}
