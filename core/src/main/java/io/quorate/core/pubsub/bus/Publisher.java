package io.quorate.core.pubsub.bus;

import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.InFlight;
import io.quorate.core.callback.Reply;
import io.quorate.core.flow.Gathering;
import io.quorate.core.flow.LinkBudget;
import io.quorate.core.pubsub.BrokerCommand;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.Outcome;
import io.quorate.core.pubsub.ProducerSequence;
import io.quorate.core.pubsub.Receipt;
import io.quorate.core.pubsub.Refusal;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.host.Admission;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The messages that a bus publishes: one lane for each topic, with one batch at the broker at a
 * time, so that order holds whatever fails; what comes meanwhile is the next batch. A batch for a
 * DEDUP topic whose fate is unknown is sent again, under the same sequences, until its time is up.
 */
final class Publisher {
  private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(20);
  private static final int MAX_KINDS = 10_000;
  private static final int HEADER_LENGTHS_BYTES = 4;

  /** The most bytes for the lengths and flags of a message; and with its producer and time. */
  private static final int PLAIN_BYTES = 12;

  private static final int STAMPED_BYTES = 112;

  /** A message without a receipt. */
  private final class Waiting extends InFlight.Operation {
    final String topic;
    final Message message;
    final Reply<Receipt> future = bus.newReply();
    boolean sent;

    Waiting(String topic, Message message) {
      this.topic = topic;
      this.message = message;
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
        memory.release(Admission.bytesOf(message));
        future.settle(receipt, failure);
      }
    }
  }

  /** Waiting and in-flight messages of one topic. */
  private static final class Lane {
    final String topic;
    final Deque<Waiting> queue = new ArrayDeque<>();
    List<Waiting> inFlight = List.of();

    /** The time at which the broker got what is in flight. */
    long sentNanos;

    long sentBytes;

    /** True if an attempt at what is in flight may have taken effect. */
    boolean uncertain;

    final Gathering gathering = new Gathering();

    /** Ends the wait for more messages; null if there is no such wait. */
    EventLoop.Timer timer;

    /** True while {@link #begin} has messages for this lane. */
    boolean touched;

    Lane(String topic) {
      this.topic = topic;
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
  private final BatchLimit batchLimit;
  private final InFlight<Waiting> messages;
  private final AtomicInteger pending = new AtomicInteger();
  private final Admission memory;

  /** Owned by the loop, as all below. */
  private final SortedMap<String, Lane> lanes = new TreeMap<>();

  /** Of topics that were published to. */
  private final SortedMap<String, TopicKind> kinds = new TreeMap<>();

  /**
   * True once the broker has stored a message for later. Until then such messages have batches of
   * their own, so that a broker that does not support them refuses no other message.
   */
  private boolean takesLater;

  private long nextSequence;

  Publisher(
      BrokerBus bus,
      EventLoop loop,
      BusOptions options,
      String producer,
      Admission memory,
      LinkBudget link) {
    this.bus = bus;
    this.loop = loop;
    this.options = options;
    this.producer = producer;
    this.batchLimit = new BatchLimit(options, link);
    this.memory = memory;
    this.messages =
        new InFlight<>(loop, this::begin, this::close).expiring(bus::nowNanos, this::expire);
  }

  /** Messages that have no receipt yet. */
  int pending() {
    return pending.get();
  }

  /** Any thread. */
  CompletableFuture<Receipt> publish(String topic, Message message) {
    Waiting waiting = new Waiting(topic, message);
    int count = pending.incrementAndGet();
    long memoryBytes = Admission.bytesOf(message);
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
    if (!message.payload().hasRemaining()) {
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
    for (Waiting next : arrived) {
      Lane lane = lanes.computeIfAbsent(next.topic, Lane::new);
      lane.queue.add(next);
      lane.gathering.arrived(now);
      if (!lane.touched) {
        lane.touched = true;
        touched.add(lane);
      }
    }
    for (Lane lane : touched) {
      lane.touched = false;
      flushOrGather(lane);
    }
  }

  private void flushOrGather(Lane lane) {
    long waitNanos = lane.inFlight.isEmpty() ? lane.gathering.waitNanos(bus.nowNanos()) : 0;
    if (waitNanos == 0 || fillsBatch(lane.queue)) {
      flush(lane);
    } else if (lane.timer == null) {
      lane.timer = loop.schedule(waitNanos, () -> flush(lane));
    }
  }

  private boolean fillsBatch(Deque<Waiting> queue) {
    // Takes the first message as typical, since a wrong guess costs little.
    return queue.size() >= options.maxBatch()
        || !queue.isEmpty()
            && (long) queue.size() * queue.peek().message.sizeBytes() >= options.maxBatchBytes();
  }

  private void flush(Lane lane) {
    lane.stopGathering();
    if (!lane.inFlight.isEmpty()) {
      return;
    }
    if (lane.queue.isEmpty()) {
      lanes.remove(lane.topic);
      return;
    }
    List<Waiting> batch = new ArrayList<>();
    long bytes = 0;
    boolean later = lane.queue.peek().message.deliverAt().isPresent();
    while (!lane.queue.isEmpty()
        && batch.size() < options.maxBatch()
        && (takesLater || lane.queue.peek().message.deliverAt().isPresent() == later)) {
      bytes += encodedBytes(lane.queue.peek().message);
      if (!batch.isEmpty() && bytes > batchLimit.bytes()) {
        break;
      }
      batch.add(lane.queue.poll());
      lane.sentBytes = bytes;
    }
    for (Waiting each : batch) {
      // The broker ends the batch by the deadline of its first message.
      each.expireNever();
      each.sent = true;
    }
    lane.inFlight = batch;
    lane.sentNanos = bus.nowNanos();
    lane.uncertain = false;
    ProducerSequence stamp = new ProducerSequence(producer, nextSequence);
    nextSequence += batch.size();
    learnKind(lane.topic);
    List<Message> content = batch.stream().map(each -> each.message).toList();
    send(
        lane,
        content.stream().anyMatch(message -> message.deliverAt().isPresent())
            ? new BrokerCommand.Schedule(lane.topic, Optional.of(stamp), content)
            : new BrokerCommand.Publish(lane.topic, Optional.of(stamp), content));
  }

  /** The most bytes of a message in a batch: a character takes up to three. */
  private static long encodedBytes(Message message) {
    int payloadBytes = message.unwrap().length;
    boolean stamped = message.producer().isPresent() || message.deliverAt().isPresent();
    return payloadBytes
        + (stamped ? STAMPED_BYTES : PLAIN_BYTES)
        + 3L * (message.sizeBytes() - payloadBytes)
        + HEADER_LENGTHS_BYTES * message.headers().size();
  }

  private void learnKind(String topic) {
    if (kinds.containsKey(topic)) {
      return;
    }
    bus.submit(new BrokerCommand.Describe(topic))
        .whenComplete(
            (outcomes, failure) -> {
              if (failure == null && outcomes.get(0) instanceof Outcome.Described described) {
                know(topic, described.options().kind());
              }
            });
  }

  void know(String topic, TopicKind kind) {
    if (kinds.size() >= MAX_KINDS) {
      kinds.clear();
    }
    kinds.put(topic, kind);
  }

  void forget(String topic) {
    kinds.remove(topic);
  }

  private void send(Lane lane, BrokerCommand command) {
    if (lane.inFlight.isEmpty()) {
      return;
    }
    long leftNanos = lane.inFlight.get(0).deadlineNanos() - bus.nowNanos();
    bus.submit(command, Duration.ofNanos(Math.max(1, leftNanos)))
        .whenComplete(
            (outcomes, failure) -> {
              if (lane.inFlight.isEmpty()) {
                return;
              }
              if (failure == null) {
                batchLimit.ended(
                    lane.sentBytes, bus.nowNanos() - lane.sentNanos, lanes.size() == 1);
                lane.gathering.answered(lane.inFlight.size(), lane.sentNanos, bus.nowNanos());
                complete(lane, outcomes);
                shedLoad(lane);
              } else {
                OperationException problem = BrokerBus.problem(failure);
                lane.uncertain |= problem.mayHaveTakenEffect();
                if (mayRepeat(lane)) {
                  loop.schedule(RETRY_NANOS, () -> send(lane, command));
                  return;
                }
                // That the last attempt was refused says nothing about those before it.
                OperationException told =
                    lane.uncertain && !problem.mayHaveTakenEffect()
                        ? new IndeterminateException("an earlier attempt was not answered", problem)
                        : problem;
                lane.inFlight.forEach(each -> each.fail(told));
                refuseLate(lane, problem);
              }
              lane.inFlight = List.of();
              flushOrGather(lane);
            });
  }

  /**
   * Refuses the messages that would miss their deadline if the next batch took as long to fail as
   * the last one, for example while the broker has no memory.
   */
  private void refuseLate(Lane lane, OperationException problem) {
    long now = bus.nowNanos();
    long attemptNanos = now - lane.sentNanos;
    while (!lane.queue.isEmpty() && lane.queue.peek().deadlineNanos() - now - attemptNanos < 0) {
      lane.queue.poll().abort(late(lane, problem.getMessage()), problem);
    }
  }

  private boolean mayRepeat(Lane lane) {
    return lane.uncertain
        && kinds.get(lane.topic) == TopicKind.DEDUP
        && lane.inFlight.get(0).deadlineNanos() - bus.nowNanos() > 0;
  }

  /** Keeps the queue of an overload short, so that it ends soon after the overload. */
  private void shedLoad(Lane lane) {
    long limitNanos = bus.nowNanos() + options.timeout().toNanos() / 2;
    while (batchLimit.isLowered()
        && !lane.queue.isEmpty()
        && lane.queue.peek().deadlineNanos() - limitNanos < 0) {
      lane.queue.poll().abort(late(lane, "overloaded: earlier messages are still under way"), null);
    }
  }

  private void complete(Lane lane, List<Outcome> outcomes) {
    for (int i = 0; i < lane.inFlight.size(); i++) {
      Waiting each = lane.inFlight.get(i);
      Outcome outcome = outcomes.get(i);
      if (outcome instanceof Outcome.Stored stored) {
        takesLater |= each.message.deliverAt().isPresent();
        each.settle(stored.receipt(), null);
      } else if (outcome instanceof Outcome.Refused refused) {
        if (refused.refusal().code() == Refusal.Code.NO_TOPIC) {
          // If it is created anew it may be of another kind.
          forget(lane.topic);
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
    lane.queue.remove(late);
    late.abort(late(lane, "the broker is slow"), null);
  }

  private static String late(Lane lane, String reason) {
    return "not published to " + lane.topic + " in time: " + reason;
  }

  /** On the loop, or when there is none any more: fails what waits. */
  void close() {
    for (Lane lane : lanes.values()) {
      lane.inFlight = List.of();
      lane.stopGathering();
    }
    lanes.clear();
    messages.close("bus is closed", null);
  }
}
