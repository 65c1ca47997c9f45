package io.quorate.consensus.topic;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.future.AsyncStepLoops;
import io.quorate.core.future.AsyncStepLoops.Step;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCore;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.pubsub.broker.protocol.Refusal;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** Reads and changes topics for an operator. */
record TopicAdminClient(
    Environment environment,
    RaftNode<TopicCommand, TopicResult, TopicMachine> node,
    RaftBroker broker) {
  private static final int PAGE_BYTES = 128 << 10;

  /** The present status of the topics that match {@code pattern}. */
  CompletableFuture<List<TopicStatus>> status(String pattern) {
    return broker.topics(TopicPattern.of(pattern));
  }

  /** As {@link BrokerCore#read}. */
  CompletableFuture<List<BrokerCore.Item>> page(String topic, OptionalInt partition, long from) {
    return node.read(
        machine -> machine.core().read(topic, partition, from, PAGE_BYTES), Read.LOCAL);
  }

  /** As {@link BrokerCore#waitingLetters}, with wall times. */
  CompletableFuture<List<BrokerCore.Letter>> waitingLetters(
      String topic, int partition, long from) {
    return node.read(
        machine ->
            machine.core().waitingLetters(topic, partition, from, PAGE_BYTES).stream()
                .map(machine::inWallTime)
                .toList(),
        Read.LOCAL);
  }

  /** As {@link BrokerCore.Hold#read}. */
  CompletableFuture<List<BrokerCore.Item>> page(
      BrokerCore.Hold hold, String topic, int partition, long from) {
    return node.read(machine -> hold.read(topic, partition, from, PAGE_BYTES), Read.LOCAL);
  }

  /**
   * Passes the delayed messages of {@code topic} to {@code visitor}, in the order of their numbers.
   */
  CompletableFuture<Void> forEachDelayed(String topic, Consumer<BrokerCore.Item> visitor) {
    return repeat(
        0L,
        from ->
            page(topic, OptionalInt.empty(), from)
                .thenApply(page -> {
                  page.forEach(visitor);
                  return page.stream().map(item -> item.sequence() + 1).max(Long::compare);
                }));
  }

  /** Runs {@code command}; fails if a part of it is refused. */
  CompletableFuture<Void> submit(BrokerCommand command) {
    return broker.submit(command).thenAccept(outcomes -> requireDone(command, outcomes));
  }

  /** As {@link #submit}, for a command of a restore. */
  CompletableFuture<Void> load(BrokerCommand command) {
    return command instanceof BrokerCommand.Create
        ? submit(command)
        : broker.load(command).thenAccept(outcomes -> requireDone(command, outcomes));
  }

  static void requireDone(BrokerCommand command, List<Outcome> outcomes) {
    for (Outcome outcome : outcomes) {
      // The options with which the application has created a topic take precedence.
      if (outcome instanceof Outcome.Refused refused
          && !(command instanceof BrokerCommand.Create
              && refused.refusal().code() == Refusal.Code.OTHER_OPTIONS)) {
        throw new RefusedException(refused.refusal().text());
      }
    }
  }

  /** Takes {@code step} after {@code before}, on a thread that may block. */
  <T, R> CompletableFuture<R> then(CompletableFuture<T> before, Step<T, R> step) {
    return AsyncStepLoops.then(environment.callbackExecutor(), before, step);
  }

  /** Passes each result of {@code step} to it again, until the result is empty. */
  <T> CompletableFuture<Void> repeat(T first, Step<T, Optional<T>> step) {
    return AsyncStepLoops.repeat(environment.callbackExecutor(), first, step);
  }

  /** Takes {@code step} for one item after another. */
  <T> CompletableFuture<Void> each(Collection<T> items, Step<T, Void> step) {
    return AsyncStepLoops.each(environment.callbackExecutor(), items, step);
  }
}
