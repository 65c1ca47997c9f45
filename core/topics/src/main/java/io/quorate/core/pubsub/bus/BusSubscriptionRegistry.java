package io.quorate.core.pubsub.bus;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.callback.ResourceClaim;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.pubsub.Subscription;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.pubsub.broker.protocol.Refusal;
import java.util.Collection;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The subscriptions of a bus: creates them, moves them to each new session, and ends them. Each has
 * its own thread for its subscriber. Owned by the bus's loop, unless stated otherwise.
 */
final class BusSubscriptionRegistry {
  private static final Logger log = LoggerFactory.getLogger(BusSubscriptionRegistry.class);

  private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private final BrokerBus bus;
  private final Environment environment;
  private final EventLoop loop;
  private final String busName;
  private final SubscriptionDrainer drainer;

  /** The subscriptions by number; also read by other threads. */
  private final SortedMap<Long, BusSubscription> all = new ConcurrentSkipListMap<>();

  /** The numbers of new subscriptions that the broker has not confirmed yet. */
  private final SortedSet<Long> beginning = new TreeSet<>();

  /** The thread number of each subscription; numbers of ended ones are reused. */
  private final SortedMap<Long, Integer> threads = new TreeMap<>();

  private final SortedSet<Integer> freeThreads = new TreeSet<>();
  private int threadCount;

  /** True if no more subscriptions may be added. */
  private boolean closing;

  /** True if consumer groups may not be joined, since the node closes. */
  private boolean hasLeftGroups;

  BusSubscriptionRegistry(BrokerBus bus, Environment environment, EventLoop loop, String busName) {
    this.bus = bus;
    this.environment = environment;
    this.loop = loop;
    this.busName = busName;
    this.drainer = new SubscriptionDrainer(bus.scope());
  }

  /** Any thread: all present subscriptions. */
  Collection<BusSubscription> all() {
    return all.values();
  }

  /** The subscription with this number; null if there is none. */
  BusSubscription get(long number) {
    return all.get(number);
  }

  /** Returns whether {@code subscription} is still open. */
  boolean has(BusSubscription subscription) {
    return all.get(subscription.number) == subscription;
  }

  /** Subscribes in the session called {@code session}. */
  void add(
      String session,
      long number,
      TopicPattern pattern,
      SubscribeOptions wish,
      Subscriber subscriber,
      ResourceClaim<Subscription> future) {
    if (closing || hasLeftGroups && wish.group().isPresent()) {
      future.settle(null, new RefusedException("bus is closed"));
      return;
    }
    BusSubscription made;
    try {
      made = new BusSubscription(bus, number, pattern, wish, subscriber, threadFor(number), loop);
    } catch (RuntimeException e) {
      free(number, true);
      future.settle(null, new RefusedException("no thread available for the subscriber", e));
      return;
    }
    all.put(number, made);
    beginning.add(number);
    begin(made, session, true, future);
  }

  /**
   * Submits a new subscription.
   *
   * @param mayRepeat whether to try the next session if this one ends first
   */
  private void begin(
      BusSubscription made, String session, boolean mayRepeat, ResourceClaim<Subscription> future) {
    long number = made.number;
    bus.submit(made.moveTo(session, true))
        .whenComplete((outcomes, failure) -> {
          if (failure == null) {
            bus.notice(session, outcomes);
          }
          if (!has(made)) {
            beginning.remove(number);
            future.settle(null, new RefusedException("bus was closed"));
          } else if (failure == null && outcomes.get(0) instanceof Outcome.Subscribed subscribed) {
            beginning.remove(number);
            made.begin(subscribed.places());
            if (!future.offer(made, made::close)) {
              future.settle(
                  null, new RefusedException("no caller was waiting for the subscription"));
            }
            if (!bus.isSession(session)) {
              bus.inSession(next -> move(made, next), problem -> {});
            }
          } else if (mayRepeat && !bus.isSession(session) && made.canStartOver()) {
            bus.inSession(
                next -> begin(made, next, false, future),
                problem -> refused(made, session, outcomes, problem, future));
          } else {
            refused(made, session, outcomes, failure, future);
          }
        });
  }

  private void refused(
      BusSubscription made,
      String session,
      List<Outcome> outcomes,
      Throwable failure,
      ResourceClaim<Subscription> future) {
    all.remove(made.number);
    beginning.remove(made.number);
    made.end("could not subscribe");
    if (failure == null) {
      Refusal refusal = ((Outcome.Refused) outcomes.get(0)).refusal();
      future.settle(null, refusal.toException());
    } else {
      // If the subscription exists despite the failure, it must not take messages from its group.
      bus.settler().unsubscribe(session, made.number, null);
      future.settle(null, BrokerBus.problem(failure));
    }
  }

  /**
   * Sets the initial position of a group. Adds a member that leaves before it gets a message, since
   * brokers of all releases support that.
   */
  void beginGroup(
      String session,
      long number,
      TopicPattern topic,
      SubscribeOptions member,
      ReplyFuture<Void> future) {
    bus.submit(BusSubscription.subscribe(session, number, topic, member, member.start()))
        .whenComplete((outcomes, failure) -> {
          // Not earlier: a broker may look up the start before it submits the subscription.
          ReplyFuture<Void> left = bus.newReply();
          bus.settler().unsubscribe(session, number, left);
          left.whenComplete((done, problem) -> {
            if (failure != null) {
              future.settle(null, BrokerBus.problem(failure));
            } else if (outcomes.get(0) instanceof Outcome.Refused refused) {
              future.settle(null, refused.refusal().toException());
            } else {
              future.settle(null, null);
            }
          });
        });
  }

  /** The threads of a subscription: 0 is its own, and the others run concurrent handlers. */
  private IntFunction<Executor> threadFor(long number) {
    int thread = freeThreads.isEmpty() ? threadCount++ : freeThreads.first();
    freeThreads.remove(thread);
    threads.put(number, thread);
    String name = "subscriber-" + busName + "-" + thread;
    return slot -> environment.blockingExecutor(slot == 0 ? name : name + "-" + slot);
  }

  /** Releases the thread of a subscription after the last call of its subscriber. */
  void free(long number, boolean mayReuse) {
    Integer thread = threads.remove(number);
    if (thread != null && mayReuse) {
      freeThreads.add(thread);
    }
  }

  /** Continues all subscriptions in the session called {@code name}. */
  void moveTo(String name) {
    List.copyOf(all.values()).forEach(each -> move(each, name));
  }

  private void move(BusSubscription each, String session) {
    if (drainer.isLeaving(each)) {
      drainer.leave(each);
    } else if (has(each) && !beginning.contains(each.number) && !each.session().equals(session)) {
      submitAgain(each, each.moveTo(session, false));
    }
  }

  /** Lets {@code member}, whose subscriber only fails, leave its group; false if it cannot. */
  boolean leaveGroup(BusSubscription member) {
    if (!member.isAway() || !has(member) || drainer.isLeaving(member)) {
      return false;
    }
    long former = member.number;
    long next = bus.newNumber();
    bus.settler().unsubscribe(member.session(), former, null);
    member.hasLeft(next);
    all.remove(former);
    all.put(next, member);
    threads.put(next, threads.remove(former));
    return true;
  }

  /** Ends the pause in which {@code member} has {@code number}. */
  void rejoin(BusSubscription member, long number) {
    // A member that is moved to a new session is back already.
    if (member.isAway() && member.number == number && has(member) && !drainer.isLeaving(member)) {
      submitAgain(member, member.moveTo(member.session(), false));
    }
  }

  private void submitAgain(BusSubscription each, BrokerCommand.Subscribe command) {
    bus.submit(command)
        .whenComplete((outcomes, failure) -> {
          if (!bus.isSession(command.session())) {
            return;
          }
          if (!isWanted(each, command)) {
            // The end of the subscription may have overtaken this command.
            bus.settler().unsubscribe(command.session(), command.subscription(), null);
          } else if (failure != null || isMissingTopic(outcomes.get(0))) {
            loop.schedule(RETRY_NANOS, () -> tryAgain(each, command));
          } else if (outcomes.get(0) instanceof Outcome.Refused refused) {
            bus.notice(command.session(), outcomes);
            if (refused.refusal().code() != Refusal.Code.NO_SESSION) {
              all.remove(each.number);
              log.warn(
                  "subscription ended pattern={} reason={}",
                  each.pattern,
                  refused.refusal().text());
              each.end("could not subscribe again: " + refused.refusal().text());
            }
          } else {
            each.isThereAgain();
          }
        });
  }

  private void tryAgain(BusSubscription each, BrokerCommand.Subscribe command) {
    if (bus.isSession(command.session()) && isWanted(each, command)) {
      submitAgain(each, command);
    }
  }

  private boolean isWanted(BusSubscription each, BrokerCommand.Subscribe command) {
    return has(each) && each.number == command.subscription();
  }

  /** A broker that has lost its topics gets time to restore them. */
  private static boolean isMissingTopic(Outcome outcome) {
    return outcome instanceof Outcome.Refused refused
        && refused.refusal().code() == Refusal.Code.NO_TOPIC;
  }

  /** Lets the subscriber finish its deliveries, for up to {@code timeoutNanos}, and leaves. */
  void end(BusSubscription subscription, long timeoutNanos, ReplyFuture<Void> future) {
    if (!has(subscription)) {
      subscription.end("unsubscribed");
      future.settle(null, null);
      return;
    }
    drainer.begin(subscription, "unsubscribed", timeoutNanos, () -> leave(subscription, future));
  }

  private void leave(BusSubscription subscription, ReplyFuture<Void> future) {
    if (all.remove(subscription.number, subscription)) {
      subscription.forget();
      bus.settler().unsubscribe(subscription.session(), subscription.number, future);
    } else {
      future.settle(null, null);
    }
  }

  /**
   * Records that the subscriber of {@code subscription} gets no more calls, except the final one.
   */
  void callsOver(BusSubscription subscription) {
    drainer.callsOver(subscription);
  }

  /** Records that the subscriber of an ending subscription has no unsettled delivery left. */
  void settledAll(BusSubscription subscription) {
    drainer.leaveIfDone(subscription);
  }

  /** Ends all subscriptions; runs {@code then} when each subscriber has finished its deliveries. */
  void endAll(String reason, long timeoutNanos, Runnable then) {
    closing = true;
    List.copyOf(all.values()).forEach(each -> drainer.begin(each, reason, timeoutNanos, () -> {}));
    drainer.whenEmpty(then);
  }

  /** As {@link #endAll}, in a session that stays open for subscriptions without a group. */
  void leaveAll(String reason, long timeoutNanos, Runnable then) {
    hasLeftGroups = true;
    closing = true;
    for (BusSubscription each : List.copyOf(all.values())) {
      drainer.begin(each, reason, timeoutNanos, () -> leave(each, bus.newReply()));
    }
    drainer.whenEmpty(() -> {
      closing = false;
      then.run();
    });
  }

  /** As {@link #dropAll}, for a bus that closes. */
  void forgetAll(String reason) {
    closing = true;
    dropAll(reason);
  }

  /** Drops all subscriptions at once, whatever their subscribers do. */
  void dropAll(String reason) {
    List<BusSubscription> ended = List.copyOf(all.values());
    all.clear();
    ended.forEach(each -> {
      each.end(reason);
      each.forget();
    });
  }
}
