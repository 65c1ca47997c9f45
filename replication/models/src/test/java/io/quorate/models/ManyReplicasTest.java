package io.quorate.models;

import static io.quorate.models.Replicas.MODEL;
import static io.quorate.models.Replicas.content;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class ManyReplicasTest {
  private static final List<String> ZONES = List.of("eu", "us", "ap");

  private static List<String> names(int count, List<String> zones) {
    return IntStream.range(0, count)
        .mapToObj(i -> zones.get(i % zones.size()) + "-" + (100 + i))
        .toList();
  }

  /** The bytes that have crossed each long link so far. */
  private static Map<String, Long> sent(Replicas all, List<String> zones) {
    Map<String, Long> sent = new TreeMap<>();
    for (String from : zones) {
      zones.stream()
          .filter(to -> !to.equals(from))
          .forEach(to -> sent.put(from + ">" + to, all.sim.network().sentBytes(from, to)));
    }
    return sent;
  }

  /** Releases a version at once; returns the bytes that each long link has carried. */
  private static Map<String, Long> bytesOfRelease(
      Replicas all, List<String> zones, String word, int bytes) {
    Map<String, Long> before = sent(all, zones);
    all.await(all.first().publish(MODEL, word, content(word, bytes)));
    all.await(all.first().release(MODEL, word, ReleaseOptions.defaults().withSteps()));
    all.run(1);
    assertThat(all.running()).allMatch(name -> all.status(name).serving().get().equals(word));
    Map<String, Long> after = sent(all, zones);
    after.replaceAll((link, count) -> count - before.get(link));
    System.out.println("a version of " + bytes + " bytes, with all other traffic: " + after);
    return after;
  }

  @Test
  @Tag("slow")
  void one_node_fetches_for_a_zone_that_got_no_copy() {
    List<String> zones = List.of("eu", "us", "ap", "sa", "af");
    try (Replicas all = new Replicas(1, names(15, zones), RegistryOptions.defaults())) {
      int bytes = 1 << 20;
      assertThat(Collections.max(bytesOfRelease(all, zones, "one", bytes).values()))
          .isBetween((long) bytes, bytes * 3L / 2);
    }
  }

  @Test
  @Tag("campaign")
  @Timeout(2_400)
  void two_hundred_replicas_in_three_zones() {
    int count = 200;
    // The other traffic varies between releases, so the baseline is the same release in a twin.
    Map<String, Long> usual;
    try (Replicas twin = onThreeContinents(count)) {
      usual = bytesOfRelease(twin, ZONES, "two", 100);
    }
    try (Replicas all = onThreeContinents(count)) {
      // The simulated disks are in the heap, so the version is small beside the other traffic.
      int bytes = 1 << 20;

      Map<String, Long> more = bytesOfRelease(all, ZONES, "two", bytes);
      more.replaceAll((link, sent) -> sent - usual.get(link));
      assertThat(Collections.max(more.values())).isBetween((long) bytes, 2L * bytes);
      note(all, "bytes beyond the other traffic: " + more);

      // One call a second for each replica: none of them could judge a version alone.
      all.traffic(count);
      all.publish("flaky");
      Throwable failure = all.failureOf(all.first().release(MODEL, "flaky"));
      note(all, failure + " " + all.answers);
      assertThat(failure)
          .isInstanceOf(RolledBackException.class)
          .hasMessageContaining(", against 0 of");

      all.node(all.running().get(count / 2)).crash();
      all.publish("three");
      all.await(all.first().release(MODEL, "three", ReleaseOptions.defaults().withSteps(25, 50)));
      all.run(1);
      note(all, "released " + all.answers);

      List<String> region = all.running().stream().filter(name -> name.startsWith("eu-")).toList();
      all.cutOff(region);
      all.run(2);
      assertThat(region).allMatch(name -> all.predict(name).equals("three"));
      region.forEach(name -> all.node(name).crash());
      region.forEach(name -> all.node(name).restart());
      // A member waits 3 s for the catalog, since its own copy may name a version that was rolled
      // back.
      all.run(3 + 2);
      assertThat(all.running()).allMatch(name -> all.predict(name).equals("three"));
      note(all, "restarted " + all.answers);
      assertThat(all.answers).doesNotContainKey("failed");
    }
  }

  private static Replicas onThreeContinents(int count) {
    Replicas all = new Replicas(1, names(count, ZONES), RegistryOptions.defaults());
    all.sim
        .network()
        .roundTrip("eu", "us", Duration.ofMillis(80))
        .roundTrip("us", "ap", Duration.ofMillis(150))
        .roundTrip("eu", "ap", Duration.ofMillis(220));
    note(all, "ready");
    bytesOfRelease(all, ZONES, "one", 100);
    return all;
  }

  private static void note(Replicas all, String text) {
    System.out.printf(
        "%d s, %,d events: %s%n", all.sim.nowNanos() / 1_000_000_000, all.sim.eventCount(), text);
  }
}
