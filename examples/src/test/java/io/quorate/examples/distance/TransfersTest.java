package io.quorate.examples.distance;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.sim.DiskOptions;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Bulk transfers fill a link of any length, and send their data once. */
class TransfersTest {
  @TestFactory
  @Tag("campaign")
  Stream<DynamicTest> each_transfer_uses_most_of_the_link() {
    return Arrays.stream(Subject.values())
        .filter(subject -> subject != Subject.LATENCIES)
        .flatMap(subject ->
            IntStream.of(1, 150, 300)
                .mapToObj(millis ->
                    DynamicTest.dynamicTest(
                        subject.label() + " over " + millis + " ms",
                        () -> check(subject, Layout.link(100, millis)))));
  }

  @Test
  @Tag("slow")
  void gradients_reach_the_rate_of_a_long_link_within_seconds() {
    Layout layout = Layout.link(20, 300);
    try (World world = new SimulatedWorld(Subject.GRADIENTS, layout)) {
      // The bytes alone take eight seconds.
      assertThat(Measurement.of(world, Subject.GRADIENTS, layout).seconds()).isLessThan(16);
    }
  }

  @Test
  void a_checkpoint_fills_a_long_link() {
    check(Subject.CHECKPOINT, Layout.link(100, 300));
  }

  @Test
  void a_transfer_between_near_regions_adds_less_than_a_third_to_a_round_trip() {
    Layout layout = Layout.link(40, 40);
    try (World world = new SimulatedWorld(Subject.CHECKPOINT, layout)) {
      Measurement measured = Measurement.of(world, Subject.CHECKPOINT, layout);
      checkLink(measured);
      assertThat(measured.beside().echoMedian()).isLessThan(1.3 * measured.usual().echoMedian());
    }
  }

  @Test
  @Tag("slow")
  void hints_for_a_slow_disk_fill_a_short_link_without_a_queue() {
    Layout layout = Layout.link(100, 1);
    DiskOptions disk = DiskOptions.defaults().withSlowSync(0);
    DiskOptions slow = disk.withLatency(disk.read(), disk.write(), Duration.ofMillis(10));
    // The times of syncs are random, and the median write of one run varies by a quarter.
    double besideMillis = 0;
    double usualMillis = 0;
    for (int seed = 1; seed <= 4; seed++) {
      try (World world = new SimulatedWorld(Subject.HINTS, layout, slow, seed)) {
        Measurement measured = Measurement.of(world, Subject.HINTS, layout);
        checkLink(measured);
        besideMillis += measured.beside().writeMedian();
        usualMillis += measured.usual().writeMedian();
      }
    }
    assertThat(besideMillis).isLessThan(2 * usualMillis);
  }

  @ParameterizedTest
  @Tag("campaign")
  @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "LATENCIES")
  void a_transfer_continues_after_an_outage(Subject subject) {
    Layout layout = Layout.link(20, 300);
    long bytes = 30_000_000;
    try (SimulatedWorld world = new SimulatedWorld(subject, layout)) {
      Measurement.prepare(world, subject, bytes / Site.VALUE_BYTES);
      long before = world.sentBytes();
      CompletableFuture<Long> arrived = Measurement.begin(world, subject, bytes).get();
      world.until(() -> world.sentBytes() - before > bytes * 6 / 10);
      world.interrupt(Layout.C, Duration.ofSeconds(4));
      long healedNanos = world.nowNanos();
      world.until(arrived::isDone);
      assertThat(arrived).isCompleted();
      // A worker that joins again has lost its replica, and fetches the model a second time.
      long modelBytes = subject == Subject.GRADIENTS ? bytes / (1 + Site.STEPS) : 0;
      assertThat(world.sentBytes() - before - modelBytes).isLessThan(bytes * 3 / 2);
      // The remaining bytes alone take five seconds.
      assertThat(Duration.ofNanos(world.nowNanos() - healedNanos))
          .isLessThan(Duration.ofSeconds(20));
    }
  }

  @Test
  void the_fetch_of_a_checkpoint_continues_after_an_outage() {
    int bytes = 10_000_000;
    try (Simulation sim = Simulation.of(SimulationOptions.seeded(1).withBuggify(false))) {
      SimulatedWorld.arrange(sim, Layout.link(20, 300));
      CheckpointOptions options = CheckpointOptions.in("checkpoints");
      Environment near = sim.environment(Layout.A);
      Environment far = sim.environment(Layout.C);
      CheckpointStore alone = CheckpointStore.open(near, options);
      sim.await(
          alone.save(1, Map.of(), Map.of("w", ShardSource.of(new byte[bytes])), SaveProgress.NONE),
          World.LIMIT);
      sim.await(alone.shutdown(), World.LIMIT);
      CheckpointStore.open(near, options.withPeers(List.of(Layout.C), 1));
      var latest = CheckpointStore.open(far, options.withPeers(List.of(Layout.A), 1)).latest();
      sim.runUntil(() -> sim.network().sentBytes() > bytes * 6 / 10, World.LIMIT);
      assertThat(latest).isNotDone();

      sim.network().isolate(Layout.C);
      sim.run(Duration.ofSeconds(4));
      sim.network().heal();

      assertThat(sim.await(latest, World.LIMIT)).isPresent();
      assertThat(sim.network().sentBytes()).isLessThan(bytes * 3 / 2);
    }
  }

  private static void check(Subject subject, Layout layout) {
    try (World world = new SimulatedWorld(subject, layout)) {
      check(Measurement.of(world, subject, layout));
    }
  }

  private static void checkLink(Measurement measured) {

    assertThat(measured.share()).as("%s", measured).isGreaterThan(0.7);
    assertThat(measured.traffic()).as("%s", measured).isLessThan(1.25);
    assertThat(measured.beside().echoMedian()).isLessThan(2 * measured.usual().echoMean());
  }

  private static void check(Measurement measured) {
    checkLink(measured);
    Measurement.Times beside = measured.beside();
    Measurement.Times usual = measured.usual();
    assertThat(beside.writeMedian()).isLessThan(2 * usual.writeMedian());
    // On a short link, the rare stalls of the simulated network dominate the mean.
    if (usual.echoMean() > 100) {
      assertThat(beside.echoMean()).isLessThan(2 * usual.echoMean());
      assertThat(beside.writeMean()).isLessThan(2 * usual.writeMean());
    }
  }
}
