package io.quorate.core.pubsub.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Receipt;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerConnection;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class PublisherTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  /** Refuses each message after nine seconds, as a broker does that waits for memory. */
  private static class FullBroker implements BrokerConnection {
    final EventLoop loop;

    FullBroker(Environment environment) {
      this.loop = environment.eventLoop("broker");
    }

    @Override
    public CompletableFuture<List<Outcome>> submit(BrokerCommand command) {
      CompletableFuture<List<Outcome>> answer = new CompletableFuture<>();
      if (command instanceof BrokerCommand.Publish) {
        loop.schedule(
            Duration.ofSeconds(9).toNanos(),
            () -> answer.completeExceptionally(new RefusedException("no memory")));
      } else {
        answer.complete(List.of(Outcome.DONE));
      }
      return answer;
    }

    @Override
    public void listen(String session, Listener listener) {}

    @Override
    public void forget(String session) {}

    @Override
    public void close() {}
  }

  /** Stores the first message after six seconds, and has no memory for others. */
  private static final class SlowBroker extends FullBroker {
    private boolean isFull;

    SlowBroker(Environment environment) {
      super(environment);
    }

    @Override
    public CompletableFuture<List<Outcome>> submit(BrokerCommand command, Duration timeout) {
      if (!(command instanceof BrokerCommand.Publish)) {
        return submit(command);
      }
      CompletableFuture<List<Outcome>> answer = new CompletableFuture<>();
      if (isFull) {
        loop.schedule(
            timeout.toNanos() - 1,
            () -> answer.completeExceptionally(new RefusedException("no memory")));
      } else {
        isFull = true;
        loop.schedule(
            Duration.ofSeconds(6).toNanos(),
            () -> answer.complete(List.of(new Outcome.Stored(new Receipt(0, 0, false)))));
      }
      return answer;
    }
  }

  /** Stores each batch after two milliseconds. */
  private static final class SteadyBroker extends FullBroker {
    final List<Integer> batches = new ArrayList<>();

    SteadyBroker(Environment environment) {
      super(environment);
    }

    @Override
    public CompletableFuture<List<Outcome>> submit(BrokerCommand command) {
      if (!(command instanceof BrokerCommand.Publish)) {
        return super.submit(command);
      }
      int count = command.messages().size();
      batches.add(count);
      Outcome stored = new Outcome.Stored(new Receipt(0, 0, false));
      CompletableFuture<List<Outcome>> answer = new CompletableFuture<>();
      loop.schedule(2_000_000, () -> answer.complete(Collections.nCopies(count, stored)));
      return answer;
    }
  }

  @Test
  void callers_that_wait_for_their_receipts_share_one_batch_until_they_stop() {
    try (Simulation simulation = Simulation.seeded(1)) {
      Environment environment = simulation.environment(NodeId.of("a"));
      SteadyBroker broker = new SteadyBroker(environment);
      MessageBus bus = MessageBus.open(environment, broker, BusOptions.defaults());
      List<CompletableFuture<?>> callers = new ArrayList<>();
      for (int i = 0; i < 8; i++) {
        callers.add(publishInTurn(bus, 20 + i));
        simulation.run(Duration.ofNanos(500_000));
      }
      callers.forEach(caller -> simulation.await(caller, Duration.ofMillis(200)));

      assertThat(broker.batches.subList(10, 20)).containsOnly(8);
    }
  }

  private static CompletableFuture<?> publishInTurn(MessageBus bus, int count) {
    CompletableFuture<Receipt> first = bus.publish("jobs", Message.of("job"));
    return count == 1 ? first : first.thenCompose(receipt -> publishInTurn(bus, count - 1));
  }

  @Test
  void a_message_that_has_waited_for_another_one_gives_the_broker_less_time() {
    try (Simulation simulation = Simulation.seeded(1)) {
      MessageBus bus =
          simulation
              .node(
                  NodeId.of("a"),
                  env ->
                      MessageBus.open(
                          env, new SlowBroker(env), BusOptions.defaults().withTimeout(TIMEOUT)))
              .service();
      CompletableFuture<Receipt> first = bus.publish("jobs", Message.of("job"));
      simulation.run(Duration.ofMillis(100));
      CompletableFuture<Receipt> second = bus.publish("jobs", Message.of("job"));
      simulation.run(TIMEOUT);

      assertThat(first).isCompletedWithValue(new Receipt(0, 0, false));
      assertThat(second.handle((receipt, failure) -> failure).getNow(null))
          .isInstanceOf(RefusedException.class)
          .hasMessage("no memory");
    }
  }

  @Test
  void messages_behind_a_refused_one_are_refused_in_time_with_the_same_reason() {
    try (Simulation simulation = Simulation.seeded(1)) {
      MessageBus bus =
          simulation
              .node(
                  NodeId.of("a"),
                  env ->
                      MessageBus.open(
                          env, new FullBroker(env), BusOptions.defaults().withTimeout(TIMEOUT)))
              .service();
      List<String> late = new ArrayList<>();
      List<CompletableFuture<Receipt>> published = new ArrayList<>();
      simulation.every(
          Duration.ofMillis(500),
          () -> {
            long beganNanos = simulation.nowNanos();
            CompletableFuture<Receipt> one = bus.publish("jobs", Message.of("job"));
            published.add(one);
            one.whenComplete((receipt, failure) -> {
              long tookNanos = simulation.nowNanos() - beganNanos;
              if (tookNanos > TIMEOUT.toNanos() || !failure.getMessage().contains("no memory")) {
                late.add(tookNanos + " ns: " + failure);
              }
            });
          });
      simulation.run(Duration.ofMinutes(1));

      assertThat(published.subList(0, 100)).allMatch(CompletableFuture::isCompletedExceptionally);
      assertThat(late).isEmpty();
    }
  }
}
