package io.quorate.core.pubsub.host;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.flow.RoundTripEstimator;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.InFlightTable;
import io.quorate.core.lifecycle.LoopWakeup;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerConnection;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.remote.Result;
import io.quorate.core.transport.Handler;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Locale;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/**
 * A client for the broker on another node. Commands are numbered and repeated until they are
 * answered or their time is up; the host applies each command once. Owned by one event loop.
 *
 * <p>Several nodes may host replicas of one broker. If one of them does not answer, the next takes
 * its place, and sessions are lost as if the host had restarted.
 *
 * <p>A command fails as refused if it was never sent or the host never accepted it, and as
 * indeterminate if the host may have accepted it.
 */
public final class RemoteBroker implements BrokerConnection {
  private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  private static final int MAX_WAITING = 65_536;

  /** The least time that a host has for an answer before it loses its place to another host. */
  private static final long MIN_TIMEOUT_NANOS = TimeUnit.MILLISECONDS.toNanos(800);

  /** A command on its way. */
  private final class Pending extends InFlightTable.Operation {
    final BrokerCommand command;
    final CompletableFuture<List<Outcome>> future = new CompletableFuture<>();
    final Duration within;
    byte[] bytes;
    long number;
    boolean maybeTaken;

    /** True if a request for it waits for an answer. */
    boolean asked;

    Pending(BrokerCommand command, Duration within) {
      this.command = command;
      this.within = within;
      expireAt(nowNanos() + within.toNanos());
    }

    @Override
    protected boolean mayHaveTakenEffect() {
      return maybeTaken || asked;
    }

    @Override
    protected void fail(OperationException failure) {
      finish(this);
      future.completeExceptionally(failure);
    }
  }

  private final Environment environment;
  private final Scope scope;
  private final String name;
  private final RoundTripEstimator roundTrip = new RoundTripEstimator(MIN_TIMEOUT_NANOS);
  private final Supplier<List<NodeId>> hosts;
  private final Duration timeout;
  private final String client;
  private final PeerChannel channel;
  private final Registration registration;
  private final InFlightTable<Pending> commands;
  private final LoopWakeup roomFreed;

  /** The commands that have no number yet; owned by the loop, as all below. */
  private final Deque<Pending> queue = new ArrayDeque<>();

  /** By number. */
  private final SortedMap<Long, Pending> pending = new TreeMap<>();

  private final SortedMap<String, RemoteSession> sessions = new TreeMap<>();

  /** The one of {@link #hosts} that is asked. */
  private volatile NodeId host;

  /** The failure of the latest request; null after an answer. */
  private Throwable problem;

  private long nextNumber = 1;
  private long incarnation;

  /** True if nothing is sent until all requests in flight are answered. */
  private boolean restarting;

  private EventLoop.Timer retry;

  public RemoteBroker(Environment environment, NodeId host, String name, Duration timeout) {
    this(environment, () -> List.of(host), name, timeout);
  }

  /**
   * The broker that {@code hosts} offer under {@code name}.
   *
   * @param hosts the present ones, at least one; the first to be asked is chosen at random
   */
  public RemoteBroker(
      Environment environment, Supplier<List<NodeId>> hosts, String name, Duration timeout) {
    if (timeout.compareTo(Duration.ofMillis(1)) < 0) {
      throw new IllegalArgumentException("timeout must be at least 1 ms, was " + timeout);
    }
    this.environment = environment;
    this.hosts = hosts;
    this.timeout = timeout;
    this.name = name;
    EventLoop loop = environment.eventLoop("remote-broker-" + name);
    this.scope = new Scope(loop, environment.clock(), "broker " + name);
    RandomGenerator random = environment.random("broker-" + name);
    this.client = String.format(Locale.ROOT, "client-%016x", random.nextLong());
    List<NodeId> first = hosts.get();
    this.host = first.size() == 1 ? first.get(0) : first.get(random.nextInt(first.size()));
    this.commands =
        new InFlightTable<>(loop, this::begin, this::end).expiring(this::nowNanos, this::expire);
    this.roomFreed = new LoopWakeup(loop, this::drain);
    this.channel = PeerChannel.open(environment, BrokerService.serviceOf(name), loop, Handler.NONE);
    this.registration =
        ClosingStage.COMPONENTS.add(
            environment,
            () -> {
              scope.finish(this::end);
              return null;
            });
  }

  private long nowNanos() {
    return scope.nowNanos();
  }

  long incarnation() {
    return incarnation;
  }

  EventLoop loop() {
    return scope;
  }

  boolean isClosed() {
    return commands.isClosed();
  }

  /** The host rejects a command that overtakes another. A held request is no command. */
  private CompletableFuture<byte[]> send(NodeId to, byte[] bytes, Duration within, boolean held) {
    return held ? channel.request(to, bytes, within) : channel.requestInOrder(to, bytes, within);
  }

  /**
   * On the loop: asks the host, or the next one from now on if it does not answer.
   *
   * @param held whether the host holds the request back, so that its time is no round trip
   */
  CompletableFuture<byte[]> request(byte[] bytes, Duration within, boolean held) {
    NodeId asked = host;
    List<NodeId> present = hosts.get();
    if (present.size() == 1) {
      host = present.get(0);
      return send(host, bytes, within, held);
    }
    long sentNanos = nowNanos();
    long timeoutNanos = Math.min(within.toNanos(), roundTrip.timeoutNanos());
    CompletableFuture<byte[]> answer = send(asked, bytes, Duration.ofNanos(timeoutNanos), held);
    return answer.whenComplete((payload, failure) -> {
      long tookNanos = nowNanos() - sentNanos;
      if (failure == null && !held) {
        roundTrip.answered(tookNanos);
      } else if (failure != null && asked.equals(host)) {
        if (tookNanos >= timeoutNanos) {
          roundTrip.timedOut();
        }
        host = present.get((present.indexOf(asked) + 1) % present.size());
        environment.faults().reached("remote-broker.moved");
      }
    });
  }

  /** Sends a request that changes nothing; after a failure, to each of the other hosts. */
  private CompletableFuture<byte[]> look(byte[] bytes, int attempts) {
    return scope
        .call(() -> request(bytes, timeout, false))
        .exceptionallyCompose(failure ->
            attempts > 1 ? look(bytes, attempts - 1) : CompletableFuture.failedFuture(failure));
  }

  @Override
  public CompletableFuture<List<Outcome>> submit(BrokerCommand command) {
    return submit(command, timeout);
  }

  @Override
  public CompletableFuture<List<Outcome>> submit(BrokerCommand command, Duration maxWait) {
    Pending made = new Pending(command, maxWait.compareTo(timeout) < 0 ? maxWait : timeout);
    if (commands.admit(made, 1, MAX_WAITING)) {
      commands.submit(made);
    } else {
      made.abort("more than " + MAX_WAITING + " commands wait for the broker", null);
    }
    return made.future;
  }

  @Override
  public CompletableFuture<List<TopicStatus>> topics(TopicPattern pattern) {
    return topics(pattern, "", new ArrayList<>());
  }

  /** All topics behind {@code after}, added to {@code before}. */
  private CompletableFuture<List<TopicStatus>> topics(
      TopicPattern pattern, String after, List<TopicStatus> before) {
    return look(BrokerFrames.lookOn(pattern, after), hosts.get().size())
        .handle((answer, failure) -> {
          if (failure != null) {
            throw notTold(failure);
          }
          BrokerFrames.Page page = BrokerFrames.page(answer);
          before.addAll(page.topics());
          return page.more()
              ? topics(pattern, before.get(before.size() - 1).topic(), before)
              : CompletableFuture.completedFuture(before);
        })
        .thenCompose(all -> all);
  }

  private RefusedException notTold(Throwable failure) {
    Throwable cause = FailureInspector.cause(failure);
    return new RefusedException(explain("did not list its topics", cause), cause);
  }

  /** Describes a failed request; {@code cause} may be null. */
  private String explain(String what, Throwable cause) {
    if (cause != null && Result.ofFailure(cause) instanceof Result.NotOpen) {
      return "node "
          + host
          + " has no broker called "
          + name
          + ": check the name, and that the node has opened the broker for others";
    }
    return "broker on " + host + " " + what + (cause == null ? "" : ": " + cause.getMessage());
  }

  private void begin(List<Pending> arrived) {
    queue.addAll(arrived);
    drain();
  }

  private void drain() {
    while (!restarting && !queue.isEmpty() && pending.size() < BrokerService.WINDOW / 2) {
      Pending next = queue.poll();
      next.number = nextNumber++;
      next.bytes = BrokerCommand.CODEC.encode(next.command);
      pending.put(next.number, next);
      send(next);
    }
  }

  private void send(Pending each) {
    long leftNanos = each.deadlineNanos() - nowNanos();
    if (leftNanos <= 0) {
      // The command is about to time out.
      return;
    }
    each.asked = true;
    byte[] bytes =
        BrokerFrames.command(incarnation, client, each.number, pending.firstKey(), each.bytes);
    CompletableFuture<byte[]> answer;
    try {
      answer = request(bytes, Duration.ofNanos(leftNanos), false);
    } catch (IllegalArgumentException e) {
      each.fail(
          new RefusedException(
              "command of " + bytes.length + " bytes is too large for the transport", e));
      return;
    }
    answer.whenComplete((payload, failure) -> answered(each, payload, failure));
  }

  private void answered(Pending each, byte[] payload, Throwable failure) {
    each.asked = false;
    if (pending.get(each.number) != each) {
      // The command has already timed out.
      return;
    }
    problem = FailureInspector.cause(failure);
    if (failure != null) {
      each.maybeTaken |= !(problem instanceof RefusedException);
      scheduleRetry();
    } else {
      answered(each, payload);
    }
    goOnIfAnswered();
  }

  private void answered(Pending each, byte[] payload) {
    BrokerFrames.Answer answer;
    try {
      answer = BrokerFrames.answer(payload);
    } catch (MalformedException e) {
      each.fail(new IndeterminateException("broker's answer is not readable", e));
      return;
    }
    if (answer.status() == BrokerFrames.Status.RESTARTED) {
      if (answer.incarnation() != incarnation) {
        restarted(answer.incarnation());
      }
      return;
    }
    switch (answer.status()) {
      case DONE -> {
        finish(each);
        opened(each.command, answer.outcomes());
        each.future.complete(answer.outcomes());
      }
      case OUT_OF_ORDER -> scheduleRetry();
      case REFUSED -> each.abort(answer.text(), null);
      case FAILED -> each.fail(new IndeterminateException(answer.text()));
      default ->
          each.fail(
              new IndeterminateException("broker no longer knows the command: " + answer.status()));
    }
  }

  private void finish(Pending each) {
    commands.remove(each);
    // A command without a number may be refused on any thread.
    if (each.number != 0 && pending.remove(each.number) != null && !queue.isEmpty()) {
      roomFreed.wake();
    }
  }

  /**
   * Handles the first or a new incarnation of the host. Waits for the requests in flight, since
   * only their answers show whether the former host may have accepted them, and then continues in
   * order.
   */
  private void restarted(long now) {
    incarnation = now;
    restarting = true;
    environment.faults().reached("remote-broker.restarted");
    List.copyOf(sessions.values()).forEach(session -> session.lost("broker was restarted"));
    goOnIfAnswered();
  }

  private void goOnIfAnswered() {
    if (!restarting || pending.values().stream().anyMatch(each -> each.asked)) {
      return;
    }
    restarting = false;
    List<Pending> all = new ArrayList<>(pending.values());
    pending.clear();
    for (Pending each : all) {
      if (each.maybeTaken) {
        each.abort("broker restarted before the answer", null);
      } else {
        each.number = nextNumber++;
        pending.put(each.number, each);
      }
    }
    List.copyOf(pending.values()).forEach(this::send);
    drain();
  }

  /** The host of {@code incarnation} has answered a session's fetch. */
  void seen(long other) {
    if (other != incarnation) {
      restarted(other);
    }
  }

  private void opened(BrokerCommand command, List<Outcome> outcomes) {
    if (command instanceof BrokerCommand.OpenSession open && outcomes.get(0) == Outcome.DONE) {
      RemoteSession session = sessions.get(open.session());
      if (session != null) {
        session.fetch(Duration.ofMillis(open.leaseMillis()));
      }
    }
  }

  private void scheduleRetry() {
    if (retry == null && !isClosed()) {
      retry = scope.schedule(RETRY_NANOS, this::retry);
    }
  }

  private void retry() {
    retry = null;
    if (!isClosed() && !restarting) {
      List.copyOf(pending.values()).stream().filter(each -> !each.asked).forEach(this::send);
    }
  }

  private void expire(Pending late) {
    String what = late.number == 0 && queue.remove(late) ? "had no room" : "did not answer";
    late.abort(explain(what + " within " + late.within, problem), null);
    goOnIfAnswered();
  }

  @Override
  public void listen(String session, Listener listener) {
    scope.finish(() -> sessions.put(session, new RemoteSession(this, session, listener)));
  }

  @Override
  public void forget(String session) {
    scope.finish(() -> {
      RemoteSession known = sessions.remove(session);
      if (known != null) {
        known.close();
      }
    });
  }

  @Override
  public void close() {
    registration.close();
    scope.finish(this::end);
  }

  /** Closes this broker, and then runs {@code next} once its channel is free. */
  public void close(Runnable next) {
    close();
    scope.finish(next);
  }

  private void end() {
    if (retry != null) {
      retry.cancel();
    }
    scope.close();
    queue.clear();
    commands.close("broker is closed", null);
    List<RemoteSession> all = List.copyOf(sessions.values());
    sessions.clear();
    all.forEach(session -> session.lost("broker is closed"));
    channel.close();
  }
}
