package io.quorate.core.pubsub.host;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Wakeup;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.pubsub.Broker;
import io.quorate.core.pubsub.BrokerCommand;
import io.quorate.core.pubsub.Outcome;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/**
 * The broker of another node. Commands are numbered and repeated until they are answered or their
 * time is up; the host carries each out once. Owned by one event loop.
 *
 * <p>Several nodes may host replicas of one broker. If one of them does not answer, the next takes
 * its place, and sessions are lost as if the host had restarted.
 *
 * <p>A command fails as refused if it was never sent, or the host never took it; if it may have
 * been taken, as indeterminate.
 */
public final class RemoteBroker implements Broker {
  private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  /** The longest time between two checks of deadlines, which may come before the time-out. */
  private static final long CHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private static final int MAX_WAITING = 65_536;

  /** A host that takes longer to answer loses its place, if there are others. */
  private static final Duration PATIENCE = Duration.ofMillis(800);

  /** A command on its way. */
  private static final class Pending {
    final BrokerCommand command;
    final CompletableFuture<List<Outcome>> future = new CompletableFuture<>();
    final Duration within;
    final long deadlineNanos;
    byte[] bytes;
    long number;
    boolean maybeTaken;

    /** True if a request for it waits for an answer. */
    boolean asked;

    Pending(BrokerCommand command, Duration within, long nowNanos) {
      this.command = command;
      this.within = within;
      this.deadlineNanos = nowNanos + within.toNanos();
    }
  }

  private final Environment environment;
  private final EventLoop loop;
  private final Supplier<List<NodeId>> hosts;
  private final Duration timeout;
  private final String client;
  private final Endpoint endpoint;
  private final Registration registration;
  private final ConcurrentLinkedQueue<Pending> inbox = new ConcurrentLinkedQueue<>();
  private final Wakeup inboxFilled;
  private final AtomicInteger waiting = new AtomicInteger();

  /** By number; owned by the loop, as all below. */
  private final SortedMap<Long, Pending> pending = new TreeMap<>();

  private final SortedMap<String, RemoteSession> sessions = new TreeMap<>();

  /** The one of {@link #hosts} that is asked. */
  private volatile NodeId host;

  /** Why the latest request that got no answer got none; empty after an answer. */
  private String problem = "";

  private long nextNumber = 1;
  private long incarnation;

  /** True if nothing is sent until what is on its way is answered. */
  private boolean restarting;

  private EventLoop.Timer retry;
  private EventLoop.Timer expiry;
  private volatile boolean closed;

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
    this.loop = environment.eventLoop("remote-broker-" + name);
    RandomGenerator random = environment.random("broker-" + name);
    this.client = String.format(Locale.ROOT, "client-%016x", random.nextLong());
    List<NodeId> first = hosts.get();
    this.host = first.size() == 1 ? first.get(0) : first.get(random.nextInt(first.size()));
    this.inboxFilled = new Wakeup(loop, this::drain);
    this.endpoint = environment.transport().open(BrokerService.serviceOf(name), loop, Handler.NONE);
    this.registration =
        environment.onClose(
            () -> {
              onLoop(this::end);
              return null;
            });
  }

  private long nowNanos() {
    return environment.clock().monotonicNanos();
  }

  long incarnation() {
    return incarnation;
  }

  EventLoop loop() {
    return loop;
  }

  boolean isClosed() {
    return closed;
  }

  /** Asks the host, or the next one from now on if it does not answer. */
  CompletableFuture<byte[]> request(byte[] bytes, Duration within) {
    NodeId asked = host;
    List<NodeId> present = hosts.get();
    boolean alone = present.size() == 1;
    Duration patience = alone || within.compareTo(PATIENCE) < 0 ? within : PATIENCE;
    CompletableFuture<byte[]> answer = endpoint.request(asked, bytes, patience);
    if (!alone) {
      answer.whenComplete(
          (payload, failure) -> {
            if (failure != null && asked.equals(host)) {
              host = present.get((present.indexOf(asked) + 1) % present.size());
              environment.faults().reached("remote-broker.moved");
            }
          });
    }
    return answer;
  }

  @Override
  public CompletableFuture<List<Outcome>> submit(BrokerCommand command) {
    return submit(command, timeout);
  }

  @Override
  public CompletableFuture<List<Outcome>> submit(BrokerCommand command, Duration patience) {
    Pending made =
        new Pending(command, patience.compareTo(timeout) < 0 ? patience : timeout, nowNanos());
    if (waiting.incrementAndGet() > MAX_WAITING) {
      waiting.decrementAndGet();
      made.future.completeExceptionally(
          new RefusedException("more than " + MAX_WAITING + " commands wait for the broker"));
      return made.future;
    }
    inbox.add(made);
    wake();
    return made.future;
  }

  @Override
  public CompletableFuture<List<TopicStatus>> topics(TopicPattern pattern) {
    return topics(pattern, "", new ArrayList<>());
  }

  /** All topics behind {@code after}, added to {@code before}. */
  private CompletableFuture<List<TopicStatus>> topics(
      TopicPattern pattern, String after, List<TopicStatus> before) {
    return endpoint
        .request(host, BrokerFrames.lookOn(pattern, after), timeout)
        .handle(
            (answer, failure) -> {
              if (failure instanceof RefusedException && before.isEmpty()) {
                // A host of an older release tells all topics at once, if they fit.
                return allTopics(pattern);
              }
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

  private CompletableFuture<List<TopicStatus>> allTopics(TopicPattern pattern) {
    return endpoint
        .request(host, BrokerFrames.look(pattern), timeout)
        .handle(
            (answer, failure) -> {
              if (failure != null) {
                throw notTold(failure);
              }
              return BrokerFrames.topics(answer);
            });
  }

  private RefusedException notTold(Throwable failure) {
    return new RefusedException(
        "broker on " + host + " did not list its topics: " + failure.getMessage(), failure);
  }

  private void wake() {
    if (!inboxFilled.wake()) {
      // The environment is closed, and the loop with it.
      closed = true;
      drain();
    }
  }

  private void onLoop(Runnable task) {
    try {
      loop.execute(task);
    } catch (RejectedExecutionException e) {
      // The environment is closed, and the loop with it: nobody else touches this any more.
      closed = true;
      task.run();
    }
  }

  private void drain() {
    if (closed) {
      failAll();
      return;
    }
    while (!restarting && pending.size() < BrokerService.WINDOW / 2) {
      Pending next = inbox.poll();
      if (next == null) {
        break;
      }
      next.number = nextNumber++;
      next.bytes = BrokerCommand.CODEC.encode(next.command);
      pending.put(next.number, next);
      send(next);
    }
    scheduleExpiry();
  }

  private void send(Pending each) {
    long leftNanos = each.deadlineNanos - nowNanos();
    if (leftNanos <= 0) {
      // The expiry is about to find it.
      return;
    }
    each.asked = true;
    byte[] bytes =
        BrokerFrames.command(incarnation, client, each.number, pending.firstKey(), each.bytes);
    CompletableFuture<byte[]> answer;
    try {
      answer = request(bytes, Duration.ofNanos(leftNanos));
    } catch (IllegalArgumentException e) {
      finish(each);
      each.future.completeExceptionally(
          new RefusedException(
              "command of " + bytes.length + " bytes is too large for the transport", e));
      return;
    }
    answer.whenComplete((payload, failure) -> answered(each, payload, failure));
  }

  private void answered(Pending each, byte[] payload, Throwable failure) {
    each.asked = false;
    if (pending.get(each.number) != each) {
      // Its time was up before.
      return;
    }
    problem = failure == null ? "" : ": " + Failures.cause(failure).getMessage();
    if (failure != null) {
      each.maybeTaken |= !(failure instanceof RefusedException);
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
      finish(each);
      each.future.completeExceptionally(new IndeterminateException(
          "broker's answer is not readable", e));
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
      case REFUSED -> {
        finish(each);
        each.future.completeExceptionally(
            each.maybeTaken
                ? new IndeterminateException(answer.text())
                : new RefusedException(answer.text()));
      }
      case FAILED -> {
        finish(each);
        each.future.completeExceptionally(new IndeterminateException(answer.text()));
      }
      default -> {
        finish(each);
        each.future.completeExceptionally(
            new IndeterminateException("broker no longer knows the command: " + answer.status()));
      }
    }
  }

  private void finish(Pending each) {
    pending.remove(each.number);
    waiting.decrementAndGet();
    if (!inbox.isEmpty()) {
      wake();
    }
  }

  /**
   * Another host than this client knew, or the first. What is on its way is waited for, since only
   * its answers tell whether the former host may have taken it; then all goes on in order.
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
        waiting.decrementAndGet();
        each.future.completeExceptionally(
            new IndeterminateException("broker restarted before the answer"));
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
    if (retry == null && !closed) {
      retry = loop.schedule(RETRY_NANOS, this::retry);
    }
  }

  private void retry() {
    retry = null;
    if (!closed && !restarting) {
      List.copyOf(pending.values()).stream().filter(each -> !each.asked).forEach(this::send);
    }
  }

  private void scheduleExpiry() {
    if (expiry == null && (!pending.isEmpty() || !inbox.isEmpty())) {
      expiry = loop.schedule(Math.min(CHECK_NANOS, timeout.toNanos() / 8), this::expire);
    }
  }

  /** Gives up what has had its time. */
  private void expire() {
    expiry = null;
    long now = nowNanos();
    for (Pending each : List.copyOf(pending.values())) {
      if (each.deadlineNanos - now <= 0) {
        boolean maybe = each.maybeTaken || each.asked;
        finish(each);
        String text = "broker on " + host + " did not answer within " + each.within + problem;
        each.future.completeExceptionally(
            maybe ? new IndeterminateException(text) : new RefusedException(text));
      }
    }
    while (!inbox.isEmpty() && inbox.peek().deadlineNanos - now <= 0) {
      waiting.decrementAndGet();
      Pending late = inbox.poll();
      late.future.completeExceptionally(
          new RefusedException(
              "not sent to the broker on " + host + " within " + late.within + problem));
    }
    goOnIfAnswered();
    scheduleExpiry();
  }

  @Override
  public void listen(String session, Listener listener) {
    onLoop(() -> sessions.put(session, new RemoteSession(this, session, listener)));
  }

  @Override
  public void forget(String session) {
    onLoop(
        () -> {
          RemoteSession known = sessions.remove(session);
          if (known != null) {
            known.close();
          }
        });
  }

  private void failAll() {
    for (Pending each : List.copyOf(pending.values())) {
      waiting.decrementAndGet();
      each.future.completeExceptionally(new IndeterminateException(
          "broker was closed before the answer"));
    }
    pending.clear();
    for (Pending next = inbox.poll(); next != null; next = inbox.poll()) {
      waiting.decrementAndGet();
      next.future.completeExceptionally(new RefusedException("broker is closed"));
    }
  }

  @Override
  public void close() {
    registration.close();
    onLoop(this::end);
  }

  private void end() {
    if (closed && sessions.isEmpty()) {
      failAll();
      return;
    }
    closed = true;
    if (retry != null) {
      retry.cancel();
    }
    if (expiry != null) {
      expiry.cancel();
    }
    failAll();
    List<RemoteSession> all = List.copyOf(sessions.values());
    sessions.clear();
    all.forEach(session -> session.lost("broker is closed"));
    endpoint.close();
  }
}
