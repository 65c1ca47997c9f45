package io.quorate.core.pubsub;

import static java.time.Duration.ofDays;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.core.wal.WalOptions;
import io.quorate.core.wal.WriteAheadLog;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A durable broker through restarts, deletions and a full disk. */
class BrokerOverTimeTest {
  private static final int MIB = 1 << 20;
  private static final Message LARGE = Message.of(new byte[100_000]);
  private static final TopicOptions HALF_AN_HOUR =
      TopicOptions.of(TopicKind.DURABLE)
          .withPartitions(1)
          .withOverflow(Overflow.DROP_OLDEST)
          .withRetention(Retention.defaults().withMaxAge(ofMinutes(30)).withMaxBytes(1L << 30));

  private final Simulation simulation =
      Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private final SimNode<CompletableFuture<MessageBus>> node =
      simulation.node(NodeId.of("a"), BrokerOverTimeTest::open);

  BrokerOverTimeTest() {
    await(bus().create("t", HALF_AN_HOUR));
  }

  private static CompletableFuture<MessageBus> open(Environment environment) {
    WalOptions options = WalOptions.of("test").withSegmentBytes(MIB);
    return WriteAheadLog.open(environment, "wal", environment.eventLoop("wal"), options)
        .thenCompose(log -> Broker.openDurable(environment, "main", log, 1, 64 * MIB))
        .thenApply(broker -> MessageBus.open(environment, broker, BusOptions.defaults()));
  }

  private <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, ofMinutes(2));
  }

  private MessageBus bus() {
    return await(node.service());
  }

  private void publish(int messages) {
    for (int i = 0; i < messages; i++) {
      await(bus().publish("t", LARGE));
    }
  }

  private void restartAfter(Duration downtime) {
    node.stop();
    simulation.run(downtime);
    node.restart();
    await(bus().ready());
  }

  private long stored() {
    return await(bus().topics("t")).get(0).partitions().get(0).messages();
  }

  private long diskBytes() {
    return node.disk().paths().stream().mapToLong(path -> node.disk().visible(path).length).sum();
  }

  @Test
  void a_short_restart_after_a_long_outage_keeps_young_messages() {
    restartAfter(ofHours(12));
    publish(3);
    restartAfter(ofSeconds(1));

    assertThat(stored()).isEqualTo(3);
  }

  @Test
  void a_downtime_of_less_than_an_hour_counts_as_age() {
    restartAfter(ofHours(12));
    publish(3);
    restartAfter(ofMinutes(20));
    assertThat(stored()).isEqualTo(3);
    restartAfter(ofMinutes(20));

    assertThat(stored()).isZero();
  }

  @Test
  void a_clock_that_is_a_month_ahead_deletes_no_message_of_a_short_retention() {
    publish(3);
    node.clock().jumpWall(ofDays(30));
    restartAfter(ofSeconds(1));

    assertThat(stored()).isEqualTo(3);
  }

  @Test
  void the_space_of_expired_messages_comes_back_without_further_writes() {
    publish(200);
    assertThat(diskBytes()).isGreaterThan(20_000_000);

    simulation.run(ofMinutes(35));

    assertThat(diskBytes()).isLessThan(11 * MIB);
  }

  @Test
  void a_full_disk_accepts_a_lower_limit_and_then_messages_again() {
    node.disk().capacityBytes(40 * MIB);
    assertThatThrownBy(() -> publish(400)).hasMessageContaining("lower its retention");

    await(
        bus()
            .change(
                "t", HALF_AN_HOUR.withRetention(HALF_AN_HOUR.retention().withMaxBytes(6 * MIB))));
    assertThat(stored()).isEqualTo(6 * MIB / LARGE.sizeBytes());
    simulation.run(ofSeconds(10));

    publish(600);
  }

  @Test
  void a_disk_that_other_files_have_filled_recovers_after_a_deletion() {
    publish(100);
    node.disk().freeBytes(0);
    assertThatThrownBy(() -> publish(100)).hasMessageContaining("no room");

    await(bus().delete("t"));
    simulation.run(ofSeconds(30));
    await(bus().create("t", HALF_AN_HOUR));
    publish(10);

    assertThat(stored()).isEqualTo(10);
  }

  @Test
  void no_snapshot_begins_that_would_use_up_the_room_for_a_smaller_one() {
    publish(200);
    node.disk().freeBytes(12 * MIB);
    assertThatThrownBy(() -> publish(100)).hasMessageContaining("lower its retention");
    keepAtMost(160);
    simulation.run(ofSeconds(30));

    keepAtMost(60);
    simulation.run(ofSeconds(30));
    publish(10);

    assertThat(stored()).isEqualTo(60);
  }

  private void keepAtMost(int messages) {
    await(
        bus()
            .change(
                "t",
                HALF_AN_HOUR.withRetention(HALF_AN_HOUR.retention().withMaxMessages(messages))));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void closing_waits_for_acknowledgements_by_hand_for_up_to_the_time_out(boolean wholeBus) {
    List<Delivery> jobs = new ArrayList<>();
    SubscribeOptions byHand = SubscribeOptions.group("g").acknowledgedByHand();
    Subscription closing = await(bus().subscribe("t", byHand, jobs::add));
    publish(2);
    simulation.run(ofSeconds(1));

    if (wholeBus) {
      bus().close();
    } else {
      closing.close();
    }
    simulation.run(ofSeconds(9));
    await(jobs.get(0).ack());
    simulation.run(ofSeconds(2));

    CompletableFuture<Void> late = jobs.get(1).ack();
    simulation.run(ofSeconds(1));
    assertThat(late).isCompletedExceptionally();
  }

  @Test
  void drain_waits_for_acknowledgements_by_hand_for_up_to_its_patience() {
    List<Delivery> jobs = new ArrayList<>();
    SubscribeOptions byHand = SubscribeOptions.group("g").acknowledgedByHand();
    Subscription patient = await(bus().subscribe("t", byHand, jobs::add));
    publish(2);
    simulation.run(ofSeconds(1));

    CompletableFuture<Void> drained = patient.drain(ofSeconds(20));
    simulation.run(ofSeconds(5));
    await(jobs.get(0).ack());
    assertThat(drained).isNotDone();
    await(jobs.get(1).ack());
    simulation.await(drained, ofSeconds(1));

    Subscription next = await(bus().subscribe("t", byHand, jobs::add));
    publish(1);
    simulation.run(ofSeconds(1));
    simulation.await(next.drain(ofSeconds(2)), ofSeconds(3));
    assertThat(jobs).extracting(Delivery::sequence).containsExactly(0L, 1L, 2L);
  }
}
