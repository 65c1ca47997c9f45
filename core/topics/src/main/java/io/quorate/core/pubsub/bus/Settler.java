package io.quorate.core.pubsub.bus;

import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.LoopWakeup;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.FencedException;
import io.quorate.core.pubsub.broker.BrokerLimits;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Settlement;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Verdict;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.pubsub.broker.protocol.Refusal;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongConsumer;

/**
 * The settlements that a bus sends for the deliveries of its session, in order, one command at a
 * time. Repeated until the broker has answered or the session is over, since a credit depends on
 * it; so what waits is bounded by the credits of the subscriptions.
 *
 * <p>Acknowledgements that follow each other are said as one, and those that nobody waits for
 * gather for a while first: to a broker that writes what it is told to the disks of a majority, a
 * message should not be followed by a command from each of its subscribers.
 */
final class Settler {
  private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(50);
  private static final int NO_TIMER = BrokerLimits.MAX_CREDITS;

  /**
   * A settlement to send.
   *
   * @param session whose delivery it is
   * @param settlement null to end the subscription
   * @param future null if nobody cares
   * @param answered is told the tag from which deliveries count again, 0 if the broker has not said
   *     so, and -1 if it will not
   * @param maxWaiting the number of settlements that may wait before they are sent
   */
  private record Item(
      String session,
      long subscription,
      Settlement settlement,
      ReplyFuture<Void> future,
      LongConsumer answered,
      int maxWaiting) {
    /** The number of deliveries that it settles; 1 for the end of a subscription. */
    int count() {
      return settlement == null ? 1 : settlement.count();
    }

    void fail(OperationException cause) {
      answered.accept(-1);
      if (future != null) {
        future.settle(null, cause);
      }
    }

    /** Returns whether it can be said together with what is said before. */
    boolean follows(Settlement former, int count) {
      return settlement.verdict() == Verdict.ACK
          && former.verdict() == Verdict.ACK
          && settlement.subscription() == former.subscription()
          && settlement.tag() == former.tag() + count
          && count + settlement.count() <= BrokerLimits.MAX_ACKS;
    }

    void complete(Outcome outcome, boolean repeated) {
      answered.accept(outcome instanceof Outcome.PutBack putBack ? putBack.nextTag() : 0);
      if (future == null) {
        return;
      }
      Refusal refusal = refusal(outcome);
      if (refusal == null) {
        future.settle(null, null);
      } else if (repeated) {
        // Fenced perhaps by itself, the first time.
        future.settle(null, new IndeterminateException(refusal.text()));
      } else {
        future.settle(null, refusal.toException());
      }
    }

    private Refusal refusal(Outcome outcome) {
      if (outcome instanceof Outcome.PartlyFenced some) {
        return some.tags().contains(settlement.tag())
            ? new Refusal(
                Refusal.Code.FENCED, "delivery " + settlement.tag() + " does not count any more")
            : null;
      }
      return outcome instanceof Outcome.Refused refused ? refused.refusal() : null;
    }
  }

  /** Settlements that are sent as one. */
  private static final class Run {
    final List<Item> items = new ArrayList<>();
    int count;

    Run(Item first) {
      add(first);
    }

    void add(Item item) {
      items.add(item);
      count += item.count();
    }

    boolean takes(Item item) {
      return item.follows(items.get(0).settlement(), count);
    }

    Settlement settlement() {
      Settlement first = items.get(0).settlement();
      return items.size() == 1
          ? first
          : new Settlement(first.subscription(), first.tag(), count, Verdict.ACK, 0, "");
    }
  }

  private final BrokerBus bus;
  private final EventLoop loop;
  private final int maxBatch;
  private final long delayNanos;
  private final ConcurrentLinkedQueue<Item> inbox = new ConcurrentLinkedQueue<>();
  private final LoopWakeup inboxFilled;

  /**
   * The number of settlements that wait for {@link #patient}, or at least {@link #NO_TIMER}. Until
   * their limit is reached, further ones need not wake the loop.
   */
  private final AtomicInteger gathered = new AtomicInteger(NO_TIMER);

  /** Owned by the loop, as all below. */
  private final Deque<Item> queue = new ArrayDeque<>();

  /** The number of deliveries that the items of {@link #queue} settle. */
  private int queued;

  /** The number of such deliveries that may wait; the least patient item decides. */
  private int maxWaiting = Integer.MAX_VALUE;

  /** Until when they may; null if nothing waits. */
  private EventLoop.Timer patient;

  private List<Run> inFlight = List.of();

  /** The broker's answer to the latest attempt to send {@link #inFlight}. */
  private CompletableFuture<List<Outcome>> answer = CompletableFuture.completedFuture(List.of());

  /** True if an earlier attempt to send {@link #inFlight} may have taken effect. */
  private boolean inFlightRepeated;

  Settler(BrokerBus bus, EventLoop loop, BusOptions options) {
    this.bus = bus;
    this.loop = loop;
    this.maxBatch = options.maxBatch();
    this.delayNanos = options.acknowledgeDelay().toNanos();
    this.inboxFilled = new LoopWakeup(loop, this::drain);
  }

  /** Any thread. The future completes on the loop, after {@code answered} was called there. */
  void settle(String session, Settlement settlement, ReplyFuture<Void> future, LongConsumer answered) {
    add(new Item(session, settlement.subscription(), settlement, future, answered, 0));
  }

  /**
   * Any thread. Says {@code settlement} soon, when {@code maxWaiting} of them wait or some time has
   * passed.
   */
  void settleSoon(String session, Settlement settlement, int maxWaiting) {
    inbox.add(new Item(session, settlement.subscription(), settlement, null, tag -> {}, maxWaiting));
    if (gathered.addAndGet(settlement.count()) >= maxWaiting) {
      wake();
    }
  }

  /** Any thread. Ends a subscription after what was settled before. */
  void unsubscribe(String session, long subscription, ReplyFuture<Void> future) {
    add(new Item(session, subscription, null, future, tag -> {}, 0));
  }

  /** On the loop: whether a settlement has not been answered yet. */
  boolean isBusy() {
    return !inbox.isEmpty() || !queue.isEmpty() || !inFlight.isEmpty();
  }

  private void add(Item item) {
    inbox.add(item);
    wake();
  }

  private void wake() {
    if (!inboxFilled.wake()) {
      // The environment is closed, and the loop with it: nobody else touches this any more.
      fail("environment is closed");
    }
  }

  /** On the loop: takes the new settlements, and sends them if they need not wait. */
  void drain() {
    // Must come first: a settlement that the loop below misses then wakes the loop again.
    gathered.set(NO_TIMER);
    for (Item next = inbox.poll(); next != null; next = inbox.poll()) {
      if (bus.isSession(next.session())) {
        enqueue(next);
        maxWaiting = Math.min(maxWaiting, next.maxWaiting());
      } else if (next.settlement() == null) {
        next.complete(Outcome.DONE, false);
      } else {
        next.fail(new FencedException("session of the delivery has expired"));
      }
    }
    flush();
  }

  private void enqueue(Item item) {
    queue.add(item);
    queued += item.count();
  }

  private Item dequeue() {
    queued -= queue.element().count();
    return queue.remove();
  }

  private void flush() {
    if (!inFlight.isEmpty() || queue.isEmpty()) {
      return;
    }
    if (queued >= maxWaiting || delayNanos == 0) {
      stopWaiting();
      say();
      return;
    }
    if (patient == null) {
      patient = loop.schedule(delayNanos, this::waitedLongEnough);
    }
    gathered.set(queued);
  }

  private void waitedLongEnough() {
    patient = null;
    maxWaiting = 0;
    drain();
  }

  private void stopWaiting() {
    gathered.set(NO_TIMER);
    if (patient != null) {
      patient.cancel();
      patient = null;
    }
  }

  private void say() {
    Item first = queue.peek();
    inFlight = take();
    BrokerCommand command =
        first.settlement() == null
            ? new BrokerCommand.Unsubscribe(first.session(), first.subscription())
            : command(first.session(), inFlight);
    if (queue.isEmpty()) {
      maxWaiting = Integer.MAX_VALUE;
    }
    send(command, first.session(), false);
  }

  private static BrokerCommand command(String session, List<Run> runs) {
    return new BrokerCommand.Settle(session, runs.stream().map(Run::settlement).toList());
  }

  /** The end of one subscription, or settlements for one command. */
  private List<Run> take() {
    Item first = dequeue();
    Run last = new Run(first);
    List<Run> runs = new ArrayList<>(List.of(last));
    while (first.settlement() != null && goesWith(first, queue.peek())) {
      Item next = queue.peek();
      if (!last.takes(next)) {
        if (runs.size() >= maxBatch) {
          break;
        }
        last = new Run(next);
        runs.add(last);
      } else {
        last.add(next);
      }
      dequeue();
    }
    return runs;
  }

  private static boolean goesWith(Item first, Item next) {
    return next != null && next.settlement() != null && next.session().equals(first.session());
  }

  private void send(BrokerCommand command, String session, boolean repeated) {
    inFlightRepeated = repeated;
    answer = bus.submit(command);
    answer.whenComplete(
        (outcomes, failure) -> {
          if (inFlight.isEmpty() || !bus.isSession(session)) {
            return;
          }
          if (failure != null) {
            boolean unknown = repeated || BrokerBus.problem(failure).mayHaveTakenEffect();
            loop.schedule(RETRY_NANOS, () -> again(command, session, unknown));
            return;
          }
          List<Run> done = inFlight;
          inFlight = List.of();
          complete(done, outcomes, repeated);
          bus.notice(session, outcomes);
          flush();
        });
  }

  private static void complete(List<Run> runs, List<Outcome> outcomes, boolean repeated) {
    for (int i = 0; i < runs.size(); i++) {
      Outcome outcome = outcomes.get(i);
      runs.get(i).items.forEach(item -> item.complete(outcome, repeated));
    }
  }

  private void again(BrokerCommand command, String session, boolean unknown) {
    if (!inFlight.isEmpty() && bus.isSession(session)) {
      send(command, session, unknown);
    }
  }

  /** On the loop: sends all queued settlements at once. Completes when all are answered. */
  CompletableFuture<Void> close() {
    List<CompletableFuture<?>> last = new ArrayList<>();
    if (awaitsFirstAnswer()) {
      List<Run> sent = inFlight;
      inFlight = List.of();
      last.add(answer.whenComplete((outcomes, failure) -> finish(sent, outcomes, failure)));
    }
    for (Item next = inbox.poll(); next != null; next = inbox.poll()) {
      enqueue(next);
    }
    while (!queue.isEmpty()) {
      Item first = queue.peek();
      List<Run> runs = take();
      if (first.settlement() == null) {
        first.complete(Outcome.DONE, false);
      } else {
        last.add(
            bus.submit(command(first.session(), runs))
                .whenComplete((outcomes, failure) -> finish(runs, outcomes, failure)));
      }
    }
    fail("bus was closed");
    return FutureCombinators.all(last);
  }

  /** Returns whether settlements are in flight whose outcome the pending answer will decide. */
  private boolean awaitsFirstAnswer() {
    return !inFlight.isEmpty()
        && inFlight.get(0).items.get(0).settlement() != null
        && !inFlightRepeated
        && !answer.isDone();
  }

  private static void finish(List<Run> runs, List<Outcome> outcomes, Throwable failure) {
    if (failure == null) {
      complete(runs, outcomes, false);
    } else {
      OperationException problem = BrokerBus.problem(failure);
      runs.forEach(run -> run.items.forEach(item -> item.fail(problem)));
    }
  }

  /** On the loop: the session is over, and with it all that was to be said. */
  void fail(String reason) {
    stopWaiting();
    maxWaiting = Integer.MAX_VALUE;
    List<Run> sent = inFlight;
    inFlight = List.of();
    sent.forEach(run -> fail(run.items, new IndeterminateException(reason)));
    List<Item> all = new ArrayList<>(queue);
    queue.clear();
    queued = 0;
    for (Item next = inbox.poll(); next != null; next = inbox.poll()) {
      all.add(next);
    }
    fail(all, new FencedException(reason));
  }

  private static void fail(List<Item> items, OperationException cause) {
    for (Item each : items) {
      if (each.settlement() == null) {
        each.complete(Outcome.DONE, false);
      } else {
        each.fail(cause);
      }
    }
  }
}
