package io.quorate.core.pubsub.bus;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.callback.CallbackObserver;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.callback.ResourceClaim;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.OwnedComponents;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Receipt;
import io.quorate.core.pubsub.ReplyTo;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.pubsub.SubscriberMeters;
import io.quorate.core.pubsub.Subscription;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerConnection;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.pubsub.host.BrokerMemoryLimiter;
import io.quorate.core.pubsub.host.SessionNames;
import io.quorate.core.pubsub.host.WindowedBroker;
import io.quorate.core.remote.SendQueue;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/**
 * A message bus on any broker. All state is owned by one event loop; each subscription has a thread
 * that calls its subscriber.
 *
 * <p>The bus has a {@link BusSession} at the broker. When that is lost, the bus subscribes again in
 * a new session. Each subscription then continues at its position, or reports a gap to its
 * subscriber.
 */
public final class BrokerBus implements MessageBus {
  /** Time for subscribers to finish when the environment closes, which waits no longer. */
  private static final long HASTE_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** Time to send the last settlements when the bus is closed. */
  private static final long LAST_WORDS_NANOS = TimeUnit.SECONDS.toNanos(2);

  /** The same when the environment closes: the broker may have closed already. */
  private static final long HASTY_WORDS_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

  private final Environment environment;
  private final Scope scope;
  private final BrokerConnection broker;
  private final BusOptions options;
  private final BusSession session;
  private final BatchingPublisher publisher;
  private final Settler settler;
  private final BusRequests requests;
  private final BusMeters meters;
  private final BusSubscriptionRegistry subscriptions;
  private final PoisonMessageGate poisonGate;
  private final TopicCatalog catalog;
  private final BusShutdownLatch closing;

  /** The subscription with new deliveries for which it has not been woken; usually null. */
  private BusSubscription receiving;

  /** The time at which the present run of deliveries has arrived. */
  private long receivingNanos;

  /** The topic of the latest publish. Any thread uses it, and a race only costs another check. */
  private String checkedTopic;

  private long nextNumber;
  private boolean begunToClose;
  private long lastWordsNanos = LAST_WORDS_NANOS;
  private volatile boolean closed;

  /** The number of buses that an environment has had. */
  private static final class Opened {
    final AtomicLong count = new AtomicLong();
  }

  public BrokerBus(Environment environment, BrokerConnection broker, BusOptions options) {
    this.environment = environment;
    EventLoop loop = environment.eventLoop("bus-" + options.name());
    this.scope = new Scope(loop, environment.clock(), "bus " + options.name());
    this.broker = broker;
    this.options = options;
    RandomGenerator random = environment.random("bus-" + options.name());
    // A simulation repeats the numbers for a bus that is opened again.
    long opened = environment.shared(Opened.class, Opened::new).count.getAndIncrement();
    Supplier<String> names =
        () -> String.format(Locale.ROOT, "%s-%016x", options.name(), random.nextLong() + opened);
    BrokerMemoryLimiter memory =
        new BrokerMemoryLimiter(environment, "messages to be published", true);
    this.publisher =
        new BatchingPublisher(
            this, loop, options, names.get(), memory, () -> SendQueue.turnBytes(environment));
    this.meters = new BusMeters(environment, options.name(), publisher::pending);
    String owner = SessionNames.suffixOf(environment.self());
    this.session =
        new BusSession(this, environment, loop, broker, options, () -> names.get() + owner);
    this.settler = new Settler(this, loop, options);
    this.requests = new BusRequests(this, loop, options.maxPending());
    this.subscriptions = new BusSubscriptionRegistry(this, environment, loop, options.name());
    this.poisonGate = new PoisonMessageGate(this, loop);
    this.catalog = new TopicCatalog(this, broker, options, publisher.kinds());
    this.closing = new BusShutdownLatch(environment, scope);
    scope.execute(session::open);
    Registration deliveries = ClosingStage.DELIVERIES.add(environment, this::endDeliveries);
    Registration publishes = ClosingStage.PUBLISHES.add(environment, this::endWithEnvironment);
    closing.over.thenRun(deliveries::close).thenRun(publishes::close);
  }

  /** Ends the subscriptions of a closing cluster node, whose remaining work may use the bus. */
  private CompletableFuture<Void> endDeliveries() {
    if (!OwnedComponents.haveStages(environment)) {
      return CompletableFuture.allOf();
    }
    long timeoutNanos = timeoutAtEnvironmentEnd();
    CompletableFuture<Void> ended = closing.over.copy();
    onLoop(() -> {
      if (!begunToClose) {
        subscriptions.leaveAll("bus was closed", timeoutNanos, () -> ended.complete(null));
      }
    });
    return ended;
  }

  private CompletableFuture<Void> endWithEnvironment() {
    long timeoutNanos = timeoutAtEnvironmentEnd();
    onLoop(() -> {
      lastWordsNanos = HASTY_WORDS_NANOS;
      beginToClose(timeoutNanos);
    });
    return closing.over;
  }

  private long timeoutAtEnvironmentEnd() {
    boolean patient = OwnedComponents.haveStages(environment) && !isCalledBySubscriber();
    return patient ? timeoutNanos() : Math.min(timeoutNanos(), HASTE_NANOS);
  }

  Scope scope() {
    return scope;
  }

  long nowNanos() {
    return scope.nowNanos();
  }

  long timeoutNanos() {
    return options.timeout().toNanos();
  }

  long acknowledgeDelayNanos() {
    return options.acknowledgeDelay().toNanos();
  }

  /** See {@link WindowedBroker#windowBytes}; 0 if the broker has no window. */
  long windowBytes() {
    return broker instanceof WindowedBroker windowed ? windowed.windowBytes() : 0;
  }

  boolean isClosed() {
    return closed;
  }

  /** Creates a future for users. */
  <T> ReplyFuture<T> newReply() {
    return new ReplyFuture<>(environment);
  }

  CallbackObserver observer() {
    return CallbackObserver.of(environment);
  }

  /** On the loop: the number of a new subscription or request. */
  long newNumber() {
    return nextNumber++;
  }

  BusSubscriptionRegistry subscriptions() {
    return subscriptions;
  }

  Settler settler() {
    return settler;
  }

  PoisonMessageGate poisonGate() {
    return poisonGate;
  }

  TopicCatalog catalog() {
    return catalog;
  }

  SubscriberMeters metersOf(BusSubscription subscription) {
    return new SubscriberMeters(environment, subscription.pattern, subscription.options);
  }

  BusMeters meters() {
    return meters;
  }

  /** On the loop: whether {@code name} is the open session. */
  boolean isSession(String name) {
    return session.is(name);
  }

  /** On the loop: whether a subscription, a request or a settlement depends on the session. */
  boolean needsSession() {
    return !subscriptions.all().isEmpty() || requests.isWaiting() || settler.isBusy();
  }

  /** Submits {@code command}; the future completes on the loop. */
  CompletableFuture<List<Outcome>> submit(BrokerCommand command) {
    return submit(command, options.timeout());
  }

  /** As above, for a caller that waits for up to {@code timeout}. */
  CompletableFuture<List<Outcome>> submit(BrokerCommand command, Duration timeout) {
    CompletableFuture<List<Outcome>> future = new CompletableFuture<>();
    CompletableFuture<List<Outcome>> submitted;
    try {
      submitted = broker.submit(command, timeout);
    } catch (RuntimeException e) {
      // Only this command fails: the commands behind it wait for its end.
      submitted =
          CompletableFuture.failedFuture(
              new RefusedException("broker rejects the command: " + e.getMessage(), e));
    }
    scope.then(
        submitted, (outcomes, failure) -> FutureCombinators.settle(future, outcomes, failure));
    return future;
  }

  /** Converts {@code failure} to an exception that says whether there was an effect. */
  static OperationException problem(Throwable failure) {
    return FailureInspector.ofOperation("broker failed", failure);
  }

  /** Runs on the loop, or here if the loop has ended: then no other thread uses the state. */
  void onLoop(Runnable task) {
    scope.finish(task);
  }

  /** On the loop. */
  void sessionOpened(String name) {
    subscriptions.moveTo(name);
  }

  /** On the loop. */
  void sessionOver(String reason) {
    catalog.forgetAll();
    settler.fail("session is over: " + reason);
    poisonGate.over();
    requests.failAll("session is over: " + reason);
  }

  /** On the loop: ends all subscriptions, since the broker will not serve them again. */
  void brokerUnavailable(String reason) {
    subscriptions.dropAll(reason);
  }

  /**
   * On the loop: determines from {@code outcomes} whether the session called {@code name} is over.
   */
  void notice(String name, List<Outcome> outcomes) {
    session.notice(name, outcomes);
  }

  /** On the loop: handles an effect for the session. Call {@link #heardAll} after the last one. */
  void hear(BrokerEffect effect) {
    switch (effect) {
      case BrokerEffect.Deliver deliver -> {
        if (beginsReceiving(deliver.subscription())) {
          receiving.heard(deliver, receivingNanos);
        }
      }
      case BrokerEffect.DeliverRun run -> {
        if (beginsReceiving(run.subscription())) {
          receiving.heard(run, receivingNanos);
        }
      }
      case BrokerEffect.Missed(_, long subscription, var gap) ->
          withSubscription(subscription, to -> to.heard(gap));
      case BrokerEffect.Assign assign ->
          withSubscription(assign.subscription(), to -> to.heard(assign));
      case BrokerEffect.Answered answered -> requests.answered(answered);
      case BrokerEffect.Ended ended -> throw new AssertionError("the session handles " + ended);
    }
  }

  /** Makes the subscription {@code number} the receiving one; returns whether it exists. */
  private boolean beginsReceiving(long number) {
    if (receiving == null || receiving.number != number) {
      heardAll();
      receiving = subscriptions.get(number);
      receivingNanos = nowNanos();
    }
    return receiving != null;
  }

  /** On the loop: wakes the subscriber, once for all of its consecutive deliveries. */
  void heardAll() {
    if (receiving != null) {
      receiving.schedule();
      receiving = null;
    }
  }

  private void withSubscription(long number, Consumer<BusSubscription> action) {
    BusSubscription known = subscriptions.get(number);
    if (known != null) {
      action.accept(known);
    }
  }

  @Override
  public CompletableFuture<Void> ready() {
    return ReplyFuture.of(environment, session.firstOpened());
  }

  @Override
  public CompletableFuture<Void> create(String topic, TopicOptions topicOptions) {
    return catalog.create(topic, topicOptions);
  }

  @Override
  public CompletableFuture<Void> change(String topic, TopicOptions wish) {
    return catalog.change(topic, wish);
  }

  @Override
  public CompletableFuture<Void> delete(String topic) {
    return catalog.delete(topic);
  }

  @Override
  public CompletableFuture<List<TopicStatus>> topics(String pattern) {
    return ReplyFuture.of(environment, catalog.statusOf(TopicPattern.of(pattern)));
  }

  @Override
  public CompletableFuture<Void> createGroup(String topic, String group, StartPosition start) {
    return catalog.createGroup(topic, group, start);
  }

  @Override
  public CompletableFuture<Void> dropGroup(String topic, String group) {
    return catalog.dropGroup(topic, group);
  }

  /** Completes {@code future} by the outcome of a single command. */
  static void finish(ReplyFuture<Void> future, List<Outcome> outcomes, Throwable failure) {
    if (failure != null) {
      future.settle(null, problem(failure));
    } else if (outcomes.get(0) instanceof Outcome.Refused refused) {
      future.settle(null, refused.refusal().toException());
    } else {
      future.settle(null, null);
    }
  }

  @Override
  public CompletableFuture<Receipt> publish(String topic, Message message) {
    if (topic == null || !topic.equals(checkedTopic)) {
      checkedTopic = TopicPattern.requireTopic(topic);
    }
    return publisher.publish(topic, message.requirePublishable());
  }

  @Override
  public CompletableFuture<Subscription> subscribe(
      String pattern, SubscribeOptions wish, Subscriber subscriber) {
    TopicPattern topics = TopicPattern.of(pattern);
    Objects.requireNonNull(wish, "options");
    Objects.requireNonNull(subscriber, "subscriber");
    ResourceClaim<Subscription> future = ResourceClaim.withOwnReceiver(environment);
    onLoop(() ->
        inSession(
            name -> subscriptions.add(name, nextNumber++, topics, wish, subscriber, future),
            failure -> future.settle(null, failure)));
    return future;
  }

  /** On the loop: passes the name of the session to {@code task} once a session is open. */
  void inSession(Consumer<String> task, Consumer<Throwable> otherwise) {
    session.whenOpen(() -> task.accept(session.name()), otherwise::accept);
  }

  /** As {@link #inSession}, but saves the round trip for a new session if the broker allows it. */
  void inSessionEarly(Consumer<String> task, Consumer<Throwable> otherwise) {
    if (session.resume()) {
      task.accept(session.name());
    } else {
      inSession(task, otherwise);
    }
  }

  /** Any thread. Waits for the subscriber to finish its deliveries, up to the given time. */
  CompletableFuture<Void> unsubscribe(BusSubscription subscription, long timeoutNanos) {
    ReplyFuture<Void> future = newReply();
    onLoop(() -> subscriptions.end(subscription, timeoutNanos, future));
    // A subscriber that unsubscribes in its own call cannot wait for the end of that call.
    return subscription.runner.isCalledHere() ? CompletableFuture.completedFuture(null) : future;
  }

  @Override
  public CompletableFuture<Message> request(String topic, Message message, Duration deadline) {
    TopicPattern.requireTopic(topic);
    message.requirePublishable();
    if (message.deliverAt().isPresent()) {
      throw new IllegalArgumentException("a request cannot have a delivery time, was " + message);
    }
    if (deadline.isNegative() || deadline.isZero()) {
      throw new IllegalArgumentException("deadline must be positive, was " + deadline);
    }
    ReplyFuture<Message> future = newReply();
    onLoop(() -> requests.ask(nextNumber++, topic, message, deadline, future));
    return future;
  }

  CompletableFuture<Void> answer(ReplyTo replyTo, Message answer) {
    ReplyFuture<Void> future = newReply();
    submit(new BrokerCommand.Answer(replyTo, answer))
        .whenComplete((outcomes, failure) -> finish(future, outcomes, failure));
    return future;
  }

  @Override
  public CompletableFuture<Void> ended() {
    return ReplyFuture.ofEnd(environment, closing.over);
  }

  @Override
  public CompletableFuture<Void> shutdown() {
    close();
    return ended();
  }

  @Override
  public void close() {
    onLoop(() -> beginToClose(timeoutNanos()));
    if (!isCalledBySubscriber()) {
      closing.await("bus " + options.name(), timeoutNanos() + 2 * LAST_WORDS_NANOS);
    }
  }

  private boolean isCalledBySubscriber() {
    return subscriptions.all().stream().anyMatch(each -> each.runner.isCalledHere());
  }

  /** Completes on the loop when the bus has closed, and no longer needs its broker. */
  public CompletableFuture<Void> released() {
    return closing.over.copy();
  }

  /** Finishes the deliveries, then the accepted publishes, for up to {@code timeoutNanos}. */
  private void beginToClose(long timeoutNanos) {
    if (closed) {
      closing.overAfter(lastWordsNanos);
      return;
    }
    if (!begunToClose) {
      begunToClose = true;
      subscriptions.endAll("bus was closed", timeoutNanos, () -> publisher.drain(this::closeNow));
    }
    if (!closed) {
      // At once if the environment is closed: no subscriber can finish any more.
      scope.finishAfter(timeoutNanos, this::closeNow);
    }
  }

  private void closeNow() {
    if (closed) {
      return;
    }
    closed = true;
    publisher.close();
    meters.close();
    CompletableFuture<Void> said = settler.close();
    requests.failAll("bus was closed");
    subscriptions.forgetAll("bus was closed");
    CompletableFuture<Void> left = session.close();
    CompletableFuture.allOf(said, left)
        .whenComplete((done, failure) -> closing.over.complete(null));
    if (!closing.over.isDone()) {
      closing.overAfter(lastWordsNanos);
    }
  }
}
