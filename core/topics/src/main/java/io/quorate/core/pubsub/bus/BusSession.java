package io.quorate.core.pubsub.bus;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerConnection;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.pubsub.broker.protocol.Refusal;
import io.quorate.core.pubsub.host.WindowedBroker;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A bus's session at its broker. The session is kept alive while subscriptions or requests need it,
 * and replaced when it is lost. An unused session is closed, since each renewal costs a replicated
 * broker a sync; the next use opens another. Owned by the bus's loop, except for the methods that
 * the broker calls.
 */
final class BusSession implements BrokerConnection.Listener {
  private static final Logger log = LoggerFactory.getLogger(BusSession.class);

  private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final long MARGIN_NANOS = TimeUnit.MILLISECONDS.toNanos(50);
  private static final int MAX_WAITING = 10_000;

  /** An operation that waits until there is a session. */
  private record Opening(long deadlineNanos, Runnable go, Consumer<OperationException> fail) {}

  private final BrokerBus bus;
  private final Environment environment;
  private final EventLoop loop;
  private final BrokerConnection broker;
  private final BusOptions options;
  private final Supplier<String> names;
  private final Deque<Opening> openings = new ArrayDeque<>();
  private final CompletableFuture<Void> firstOpened = new CompletableFuture<>();
  private String name = "";
  private boolean open;

  /** True during the first attempt to replace a session that was closed for lack of use. */
  private boolean resuming;

  /** The reason why the session is not open yet. */
  private String problem = "it has not answered";

  private EventLoop.Timer keepAlive;

  /** The last time at which the session was opened or needed. */
  private long usedNanos;

  /**
   * @param names gives one that is unique for ever
   */
  BusSession(
      BrokerBus bus,
      Environment environment,
      EventLoop loop,
      BrokerConnection broker,
      BusOptions options,
      Supplier<String> names) {
    this.bus = bus;
    this.environment = environment;
    this.loop = loop;
    this.broker = broker;
    this.options = options;
    this.names = names;
  }

  /** Any thread: completes on the loop when the first session has opened. */
  CompletableFuture<Void> firstOpened() {
    return firstOpened.copy();
  }

  /** The name of the session that is open, or being opened; empty if there is none. */
  String name() {
    return name;
  }

  /** Returns whether {@code other} is the session that is open. */
  boolean is(String other) {
    return open && name.equals(other);
  }

  /** Opens a session in place of the former one. */
  void open() {
    if (bus.isClosed()) {
      return;
    }
    // The broker may still have the former session, and keep its messages from others.
    release();
    name = names.get();
    broker.listen(name, this);
    sendOpen(name);
  }

  private void release() {
    String former = name;
    if (former.isEmpty()) {
      return;
    }
    name = "";
    broker.forget(former);
    bus.submit(new BrokerCommand.CloseSession(former))
        .whenComplete(
            (closed, failure) -> {
              if (failure != null) {
                log.debug("former session expires with its lease session={}", former, failure);
              }
            });
  }

  private void sendOpen(String wanted) {
    bus.submit(new BrokerCommand.OpenSession(wanted, options.lease().toMillis()))
        .whenComplete(
            (outcomes, failure) -> {
              if (!isAwaited(wanted)) {
                return;
              }
              resuming = false;
              if (failure == null && outcomes.get(0) == Outcome.DONE) {
                opened();
              } else {
                problem =
                    outcomes != null && outcomes.get(0) instanceof Outcome.Refused refused
                        ? refused.refusal().text()
                        : BrokerBus.problem(failure).getMessage();
                failLateOpenings();
                loop.schedule(RETRY_NANOS, () -> sendOpenAgain(wanted));
              }
            });
  }

  private void sendOpenAgain(String wanted) {
    if (isAwaited(wanted)) {
      sendOpen(wanted);
    }
  }

  private boolean isAwaited(String wanted) {
    return !bus.isClosed() && name.equals(wanted) && !open;
  }

  private void opened() {
    open = true;
    usedNanos = bus.nowNanos();
    scheduleKeepAlive();
    bus.sessionOpened(name);
    firstOpened.complete(null);
    for (Opening next = openings.poll(); next != null; next = openings.poll()) {
      next.go().run();
    }
  }

  private void failLateOpenings() {
    long now = bus.nowNanos();
    while (!openings.isEmpty() && openings.peek().deadlineNanos() - now <= 0) {
      openings.poll().fail().accept(new RefusedException("no session at the broker: " + problem));
    }
  }

  /** Opens a session if there is none. Returns whether a request may use it before it is open. */
  boolean resume() {
    usedNanos = bus.nowNanos();
    if (name.isEmpty()) {
      bus.catalog().forgetAll();
      resuming = true;
      open();
    }
    return resuming
        && !bus.isClosed()
        && broker instanceof WindowedBroker windowed
        && windowed.opensSessionsInOrder();
  }

  /** Does {@code go} once there is a session, or {@code fail} if there is none in time. */
  void whenOpen(Runnable go, Consumer<OperationException> fail) {
    resume();
    if (bus.isClosed()) {
      fail.accept(new RefusedException("bus is closed"));
    } else if (open) {
      go.run();
    } else if (openings.size() >= MAX_WAITING) {
      fail.accept(
          new RefusedException(
              "more than " + MAX_WAITING + " commands are waiting for the broker"));
    } else {
      openings.add(new Opening(bus.nowNanos() + options.timeout().toNanos(), go, fail));
      // A little later, so that an attempt with the same time-out can name the reason.
      bus.scope().schedule(bus.timeoutNanos() + MARGIN_NANOS, this::failLateOpenings);
    }
  }

  private void scheduleKeepAlive() {
    keepAlive = loop.schedule(options.lease().toNanos() / 3, this::keepAlive);
  }

  private void keepAlive() {
    if (bus.isClosed() || !open) {
      return;
    }
    if (bus.needsSession()) {
      usedNanos = bus.nowNanos();
    } else if (bus.nowNanos() - usedNanos > bus.timeoutNanos()) {
      // Every command that names the session has ended by now.
      stop();
      release();
      return;
    }
    String kept = name;
    bus.submit(new BrokerCommand.KeepAlive(kept))
        .whenComplete(
            (outcomes, failure) -> {
              if (failure == null) {
                notice(kept, outcomes);
              }
              if (is(kept)) {
                scheduleKeepAlive();
              }
            });
  }

  /** Learns from {@code outcomes} whether the session called {@code told} is over. */
  void notice(String told, List<Outcome> outcomes) {
    for (Outcome outcome : outcomes) {
      if (outcome instanceof Outcome.Refused refused
          && refused.refusal().code() == Refusal.Code.NO_SESSION
          && is(told)) {
        over(refused.refusal().text());
        return;
      }
    }
  }

  private void over(String reason) {
    log.info("broker session lost bus={} session={} reason={}", options.name(), name, reason);
    bus.meters().countLostSession();
    environment.faults().reached("bus.session-lost");
    stop();
    bus.sessionOver(reason);
    open();
  }

  private void stop() {
    open = false;
    if (keepAlive != null) {
      keepAlive.cancel();
    }
  }

  @Override
  public void heard(List<BrokerEffect> effects) {
    bus.onLoop(
        () -> {
          effects.forEach(this::hear);
          bus.heardAll();
        });
  }

  private void hear(BrokerEffect effect) {
    if (bus.isClosed() || !effect.session().equals(name)) {
      return;
    }
    if (!(effect instanceof BrokerEffect.Ended ended)) {
      bus.hear(effect);
    } else if (open) {
      over(ended.reason());
    }
  }

  @Override
  public void lost(String reason) {
    bus.onLoop(
        () -> {
          if (!bus.isClosed() && open) {
            over(reason);
          }
        });
  }

  @Override
  public void unavailable(String reason) {
    bus.onLoop(
        () -> {
          if (!bus.isClosed()) {
            bus.brokerUnavailable(reason);
          }
        });
  }

  /** Ends the session, without another. Completes when the broker has heard of it, or cannot. */
  CompletableFuture<Void> close() {
    stop();
    openings.forEach(each -> each.fail().accept(new RefusedException("bus is closed")));
    openings.clear();
    firstOpened.completeExceptionally(new RefusedException("bus is closed"));
    if (!name.isEmpty()) {
      broker.forget(name);
      return broker.submit(new BrokerCommand.CloseSession(name)).thenAccept(closed -> {});
    }
    return CompletableFuture.completedFuture(null);
  }
}
