package io.quorate.core.pubsub.host;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.MemoryBudget;
import io.quorate.core.Metrics;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.LoopWakeup;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.pubsub.Broker;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerConnection;
import io.quorate.core.pubsub.broker.protocol.BrokerCore;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import io.quorate.core.pubsub.broker.protocol.Farewell;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.wal.WriteAheadLog;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.List;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A broker in this process: one core on one event loop, with an optional journal. With a journal,
 * the results of a command are reported only after the command is durable.
 *
 * <p>The broker's time is the wall time at its start, and the monotonic time since, so that no
 * lease runs out because the clock was set. After a restart, the time continues from the journal,
 * plus the downtime. A downtime of more than an hour does not count: it cannot be told from a wrong
 * clock, which would delete messages by their age.
 */
public final class LocalBroker implements BrokerConnection, ClientSessionAuthorizer.Inspectable {
  /** Commands that may wait; more are refused. */
  static final int MAX_WAITING = 65_536;

  /** The time that applied commands may take to become durable once the broker is closed. */
  private static final long GRACE_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** The time between two checks of the wall clock, once there are messages for later. */
  private static final long CLOCK_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** A smaller change of the wall clock is not passed to the core. */
  private static final long CLOCK_STEP_MILLIS = 20;

  /** The longest downtime that counts. */
  private static final long MAX_PAUSE_MILLIS = TimeUnit.HOURS.toMillis(1);

  /**
   * The start of the file names of {@link WallTimeOffsetFile}, and the executor for these files.
   */
  private static final String TIMES = "broker-times";

  /** Commands that are journalled together. */
  private static final int MAX_BATCH = 1_024;

  private static final Logger log = LoggerFactory.getLogger(LocalBroker.class);

  private record Waiting(BrokerCommand command, CompletableFuture<List<Outcome>> future) {
    void fail(RuntimeException cause) {
      future.completeExceptionally(cause);
    }
  }

  private final Environment environment;
  private final Scope scope;
  private final BrokerCore core;
  private final BrokerJournal journal;
  private final ConcurrentLinkedQueue<Waiting> inbox = new ConcurrentLinkedQueue<>();
  private final AtomicInteger waiting = new AtomicInteger();
  private final LoopWakeup inboxFilled;

  /** Owned by the loop. */
  private final SortedMap<String, Listener> listeners = new TreeMap<>();

  private final long startMonotonicNanos;
  private final long startMillis;

  /** Null if there is no journal, and therefore no earlier start. Owned by the loop. */
  private final WallTimeConverter times;

  /** The number of this start in {@link #times}. */
  private final long term;

  private final GroupLagGauges lags;
  private final Registration waitingGauge;
  private final BrokerMemoryLimiter admission;
  private final MemoryBudget.Account messages;
  private EventLoop.Timer timer;
  private long timerAtMillis = Long.MAX_VALUE;

  /** Results that may not be reported yet, in the order of the journal. */
  private final Deque<Held> held = new ArrayDeque<>();

  /** True once messages for later have their wall time. */
  private final AtomicBoolean knowsWallTime = new AtomicBoolean();

  /** True if new commands are refused; earlier commands still complete. */
  private volatile boolean closing;

  /** True if no more commands are applied; owned by the loop. */
  private boolean closed;

  private final CompletableFuture<Void> over = new CompletableFuture<>();

  /** Results of some commands, held until the commands are durable. */
  private record Held(List<Waiting> commands, List<BrokerCore.Step> steps) {}

  private LocalBroker(
      Environment environment,
      String name,
      BrokerCore core,
      BrokerJournal journal,
      WallTimeConverter times) {
    this.environment = environment;
    this.core = core;
    this.journal = journal;
    EventLoop loop = environment.eventLoop("broker-" + name);
    this.scope = new Scope(loop, environment.clock(), "broker " + name);
    this.inboxFilled = new LoopWakeup(loop, this::drain);
    this.startMonotonicNanos = environment.clock().monotonicNanos();
    this.times = times;
    this.term = times == null ? 0 : times.continueAfter(core.nowMillis());
    this.startMillis = startMillis(core.nowMillis(), environment.clock().wallMillis());
    Metrics metrics = environment.metrics();
    metrics.describe("broker_waiting_commands", "Commands waiting for the broker.");
    metrics.gauge("broker_waiting_commands", waiting::get, "broker", name);
    this.waitingGauge = () -> metrics.remove("broker_waiting_commands", "broker", name);
    this.lags = new GroupLagGauges(metrics, name);
    this.admission = new BrokerMemoryLimiter(environment, "messages on their way", false);
    this.messages = MemoryBudget.of(environment).account("messages of topics");
    messages.set(core.heapBytes());
    scope.every(GroupLagGauges.INTERVAL_NANOS, () -> lags.tell(core));
    scope.execute(() -> {
      journal.carriedOut();
      if (core.level() > 1) {
        followClock();
      }
    });
    Registration registration =
        ClosingStage.COMPONENTS.add(
            environment,
            () -> {
              close();
              return over;
            });
    over.thenRun(registration::close);
    if (!core.hasRetryLevel()) {
      submitNow(new BrokerCommand.Upgrade(BrokerCommand.Upgrade.RETRY_LEVEL));
    }
  }

  private long startMillis(long journalMillis, long wallMillis) {
    if (journalMillis == 0) {
      return wallMillis;
    }
    long downMillis = wallMillis - times.wallMillis(journalMillis);
    // At least one millisecond, so that the messages of two starts never share a time.
    return journalMillis + (downMillis > 0 && downMillis <= MAX_PAUSE_MILLIS ? downMillis : 1);
  }

  /** Messages for later need the wall time, which may be corrected while this broker is running. */
  private void followClock() {
    if (knowsWallTime.compareAndSet(false, true)) {
      submitNow(new BrokerCommand.Clock(environment.clock().wallMillis()));
      scope.every(CLOCK_NANOS, this::checkClock);
    }
  }

  private void checkClock() {
    long wallMillis = environment.clock().wallMillis();
    long believedMillis = core.wallMillis() - core.nowMillis() + nowMillis();
    if (Math.abs(wallMillis - believedMillis) > CLOCK_STEP_MILLIS) {
      submitNow(new BrokerCommand.Clock(wallMillis));
    }
  }

  private long nowMillis() {
    long passedNanos = environment.clock().monotonicNanos() - startMonotonicNanos;
    return startMillis + TimeUnit.NANOSECONDS.toMillis(passedNanos);
  }

  @Override
  public CompletableFuture<List<Outcome>> submit(BrokerCommand command) {
    if (command instanceof BrokerCommand.Change change) {
      return submitNow(command)
          .thenCompose(changed -> RetentionEnforcer.enforce(this, change.topic(), changed));
    }
    return admission.admit(command, () -> submitNow(command));
  }

  private CompletableFuture<List<Outcome>> submitNow(BrokerCommand command) {
    CompletableFuture<List<Outcome>> future = new CompletableFuture<>();
    if (closing) {
      future.completeExceptionally(new RefusedException("broker is closed"));
      return future;
    }
    if (command instanceof BrokerCommand.Schedule) {
      followClock();
    }
    if (waiting.incrementAndGet() > MAX_WAITING) {
      waiting.decrementAndGet();
      future.completeExceptionally(
          new RefusedException("more than " + MAX_WAITING + " commands wait for the broker"));
      return future;
    }
    inbox.add(new Waiting(command, future));
    if (!inboxFilled.wake()) {
      // The environment and its loop have closed, so no other thread uses this state.
      drain();
    }
    return future;
  }

  @Override
  public CompletableFuture<List<TopicStatus>> topics(TopicPattern pattern) {
    CompletableFuture<List<TopicStatus>> future = new CompletableFuture<>();
    scope.finish(() -> {
      drain();
      List<TopicStatus> now = core.topics(pattern);
      // The status must not show commands that are not durable. This one completes after them.
      submit(new BrokerCommand.Tick())
          .whenComplete((done, failure) -> {
            if (failure == null) {
              future.complete(now);
            } else {
              future.completeExceptionally(failure);
            }
          });
    });
    return future;
  }

  @Override
  public CompletableFuture<List<BrokerCommand.Subscribe>> subscriptions(
      Collection<String> sessions) {
    return scope.call(() -> CompletableFuture.completedFuture(core.subscriptions(sessions)));
  }

  /** Creates a broker without a journal. */
  public static Broker inMemory(Environment environment, String name) {
    return new LocalBroker(environment, name, new BrokerCore(), BrokerJournal.NONE, null);
  }

  /** Creates a broker that recovers its state from {@code wal}. */
  public static CompletableFuture<Broker> durable(
      Environment environment, String name, WriteAheadLog wal, long logId, long snapshotBytes) {
    CompletableFuture<Broker> opened = new CompletableFuture<>();
    EventLoop loop = environment.eventLoop("broker-" + name);
    Executor files = environment.blockingExecutor(TIMES);
    WallTimeOffsetFile file =
        new WallTimeOffsetFile(environment.storage(), TIMES + "-" + name + "-" + logId, files);
    WallTimeConverter times = new WallTimeConverter(environment.clock(), file::write);
    CompletableFuture<Void> read =
        CompletableFuture.runAsync(() -> times.restore(file.read()), files);
    loop.execute(() ->
        read.thenComposeAsync(
                done -> WalJournal.recover(environment, name, wal, logId, snapshotBytes), loop)
            .whenComplete((recovered, failure) -> {
              if (failure != null) {
                opened.completeExceptionally(failure);
                return;
              }
              LocalBroker broker =
                  new LocalBroker(environment, name, recovered.core(), recovered.journal(), times);
              // Clients of the recovered sessions have missed messages meanwhile, and will
              // connect again.
              recovered
                  .core()
                  .sessions()
                  .forEach(session -> broker.submit(new BrokerCommand.CloseSession(session)));
              opened.complete(broker);
            }));
    return opened;
  }

  private void drain() {
    List<Waiting> batch = new ArrayList<>();
    for (Waiting next = inbox.poll(); next != null; next = inbox.poll()) {
      waiting.decrementAndGet();
      batch.add(next);
      if (batch.size() >= MAX_BATCH) {
        carryOut(batch);
        batch = new ArrayList<>();
      }
    }
    carryOut(batch);
    scheduleTick();
  }

  private void carryOut(List<Waiting> batch) {
    if (!batch.isEmpty()) {
      long now = nowMillis();
      takeLeave(now);
      if (times != null && !closed) {
        times.applied(term, now);
        batch = batch.stream().map(this::located).toList();
      }
      carryOut(now, batch);
    }
  }

  private Waiting located(Waiting waiting) {
    return WallTimeConverter.startsInTime(waiting.command())
        ? new Waiting(
            times.locate((BrokerCommand.Subscribe) waiting.command(), core), waiting.future())
        : waiting;
  }

  /** Applies the {@link Farewell} of the sessions that are due to expire, before they expire. */
  private void takeLeave(long now) {
    if (closed) {
      return;
    }
    Farewell farewell = core.farewell(now, 0);
    if (!farewell.commands().isEmpty()) {
      environment.faults().reached("broker.farewell");
      carryOut(
          farewell.atMillis(),
          farewell.commands().stream()
              .map(command -> new Waiting(command, new CompletableFuture<>()))
              .toList());
    }
  }

  private void carryOut(long now, List<Waiting> batch) {
    if (closed) {
      batch.forEach(each -> each.fail(new RefusedException("broker is closed")));
      return;
    }
    CompletableFuture<Void> durable;
    try {
      durable = append(now, batch);
    } catch (RefusedException e) {
      // The disk is full, but some of them may need no space.
      if (batch.size() == 1) {
        batch.get(0).fail(e);
      } else {
        batch.forEach(each -> carryOut(now, List.of(each)));
      }
      return;
    } catch (IllegalArgumentException e) {
      // One command exceeds the size of a record, which must not fail the others.
      if (batch.size() == 1) {
        batch.get(0).fail(new RefusedException("command is too large for the broker's log", e));
      } else {
        batch.forEach(each -> carryOut(now, List.of(each)));
      }
      return;
    } catch (RuntimeException e) {
      // The disk has failed, or the log is closed: no command can become durable any more.
      batch.forEach(each -> each.fail(new RefusedException("broker's log has failed", e)));
      fail(e);
      return;
    }
    List<BrokerCore.Step> steps = new ArrayList<>(batch.size());
    try {
      batch.forEach(each -> steps.add(core.step(now, each.command())));
    } catch (RuntimeException | AssertionError e) {
      // The state cannot be trusted any more, and the next start would reach the same state.
      batch.forEach(each -> each.fail(new IndeterminateException("broker has failed", e)));
      fail(e);
      return;
    }
    messages.set(core.heapBytes());
    held.add(new Held(batch, steps));
    durable.whenComplete((done, failure) -> release(failure));
    journal.carriedOut();
  }

  private CompletableFuture<Void> append(long now, List<Waiting> batch) {
    if (journal == BrokerJournal.NONE) {
      return journal.append(List.of());
    }
    if (batch.size() == 1 && !BrokerMemoryLimiter.needsSpace(batch.get(0).command())) {
      return journal.appendReserved(WalJournal.record(now, batch.get(0).command()));
    }
    return journal.append(
        batch.stream().map(each -> WalJournal.record(now, each.command())).toList());
  }

  /** Reports the oldest held results once their commands are durable, or fails them. */
  private void release(Throwable failure) {
    Held oldest = held.poll();
    if (oldest == null) {
      return;
    }
    if (failure != null) {
      oldest
          .commands()
          .forEach(
              each -> each.fail(new IndeterminateException("broker's log has failed", failure)));
      fail(failure);
      return;
    }
    for (int i = 0; i < oldest.steps().size(); i++) {
      BrokerCore.Step step = oldest.steps().get(i);
      oldest.commands().get(i).future().complete(step.outcomes());
      tell(step.effects());
    }
    if (closing && held.isEmpty()) {
      end();
    }
  }

  private void fail(Throwable cause) {
    if (!closed) {
      log.error("broker stopped", cause);
      closing = true;
      end();
    }
  }

  /** Passes the effects to their sessions, in order. */
  private void tell(List<BrokerEffect> effects) {
    for (int from = 0; from < effects.size(); ) {
      String session = effects.get(from).session();
      int to = from + 1;
      while (to < effects.size() && effects.get(to).session().equals(session)) {
        to++;
      }
      Listener listener = listeners.get(session);
      if (listener != null) {
        List<BrokerEffect> own = effects.subList(from, to);
        listener.heard(
            times == null ? List.copyOf(own) : own.stream().map(times::withWallTime).toList());
      }
      from = to;
    }
  }

  private void scheduleTick() {
    OptionalLong next = core.nextDeadlineMillis();
    if (closed || next.isEmpty() || next.getAsLong() >= timerAtMillis) {
      return;
    }
    if (timer != null) {
      timer.cancel();
    }
    timerAtMillis = next.getAsLong();
    long delayMillis = Math.max(1, timerAtMillis - nowMillis());
    timer = scope.schedule(TimeUnit.MILLISECONDS.toNanos(delayMillis), this::tick);
  }

  private void tick() {
    timerAtMillis = Long.MAX_VALUE;
    carryOut(List.of(new Waiting(new BrokerCommand.Tick(), new CompletableFuture<>())));
    scheduleTick();
  }

  @Override
  public void listen(String session, Listener listener) {
    scope.finish(() -> listeners.put(session, listener));
  }

  @Override
  public void forget(String session) {
    scope.finish(() -> listeners.remove(session));
  }

  /** Carries out the commands submitted before, and reports their results once they are durable. */
  @Override
  public void close() {
    closing = true;
    scope.finish(() -> {
      drain();
      if (held.isEmpty()) {
        end();
      } else {
        scope.finishAfter(GRACE_NANOS, this::end);
      }
    });
  }

  private void end() {
    if (closed) {
      return;
    }
    closed = true;
    scope.close();
    journal.close();
    messages.close();
    lags.close();
    waitingGauge.close();
    if (timer != null) {
      timer.cancel();
    }
    drain();
    for (Held each = held.poll(); each != null; each = held.poll()) {
      each.commands()
          .forEach(command -> command.fail(new IndeterminateException("broker was closed")));
    }
    List<Listener> told = List.copyOf(listeners.values());
    listeners.clear();
    told.forEach(listener -> listener.lost("broker is closed"));
    over.complete(null);
  }
}
