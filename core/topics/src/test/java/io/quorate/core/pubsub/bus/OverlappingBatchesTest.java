package io.quorate.core.pubsub.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Receipt;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerConnection;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.pubsub.host.WindowedBroker;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class OverlappingBatchesTest {
  private static final Duration SOON = Duration.ofMillis(50);

  /** Fills a batch of a new bus. */
  private static final Message LARGE = Message.of(new byte[100_000]);

  private record Submitted(BrokerCommand command, CompletableFuture<List<Outcome>> answer) {
    void store() {
      Outcome stored = new Outcome.Stored(new Receipt(0, 0, false));
      answer.complete(Collections.nCopies(command.messages().size(), stored));
    }
  }

  /** Leaves the answers to batches to the test. */
  private final class ManualBroker implements BrokerConnection, WindowedBroker {
    @Override
    public CompletableFuture<List<Outcome>> submit(BrokerCommand command) {
      if (command.messages().isEmpty()) {
        return CompletableFuture.completedFuture(List.of(Outcome.DONE));
      }
      Submitted batch = new Submitted(command, new CompletableFuture<>());
      batches.add(batch);
      return batch.answer;
    }

    @Override
    public long windowBytes() {
      return 250_000;
    }

    @Override
    public void listen(String session, Listener listener) {}

    @Override
    public void forget(String session) {}

    @Override
    public void close() {}
  }

  private final Simulation simulation = Simulation.seeded(1);
  private final List<Submitted> batches = new ArrayList<>();
  private final List<Integer> ended = new ArrayList<>();
  private final MessageBus bus =
      MessageBus.open(
          simulation.environment(NodeId.of("a")), new ManualBroker(), BusOptions.defaults());

  @AfterEach
  void close() {
    simulation.close();
  }

  private void publish(TopicKind kind, Message... messages) {
    simulation.await(bus.create("t", TopicOptions.of(kind)), Duration.ofSeconds(1));
    for (int i = 0; i < messages.length; i++) {
      int number = i;
      bus.publish("t", messages[i]).whenComplete((receipt, failure) -> ended.add(number));
    }
    simulation.run(SOON);
  }

  @Test
  void full_batches_overlap_until_the_window_is_full() {
    publish(TopicKind.DURABLE, LARGE, LARGE, LARGE, LARGE, LARGE);

    assertThat(batches).hasSize(3);
  }

  @Test
  void futures_complete_in_the_order_of_publishing_even_if_the_answers_do_not() {
    publish(TopicKind.DURABLE, LARGE, LARGE, LARGE);
    batches.get(2).store();
    batches.get(1).answer.completeExceptionally(new IndeterminateException("no answer"));
    simulation.run(SOON);
    assertThat(ended).isEmpty();

    batches.get(0).store();
    simulation.run(SOON);

    assertThat(ended).containsExactly(0, 1, 2);
    assertThat(batches).hasSize(3);
  }

  @Test
  void no_batch_overtakes_one_that_is_sent_again() {
    publish(TopicKind.DEDUP, LARGE, LARGE);
    batches.get(0).answer.completeExceptionally(new IndeterminateException("no answer"));
    simulation.run(SOON);

    assertThat(batches).hasSize(2).allMatch(each -> each.command == batches.get(0).command);
  }

  @Test
  void no_batch_overtakes_messages_for_later() {
    publish(TopicKind.DURABLE, LARGE.withDeliverAt(Instant.EPOCH), LARGE);

    assertThat(batches).hasSize(1);
  }
}
