package io.quorate.models;

import static io.quorate.models.Replicas.MEMBERS;
import static io.quorate.models.Replicas.MODEL;
import static io.quorate.models.Replicas.content;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Remote replicas around three members, without an operator. */
@Tag("slow")
class FleetTest {
  private static final ReleaseOptions AT_ONCE = ReleaseOptions.defaults().withSteps();

  int size() {
    return 20;
  }

  private Replicas serving() {
    Replicas all = Replicas.fleet(1, size());
    all.release("one");
    all.until(() -> serve(all, "one"));
    return all;
  }

  private static boolean serve(Replicas all, String version) {
    return all.pods().stream()
        .allMatch(
            name -> all.isReady(name) && all.status(name).serving().equals(Optional.of(version)));
  }

  private void print(String format, Object... values) {
    System.out.println(size() + " replicas: " + format.formatted(values));
  }

  @Test
  void all_replicas_are_replaced_during_a_release_and_no_call_fails() {
    try (Replicas all = serving()) {
      Environment caller = all.sim.node(NodeId.of("caller"), environment -> environment).service();
      ReplicaResolver resolver = ReplicaResolver.open(caller, all.initialMembers, MODEL);
      all.await(resolver.ready());
      all.sim.every(
          Duration.ofMillis(500),
          () ->
              assertThat(resolver.resolve())
                  .hasSizeBetween(15, 20)
                  .allMatch(replica -> all.isReady(replica.target())));
      all.traffic(Math.max(50, size() / 2));
      all.publish("two");
      CompletableFuture<Void> release =
          all.first()
              .release(
                  MODEL, "two", ReleaseOptions.defaults().withStepTime(Duration.ofSeconds(40)));
      List<String> former = all.pods();
      for (String name : former) {
        all.join(1);
        all.retire(name);
        all.sim.run(Duration.ofMinutes(2).dividedBy(size()));
      }
      assertThat(release).isNotDone();
      all.await(release);
      all.run(20);

      assertThat(serve(all, "two")).isTrue();
      assertThat(former).noneMatch(name -> all.node(name).isRunning());
      assertThat(all.answers).containsOnlyKeys("one", "two");
      assertThat(
              all.cluster(MEMBERS.get(0)).coordination().node().status().configuration().members())
          .map(NodeId::value)
          .isEqualTo(MEMBERS);
      print("replaced during a release, answers %s", all.answers);
    }
  }

  @Test
  void an_idle_replica_costs_under_500_bytes_a_second() {
    try (Replicas none = Replicas.fleet(1, 0);
        Replicas all = serving()) {
      long each = (bytesPerSecond(all) - bytesPerSecond(none)) / size();
      print("%d bytes a second for each", each);
      assertThat(each).isBetween(10L, 499L);
    }
  }

  private static long bytesPerSecond(Replicas all) {
    all.run(10);
    long before = all.sim.network().sentBytes();
    all.run(30);
    return (all.sim.network().sentBytes() - before) / 30;
  }

  @Test
  void a_file_reaches_all_replicas_within_twenty_copy_times() {
    try (Replicas all = serving()) {
      int bytes = 300_000;
      int copySeconds = 2;
      all.await(all.first().publish(MODEL, "two", content("two", bytes)));
      // The file is small because all simulated disks share one heap. On a port this slow, the
      // driver's heartbeats would dominate.
      String driver = all.report(MEMBERS.get(0)).text("releasing");
      all.running().stream()
          .filter(name -> !name.equals(driver))
          .forEach(name -> all.sim.network().bandwidth(NodeId.of(name), 8L * bytes / copySeconds));

      CompletableFuture<Void> release = all.first().release(MODEL, "two", AT_ONCE);
      all.sim.at(Duration.ofSeconds(20 * copySeconds), () -> assertThat(release).isDone());
      double copyTimes = all.until(() -> serve(all, "two")) / copySeconds;

      all.await(release);
      print("a release takes %.1f copy times", copyTimes);
      assertThat(copyTimes).isBetween(2.0, 20.0);
    }
  }

  @ParameterizedTest
  @CsvSource({"fatal, false", "deadly, false", "deadly, true"})
  void a_version_that_ends_the_process_stops_two_replicas(String word, boolean callersPause) {
    try (Replicas all = serving()) {
      all.traffic(size());
      all.run(10);
      all.paused = callersPause;
      all.run(5);
      all.publish(word);

      assertThat(all.failureOf(all.first().release(MODEL, word)))
          .hasMessageContaining("2 processes ended");
      all.paused = false;
      all.run(10);

      assertThat(all.crashes).isEqualTo(2);
      assertThat(serve(all, "one")).isTrue();
    }
  }

  @Test
  void replicas_serve_and_new_ones_become_ready_while_all_members_are_down() {
    try (Replicas all = serving()) {
      all.traffic(20);
      MEMBERS.forEach(name -> all.node(name).crash());
      List<NodeId> holders = all.pods().stream().map(NodeId::of).toList();
      List<String> added = all.join(size() / 10);
      all.run(60);
      assertThat(added).as("without a name that leads to peers").noneMatch(all::isReady);

      all.sim.network().name(Replicas.PEERS, holders);
      all.run(30);
      assertThat(added).allMatch(name -> all.isReady(name) && all.predict(name).equals("one"));
      all.run(510);

      MEMBERS.forEach(name -> all.node(name).restart());
      MEMBERS.forEach(name -> all.await(all.cluster(name).ready()));
      all.publish("two");
      all.await(all.first().release(MODEL, "two", AT_ONCE));
      all.until(() -> serve(all, "two"));
      assertThat(all.answers).containsKey("one").doesNotContainKey("failed");
    }
  }
}
