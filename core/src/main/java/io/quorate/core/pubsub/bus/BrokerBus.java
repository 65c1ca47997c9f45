package io.quorate.core.pubsub.bus;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Reply;
import io.quorate.core.callback.Scope;
import io.quorate.core.pubsub.Broker;
import io.quorate.core.pubsub.BrokerCommand;
import io.quorate.core.pubsub.BrokerEffect;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Outcome;
import io.quorate.core.pubsub.Receipt;
import io.quorate.core.pubsub.ReplyTo;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.pubsub.Subscription;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.pubsub.host.Admission;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A message bus on any broker. All state is owned by one event loop; each subscription has a thread
 * that calls its subscriber.
 *
 * <p>The bus has a {@link BusSession} at the broker. When that is lost, the bus subscribes again in
 * a new session. Each subscription then continues at its position, or reports a gap to its
 * subscriber.
 */
public final class BrokerBus implements MessageBus {
  private static final Logger log = LoggerFactory.getLogger(BrokerBus.class);

  /** Time for subscribers to finish when the environment closes, which waits no longer. */
  private static final long HASTE_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** Time to send the last settlements when the bus is closed. */
  private static final long LAST_WORDS_NANOS = TimeUnit.SECONDS.toNanos(2);

  /** The same when the environment closes: the broker may have closed already. */
  private static final long HASTY_WORDS_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

  private static final int MAX_DESCRIBED = 10_000;

  private final Environment environment;
  private final Scope scope;
  private final Broker broker;
  private final BusOptions options;
  private final BusSession session;
  private final Publisher publisher;
  private final Settler settler;
  private final BusRequests requests;
  private final BusMeters meters;
  private final Subscriptions subscriptions;
  private final Suspects suspects;
  private final Closing closing;

  /** Cached options by topic; owned by the loop. Outdated until the next session at most. */
  private final Map<String, TopicOptions> described = new HashMap<>();

  /** The subscription with new deliveries for which it has not been woken; usually null. */
  private BusSubscription receiving;

  /** The time at which the present run of deliveries has arrived. */
  private long receivingNanos;

  private long nextNumber;
  private boolean begunToClose;
  private long lastWordsNanos = LAST_WORDS_NANOS;
  private volatile boolean closed;

  /** The number of buses that an environment has had. */
  private static final class Opened {
    final AtomicLong count = new AtomicLong();
  }

  public BrokerBus(Environment environment, Broker broker, BusOptions options) {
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
    Admission memory = new Admission(environment, "messages to be published", true);
    this.publisher = new Publisher(this, loop, options, names.get(), memory);
    this.meters = new BusMeters(environment, options.name(), publisher::pending);
    this.session = new BusSession(this, environment, loop, broker, options, names);
    this.settler = new Settler(this, loop, options);
    this.requests = new BusRequests(this, loop, options.maxPending());
    this.subscriptions = new Subscriptions(this, environment, loop, options.name());
    this.suspects = new Suspects(this, loop);
    this.closing = new Closing(environment, scope);
    scope.execute(session::open);
    Registration registration =
        environment.onClose(
            () -> {
              onLoop(
                  () -> {
                    lastWordsNanos = HASTY_WORDS_NANOS;
                    beginToClose(Math.min(timeoutNanos(), HASTE_NANOS));
                  });
              return closing.over;
            });
    closing.over.thenRun(registration::close);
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

  boolean isClosed() {
    return closed;
  }

  /** Creates a future for users. */
  <T> Reply<T> newReply() {
    return new Reply<>(environment);
  }

  /**
   * On the loop: passes the options of {@code topic} to {@code told}; empty if the broker does not
   * report them.
   */
  void describe(String topic, Consumer<Optional<TopicOptions>> told) {
    if (described.containsKey(topic)) {
      told.accept(Optional.of(described.get(topic)));
      return;
    }
    submit(new BrokerCommand.Describe(topic))
        .whenComplete(
            (outcomes, failure) -> {
              if (failure == null && outcomes.get(0) instanceof Outcome.Described known) {
                know(topic, known.options());
                told.accept(Optional.of(known.options()));
              } else {
                told.accept(Optional.empty());
              }
            });
  }

  private void know(String topic, TopicOptions known) {
    if (described.size() >= MAX_DESCRIBED) {
      described.clear();
    }
    described.put(topic, known);
  }

  /** On the loop: the number of a new subscription or request. */
  long newNumber() {
    return nextNumber++;
  }

  Subscriptions subscriptions() {
    return subscriptions;
  }

  Settler settler() {
    return settler;
  }

  Suspects suspects() {
    return suspects;
  }

  BusMeters meters() {
    return meters;
  }

  /** On the loop: whether {@code name} is the open session. */
  boolean isSession(String name) {
    return session.is(name);
  }

  /** Submits {@code command}; the future completes on the loop. */
  CompletableFuture<List<Outcome>> submit(BrokerCommand command) {
    return submit(command, options.timeout());
  }

  /** As above, for a caller that waits for up to {@code patience}. */
  CompletableFuture<List<Outcome>> submit(BrokerCommand command, Duration patience) {
    CompletableFuture<List<Outcome>> future = new CompletableFuture<>();
    CompletableFuture<List<Outcome>> submitted;
    try {
      submitted = broker.submit(command, patience);
    } catch (RuntimeException e) {
      // Only this command fails: the commands behind it wait for its end.
      submitted =
          CompletableFuture.failedFuture(
              new RefusedException("broker rejects the command: " + e.getMessage(), e));
    }
    scope.then(
        submitted,
        (outcomes, failure) -> {
          if (failure == null) {
            future.complete(outcomes);
          } else {
            future.completeExceptionally(failure);
          }
        });
    return future;
  }

  private CompletableFuture<List<Outcome>> submitWhileOpen(BrokerCommand command) {
    return closed ? refusedAsClosed() : submit(command);
  }

  private static <T> CompletableFuture<T> refusedAsClosed() {
    return CompletableFuture.failedFuture(new RefusedException("bus is closed"));
  }

  /** Converts {@code failure} to an exception that says whether there was an effect. */
  static OperationException problem(Throwable failure) {
    return Failures.ofOperation("broker failed", failure);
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
    described.clear();
    settler.fail("session is over: " + reason);
    suspects.over();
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
    if (effect instanceof BrokerEffect.Deliver deliver) {
      if (receiving == null || receiving.number != deliver.subscription()) {
        heardAll();
        receiving = subscriptions.get(deliver.subscription());
        receivingNanos = nowNanos();
      }
      if (receiving != null) {
        receiving.heard(deliver, receivingNanos);
      }
    } else if (effect instanceof BrokerEffect.Missed missed) {
      withSubscription(missed.subscription(), to -> to.heard(missed.gap()));
    } else if (effect instanceof BrokerEffect.Assign assign) {
      withSubscription(assign.subscription(), to -> to.heard(assign));
    } else if (effect instanceof BrokerEffect.Answered answered) {
      requests.answered(answered);
    } else {
      throw new AssertionError("unhandled effect " + effect);
    }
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
    return Reply.of(environment, session.firstOpened());
  }

  @Override
  public CompletableFuture<Void> create(String topic, TopicOptions topicOptions) {
    Reply<Void> future = newReply();
    submitWhileOpen(new BrokerCommand.Create(topic, topicOptions))
        .whenComplete(
            (outcomes, failure) -> {
              if (failure == null && outcomes.get(0) == Outcome.DONE) {
                publisher.know(topic, topicOptions.kind());
                know(topic, topicOptions);
                checkDeadLetters(topic, topicOptions);
              }
              finish(future, outcomes, failure);
            });
    return future;
  }

  @Override
  public CompletableFuture<Void> change(String topic, TopicOptions wish) {
    return since02(new BrokerCommand.Change(topic, wish), topic);
  }

  /** On the loop: warns if failed messages of {@code topic} may not fit its dead-letter topic. */
  private void checkDeadLetters(String topic, TopicOptions wish) {
    String target = wish.redelivery().deadLetterTopic().orElse("");
    if (target.isEmpty()) {
      return;
    }
    describe(
        target,
        found -> {
          if (found.isPresent() && found.get().maxMessageBytes() < wish.maxMessageBytes()) {
            log.warn(
                "failed messages that are too large for the dead-letter topic are delivered again"
                    + " until you raise its maxMessageBytes topic={} maxMessageBytes={}"
                    + " deadLetterTopic={} itsMaxMessageBytes={}",
                topic,
                wish.maxMessageBytes(),
                target,
                found.get().maxMessageBytes());
          }
        });
  }

  @Override
  public CompletableFuture<Void> delete(String topic) {
    return since02(new BrokerCommand.Delete(topic), topic);
  }

  /**
   * Submits a command that older brokers do not support: they do not report their topics either.
   */
  private CompletableFuture<Void> since02(BrokerCommand command, String topic) {
    Reply<Void> future = newReply();
    statusOf(TopicPattern.of(topic))
        .whenComplete(
            (topics, unable) -> {
              if (unable != null) {
                future.settle(null, problem(unable));
                return;
              }
              submit(command)
                  .whenComplete(
                      (outcomes, failure) -> {
                        forget(topic);
                        if (failure == null
                            && outcomes.get(0) == Outcome.DONE
                            && command instanceof BrokerCommand.Change change) {
                          checkDeadLetters(topic, change.options());
                        }
                        finish(future, outcomes, failure);
                      });
            });
    return future;
  }

  /** On the loop: drops the cached options of {@code topic}, which may have changed. */
  void forget(String topic) {
    described.remove(topic);
    publisher.forget(topic);
  }

  @Override
  public CompletableFuture<List<TopicStatus>> topics(String pattern) {
    return Reply.of(environment, statusOf(TopicPattern.of(pattern)));
  }

  /** Asks the broker, whose own time-out may be longer than that of this bus. */
  private CompletableFuture<List<TopicStatus>> statusOf(TopicPattern pattern) {
    if (closed) {
      return refusedAsClosed();
    }
    CompletableFuture<List<TopicStatus>> status = broker.topics(pattern).copy();
    Runnable expire =
        () ->
            status.completeExceptionally(
                new RefusedException(
                    "the broker has not listed its topics within " + options.timeout()));
    // A little later, so that a broker with the same time-out can name the reason.
    long nanos = Math.max(timeoutNanos(), timeoutNanos() + timeoutNanos() / 100);
    EventLoop.Timer timer = scope.schedule(nanos, expire);
    status.whenComplete((topics, failure) -> timer.cancel());
    if (scope.isClosed()) {
      status.completeExceptionally(new RefusedException("the environment is closed"));
    }
    return status;
  }

  @Override
  public CompletableFuture<Void> createGroup(String topic, String group, StartPosition start) {
    TopicPattern one = TopicPattern.of(TopicPattern.requireTopic(topic));
    SubscribeOptions member = SubscribeOptions.group(group).withStart(start).withCredits(1);
    Reply<Void> future = newReply();
    statusOf(one)
        .whenComplete(
            (topics, failure) -> {
              boolean known =
                  failure == null
                      && topics.stream().anyMatch(each -> each.groups().containsKey(group));
              onLoop(
                  () -> {
                    if (known) {
                      future.settle(null, null);
                    } else {
                      describe(topic, options -> createGroup(one, member, options, future));
                    }
                  });
            });
    return future;
  }

  private void createGroup(
      TopicPattern topic,
      SubscribeOptions member,
      Optional<TopicOptions> options,
      Reply<Void> future) {
    boolean memory = options.isPresent() && options.get().kind() == TopicKind.MEMORY;
    if (memory && !member.start().equals(StartPosition.LATEST)) {
      future.settle(
          null,
          new RefusedException(
              "topic "
                  + topic
                  + " is of kind MEMORY: a group without a member starts there with"
                  + " messages published from now on"));
      return;
    }
    session.whenOpen(
        () -> subscriptions.beginGroup(session.name(), nextNumber++, topic, member, future),
        failure -> future.settle(null, failure));
  }

  @Override
  public CompletableFuture<Void> dropGroup(String topic, String group) {
    Reply<Void> future = newReply();
    submitWhileOpen(new BrokerCommand.DropGroup(topic, group))
        .whenComplete((outcomes, failure) -> finish(future, outcomes, failure));
    return future;
  }

  private static void finish(Reply<Void> future, List<Outcome> outcomes, Throwable failure) {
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
    TopicPattern.requireTopic(topic);
    return publisher.publish(topic, message.requirePublishable());
  }

  @Override
  public CompletableFuture<Subscription> subscribe(
      String pattern, SubscribeOptions wish, Subscriber subscriber) {
    TopicPattern topics = TopicPattern.of(pattern);
    Objects.requireNonNull(wish, "options");
    Objects.requireNonNull(subscriber, "subscriber");
    Reply<Subscription> future = newReply();
    onLoop(
        () ->
            inSession(
                name -> subscriptions.add(name, nextNumber++, topics, wish, subscriber, future),
                failure -> future.settle(null, failure)));
    return future;
  }

  /** On the loop: passes the name of the session to {@code task} once a session is open. */
  void inSession(Consumer<String> task, Consumer<Throwable> otherwise) {
    session.whenOpen(() -> task.accept(session.name()), otherwise::accept);
  }

  /** Any thread. Waits for the subscriber to finish its deliveries, up to the given time. */
  CompletableFuture<Void> unsubscribe(BusSubscription subscription, long patienceNanos) {
    Reply<Void> future = newReply();
    onLoop(() -> subscriptions.end(subscription, patienceNanos, future));
    // A subscriber that unsubscribes in its own call cannot wait for the end of that call.
    return subscription.isCalledHere() ? CompletableFuture.completedFuture(null) : future;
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
    Reply<Message> future = newReply();
    onLoop(
        () ->
            session.whenOpen(
                () -> requests.ask(session.name(), nextNumber++, topic, message, deadline, future),
                failure -> future.settle(null, failure)));
    return future;
  }

  CompletableFuture<Void> answer(ReplyTo replyTo, Message answer) {
    Reply<Void> future = newReply();
    submit(new BrokerCommand.Answer(replyTo, answer))
        .whenComplete((outcomes, failure) -> finish(future, outcomes, failure));
    return future;
  }

  @Override
  public void close() {
    onLoop(() -> beginToClose(timeoutNanos()));
    if (subscriptions.all().stream().noneMatch(BusSubscription::isCalledHere)) {
      closing.await("bus " + options.name(), timeoutNanos() + 2 * LAST_WORDS_NANOS);
    }
  }

  /** Lets every subscriber finish its deliveries, for up to {@code patienceNanos}. */
  private void beginToClose(long patienceNanos) {
    if (closed) {
      closing.overAfter(lastWordsNanos);
      return;
    }
    if (!begunToClose) {
      begunToClose = true;
      subscriptions.endAll("bus was closed", patienceNanos, this::closeNow);
    }
    if (!closed) {
      // At once if the environment is closed: no subscriber can finish any more.
      scope.finishAfter(patienceNanos, this::closeNow);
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
