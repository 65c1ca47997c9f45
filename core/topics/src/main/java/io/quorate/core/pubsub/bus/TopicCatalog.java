package io.quorate.core.pubsub.bus;

import io.quorate.core.EventLoop;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerConnection;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.pubsub.broker.protocol.Refusal;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates, changes, lists and deletes the topics and groups of a bus, and caches the options of
 * topics. Thread-safe, unless a method is for the loop.
 */
final class TopicCatalog {
  private static final Logger log = LoggerFactory.getLogger(BrokerBus.class);
  private static final int MAX_DESCRIBED = 10_000;

  private final BrokerBus bus;
  private final BrokerConnection broker;
  private final BusOptions options;
  private final TopicKindCache kinds;

  /** Cached options by topic; owned by the loop. Outdated until the next session at most. */
  private final Map<String, TopicOptions> described = new HashMap<>();

  TopicCatalog(BrokerBus bus, BrokerConnection broker, BusOptions options, TopicKindCache kinds) {
    this.bus = bus;
    this.broker = broker;
    this.options = options;
    this.kinds = kinds;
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
    bus.submit(new BrokerCommand.Describe(topic))
        .whenComplete((outcomes, failure) -> {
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

  /** On the loop: drops all cached options, since the session is over. */
  void forgetAll() {
    described.clear();
  }

  private CompletableFuture<List<Outcome>> submitWhileOpen(BrokerCommand command) {
    return bus.isClosed() ? refusedAsClosed() : bus.submit(command);
  }

  private static <T> CompletableFuture<T> refusedAsClosed() {
    return CompletableFuture.failedFuture(new RefusedException("bus is closed"));
  }

  CompletableFuture<Void> create(String topic, TopicOptions topicOptions) {
    ReplyFuture<Void> future = bus.newReply();
    submitWhileOpen(new BrokerCommand.Create(topic, topicOptions))
        .whenComplete((outcomes, failure) -> {
          if (failure == null && outcomes.get(0) == Outcome.DONE) {
            kinds.put(topic, topicOptions.kind());
            know(topic, topicOptions);
            checkDeadLetters(topic, topicOptions);
          } else if (failure == null
              && outcomes.get(0) instanceof Outcome.Refused refused
              && refused.refusal().code() == Refusal.Code.OTHER_OPTIONS) {
            acceptChanged(topic, topicOptions, refused, future);
            return;
          }
          BrokerBus.finish(future, outcomes, failure);
        });
    return future;
  }

  /** Accepts an existing topic that differs from {@code wish} only in options that can change. */
  private void acceptChanged(
      String topic, TopicOptions wish, Outcome.Refused refusal, ReplyFuture<Void> future) {
    bus.submit(new BrokerCommand.Describe(topic))
        .whenComplete((outcomes, failure) -> {
          if (failure != null || !(outcomes.get(0) instanceof Outcome.Described found)) {
            BrokerBus.finish(future, outcomes, failure);
          } else if (found.options().kind() != wish.kind()
              || found.options().partitions() != wish.partitions()
              || found.options().retention().compacted() != wish.retention().compacted()) {
            future.settle(null, refusal.refusal().toException());
          } else {
            log.warn(
                "the topic exists and keeps its options; call change to apply others topic={}"
                    + " options={} requested={}",
                topic,
                found.options(),
                wish);
            kinds.put(topic, wish.kind());
            know(topic, found.options());
            future.settle(null, null);
          }
        });
  }

  CompletableFuture<Void> change(String topic, TopicOptions wish) {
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

  CompletableFuture<Void> delete(String topic) {
    return since02(new BrokerCommand.Delete(topic), topic);
  }

  /**
   * Submits a command that older brokers do not support: they do not report their topics either.
   */
  private CompletableFuture<Void> since02(BrokerCommand command, String topic) {
    ReplyFuture<Void> future = bus.newReply();
    statusOf(TopicPattern.of(topic))
        .whenComplete((topics, unable) -> {
          if (unable != null) {
            future.settle(null, BrokerBus.problem(unable));
            return;
          }
          bus.submit(command)
              .whenComplete((outcomes, failure) -> {
                forget(topic);
                if (failure == null
                    && outcomes.get(0) == Outcome.DONE
                    && command instanceof BrokerCommand.Change change) {
                  checkDeadLetters(topic, change.options());
                }
                BrokerBus.finish(future, outcomes, failure);
              });
        });
    return future;
  }

  /** On the loop: drops the cached options of {@code topic}, which may have changed. */
  void forget(String topic) {
    described.remove(topic);
    kinds.remove(topic);
  }

  /** Asks the broker, whose own time-out may be longer than that of the bus. */
  CompletableFuture<List<TopicStatus>> statusOf(TopicPattern pattern) {
    if (bus.isClosed()) {
      return refusedAsClosed();
    }
    CompletableFuture<List<TopicStatus>> status = broker.topics(pattern).copy();
    Runnable expire =
        () ->
            status.completeExceptionally(
                new RefusedException(
                    "the broker has not listed its topics within " + options.timeout()));
    // A little later, so that a broker with the same time-out can name the reason.
    long nanos = Math.max(bus.timeoutNanos(), bus.timeoutNanos() + bus.timeoutNanos() / 100);
    EventLoop.Timer timer = bus.scope().schedule(nanos, expire);
    status.whenComplete((topics, failure) -> timer.cancel());
    if (bus.scope().isClosed()) {
      status.completeExceptionally(new RefusedException("the environment is closed"));
    }
    return status;
  }

  CompletableFuture<Void> createGroup(String topic, String group, StartPosition start) {
    TopicPattern one = TopicPattern.of(TopicPattern.requireTopic(topic));
    SubscribeOptions member = SubscribeOptions.group(group).withStart(start).withCredits(1);
    ReplyFuture<Void> future = bus.newReply();
    statusOf(one)
        .whenComplete((topics, failure) -> {
          boolean known =
              failure == null && topics.stream().anyMatch(each -> each.groups().containsKey(group));
          bus.onLoop(() -> {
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
      ReplyFuture<Void> future) {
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
    bus.inSession(
        session -> bus.subscriptions().beginGroup(session, bus.newNumber(), topic, member, future),
        failure -> future.settle(null, failure));
  }

  CompletableFuture<Void> dropGroup(String topic, String group) {
    ReplyFuture<Void> future = bus.newReply();
    submitWhileOpen(new BrokerCommand.DropGroup(topic, group))
        .whenComplete((outcomes, failure) -> BrokerBus.finish(future, outcomes, failure));
    return future;
  }
}
