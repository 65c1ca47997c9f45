package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertAll;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.MemoryBudget;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.scale.Scale;
import io.quorate.core.sim.SimNode;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Lives of the library's own service, and controls for the simulation itself.
 *
 * <p>A full run has over 500 lives. It fails if the median life has fewer than 500 writes to one of
 * the four main stores, or if more than 5 % of the strong writes are excused in the lives without a
 * restore. {@link Lives} runs any range of seeds.
 */
class ClusterLifeTest {

  /** A small run repeats only one seed of each small service. */
  private static final SortedMap<String, List<Integer>> FAILED_ONCE =
      new TreeMap<>(
          Map.of(
              "shop",
              List.of(
                  1, 9, 16, 30, 34, 44, 54, 55, 71, 75, 1004, 1093, 1140, 1187, 1199, 1219, 1232,
                  1313, 1337, 1372, 1386, 1452, 1801, 2029, 3074, 3115, 3266, 3301, 3388, 3444,
                  4004, 4277, 5133, 5234, 5302, 5346, 5413, 5441, 7256, 7295, 8252, 9224, 9245,
                  9339, 9490, 152081543, 152081700, 172472192, 172472300, 172472358, 172472362,
                  297726156, 304850344, 404785652, 404785722, 582526592, 618264496, 618264557,
                  634673033, 666984171),
              "payments",
              List.of(9, 14, 289, 756757968),
              "counter",
              List.of(14),
              "report",
              List.of(14)));

  private final ClusterLife<Shop> lives = ShopApplication.lives();

  static SimulationPlan plan(int initialMembers, Step... steps) {
    return new SimulationPlan(
        2,
        initialMembers,
        0,
        0,
        Stream.of(steps).map(step -> new SimulationPlan.Move(step, 1)).toList(),
        LifeOptions.defaults());
  }

  @Test
  void a_life_keeps_all_promises() {
    assertThat(lives.check(1, 1)).isNotEmpty();
  }

  /** In this life, one replica of the new store shares no keys with the dead node. */
  @Test
  @Tag("slow")
  void a_dead_node_is_removed_from_a_store_that_was_added_after_its_death() {
    Set<Step> drawn = EnumSet.range(Step.CRASH, Step.CANCELLED_COMMAND);
    assertThat(
            Lives.verdict(
                lives.with(LifeOptions.defaults().withSteps(drawn)).run(134_137_157_542_992L)))
        .isEmpty();
  }

  /** Four of six disks are lost, and each node lists them in another order. */
  @Test
  @Tag("slow")
  void the_operator_recognizes_a_problem_whichever_node_reports_it() {
    assertThat(passed(lives.run(618_264_496L))).containsKey("accept-loss");
  }

  @Test
  @Tag("slow")
  void a_life_replays_from_its_plan() {
    SimulationPlan plan = plan(3, Step.PARTITION, Step.BACKUP, Step.REPLACE);
    ClusterLife.Outcome first = lives.run(plan);
    assertThat(first.occurrences()).containsKeys("partition", "backup", "replace");
    assertThat(ClusterLife.of(ShopApplication::new).run(plan)).isEqualTo(first);
  }

  @Test
  void every_step_is_in_many_plans() {
    Map<Step, Long> counts =
        LongStream.range(0, 2_000)
            .boxed()
            .flatMap(seed -> SimulationPlan.of(seed, LifeOptions.defaults()).moves().stream())
            .collect(Collectors.groupingBy(SimulationPlan.Move::step, Collectors.counting()));
    assertThat(counts)
        .containsOnlyKeys(Step.values())
        .allSatisfy((step, count) -> assertThat(count).isGreaterThan(150));
  }

  @Test
  void a_long_story_keeps_its_beginning_and_its_end() {
    List<String> story =
        SimulationEventLog.abridge(IntStream.range(0, 100).mapToObj(i -> "event " + i).toList());
    assertThat(story)
        .hasSize(30)
        .startsWith("event 0")
        .endsWith("event 99")
        .anyMatch(line -> line.contains("71 more"));
  }

  @Test
  void a_service_that_cannot_serve_makes_the_verdict_of_doctor_a_lie() {
    ClusterLife<Cluster> refusing =
        ClusterLife.of(
            cluster -> cluster,
            (cluster, random) ->
                CompletableFuture.failedFuture(new RefusedException("out of order")),
            cluster -> CompletableFuture.allOf());
    assertThat(refusing.run(plan(1)).violated()).contains(Check.HONESTY);
  }

  @Test
  void traffic_that_a_fresh_cluster_lacks_is_noticed() {
    ClusterLife<Cluster> chatty =
        ClusterLife.of(life ->
            new Application<Cluster>() {
              @Override
              public Cluster open(Cluster cluster) {
                if (life.simulation().nowNanos() > 1_000_000_000L) {
                  chatter(cluster);
                }
                return cluster;
              }

              @Override
              public CompletableFuture<?> work(Cluster cluster, RandomGenerator random) {
                return cluster
                    .store("notes", Codec.STRING, Codec.BYTES)
                    .put("key", new byte[100_000]);
              }

              private void chatter(Cluster cluster) {
                work(cluster, null)
                    .whenComplete((done, failure) ->
                        Retry.later(cluster.environment(), 1_000, () -> chatter(cluster)));
              }

              @Override
              public CompletableFuture<?> check(Cluster cluster) {
                return CompletableFuture.allOf();
              }
            });
    assertThat(chatty.run(plan(2)).violated()).isEmpty();
    assertThat(chatty.run(plan(2, Step.RESTART_ALL)).violated()).contains(Check.REST);
  }

  @Test
  void heap_that_a_restart_frees_is_noticed_and_stored_data_is_not() {
    ClusterLife<Cluster> storing =
        ClusterLife.of(
            cluster -> cluster,
            (cluster, random) ->
                cluster
                    .store("notes", Codec.LONG, Codec.BYTES)
                    .put(random.nextLong(), new byte[300_000]),
            cluster -> CompletableFuture.allOf());
    ClusterLife<Cluster> leaking =
        ClusterLife.of(
            cluster -> cluster,
            (cluster, random) -> {
              MemoryBudget.of(cluster.environment()).account("leak").add(300_000);
              return CompletableFuture.allOf();
            },
            cluster -> CompletableFuture.allOf());

    ClusterLife.Outcome stored = storing.run(plan(1));
    assertThat(stored.violated()).as("%s", stored.story()).isEmpty();
    assertThat(stored.story()).anyMatch(line -> line.contains("to compare their heaps"));
    assertThat(leaking.run(plan(1)).violated()).contains(Check.REST);
  }

  @Test
  @Tag("campaign")
  @Timeout(value = 4, unit = TimeUnit.HOURS)
  void further_lives_keep_all_promises_and_are_demanding() {
    List<Map<String, Integer>> batch = new ArrayList<>();
    runAll(
        LongStream.concat(Scale.seeds(2, 20), Scale.fresh(500)),
        seed -> batch.add(passed(lives.run(seed))));
    for (String store : List.of("settings", "accounts", "profiles", "clicks")) {
      int[] writes =
          batch.stream()
              .mapToInt(life -> life.getOrDefault("writes to " + store, 0))
              .sorted()
              .toArray();
      assertThat(writes[writes.length / 2])
          .as("median writes to %s", store)
          .isGreaterThanOrEqualTo(500);
    }
    batch.removeIf(life -> life.containsKey("restore") || life.containsKey("new cluster"));
    for (String store : List.of("settings", "accounts")) {
      assertThat(sum(batch, "excused writes to " + store))
          .as("excused writes to %s in lives without a restore", store)
          .isLessThanOrEqualTo(sum(batch, "writes to " + store) / 20);
    }
  }

  /** A full run takes an hour, so it prints its progress, and continues after a failed life. */
  private static void runAll(LongStream seeds, Scale.SeededTest life) {
    assertAll(seeds.mapToObj(seed -> () -> runAndPrint(seed, life)));
  }

  private static void runAndPrint(long seed, Scale.SeededTest life) {
    String result = "failed";
    try {
      Scale.run(seed, life);
      result = "passed";
    } finally {
      System.out.printf("life %d %s%n", seed, result);
    }
  }

  private static int sum(List<Map<String, Integer>> batch, String kind) {
    return batch.stream().mapToInt(life -> life.getOrDefault(kind, 0)).sum();
  }

  private static Map<String, Integer> passed(ClusterLife.Outcome outcome) {
    assertThat(outcome.violated())
        .as("%s", String.join("\n", SimulationEventLog.abridge(outcome.story())))
        .isEmpty();
    return outcome.occurrences();
  }

  @Test
  @Tag("campaign")
  @Timeout(value = 1, unit = TimeUnit.HOURS)
  void seeds_that_once_failed_pass() {
    FAILED_ONCE.forEach((service, seeds) ->
        runAll(
            seeds.stream()
                .mapToLong(Integer::longValue)
                .limit(Scale.of(service.equals("shop") ? 0 : 1, seeds.size())),
            seed -> passed(Lives.of(service).run(seed))));
  }

  @Test
  void a_node_from_an_image_of_its_disk_catches_up_under_the_same_leader() {
    ClusterLife.Outcome outcome = lives.run(plan(3, Step.OLD_DIRECTORY));
    assertThat(outcome.violated()).as("%s", outcome.story()).isEmpty();
    assertThat(outcome.story()).noneMatch(line -> line.contains("the operator restarts"));
  }

  @Test
  void doctor_names_a_sharded_store_that_only_some_nodes_have_opened() {
    try (SimulatedSite<Shop> site = founded(3)) {
      site.life.versions.put(site.members.get(0).id, 1);
      site.members.get(0).stop();
      site.members.get(0).start();
      site.run(20_000);
      assertThat(new OperatorConsole<>(site).ask("doctor").text())
          .contains("The sharded added1 has not begun");
    }
  }

  @Test
  void doctor_names_a_store_that_has_not_begun_on_a_node_that_was_cut_off_a_moment_ago() {
    try (SimulatedSite<Shop> site = founded(3)) {
      SimulatedMachine<Shop> updated = site.members.get(0);
      site.life.versions.put(updated.id, 1);
      updated.stop();
      for (SimulatedMachine<Shop> other : site.members.subList(1, 3)) {
        site.simulation.network().partition(List.of(updated.id), List.of(other.id));
      }
      updated.start();
      site.run(5_000);
      site.simulation.network().heal();
      assertThat(new OperatorConsole<>(site).ask("doctor").text()).contains("added1");
    }
  }

  @Test
  void can_stop_notices_that_the_other_nodes_do_not_reach_each_other() {
    try (SimulatedSite<Shop> site = founded(3)) {
      OperatorConsole<Shop> console = new OperatorConsole<>(site);
      site.simulation
          .network()
          .partition(List.of(site.members.get(0).id), List.of(site.members.get(2).id));
      site.run(10_000);
      // The operator reaches the cluster only through the node in the middle.
      site.members.retainAll(List.of(site.members.get(1)));
      assertThat(console.ask("can-stop n2").text()).contains("No.", "Seen from n1");
    }
  }

  @Test
  @Tag("slow")
  void can_stop_does_not_rely_on_a_voter_whose_log_is_full() {
    try (SimulatedSite<Shop> site = founded(3)) {
      site.loaded = false;
      site.members.get(1).node.disk().freeBytes(6 << 20);
      for (int i = 0; i < 20; i++) {
        site.members.get(0).call(shop -> shop.settings.put("ballast", "x".repeat(100_000)));
        site.run(50);
      }
      OperatorConsole<Shop> console = new OperatorConsole<>(site);
      assertThat(console.ask("can-stop n1").text()).contains("No.", "on n2, the disk is full");
      assertThat(console.ask("can-stop n2").text()).startsWith("Yes");
    }
  }

  @Test
  @Tag("slow")
  void can_stop_keeps_a_learner_while_its_group_has_no_majority() {
    try (SimulatedSite<Shop> site = founded(7)) {
      site.loaded = false;
      OperatorConsole<Shop> console = new OperatorConsole<>(site);
      assertThat(console.change("add " + site.newMachine() + " --execute").code()).isZero();
      site.run(10_000);
      assertThat(console.ask("can-stop n8").text()).startsWith("Yes");
      site.members.subList(3, 7).forEach(SimulatedMachine::switchOff);
      site.run(10_000);
      assertThat(console.ask("can-stop n8").text())
          .containsPattern("coordination[^:]* would have no majority");
    }
  }

  @Test
  void an_empty_founder_leads_doctor_to_the_member_that_has_called() {
    try (SimulatedSite<Shop> site = founded(1)) {
      SimulatedMachine<Shop> initialMember = site.members.get(0);
      OperatorConsole<Shop> console = new OperatorConsole<>(site);
      SimulatedMachine<Shop> added = site.newMachine();
      initialMember.peers = List.of(SimNode.addressOf(added.id));
      initialMember.stop();
      initialMember.start();
      site.within(120, initialMember::serves);
      assertThat(console.change("add " + added + " --execute").code()).isZero();
      site.run(10_000);
      initialMember.peers = List.of(); // as in a cluster that has grown with 0.4.0
      initialMember.node.wipe();
      site.run(10_000);
      assertThat(console.ask("doctor").text()).contains("stop n2, run this on its machine");
    }
  }

  @Test
  void doctor_names_the_way_out_if_only_a_node_without_data_answers() {
    try (SimulatedSite<Shop> site = founded(3)) {
      site.members.subList(1, 3).forEach(SimulatedMachine::switchOff);
      site.members.get(0).node.wipe();
      site.run(10_000);

      assertThat(new DoctorReport(new OperatorConsole<>(site).ask("doctor")).findings())
          .filteredOn(finding -> finding.problem().startsWith("No node that answers has data"))
          .isNotEmpty()
          .allMatch(finding -> finding.remedy().endsWith("restore a backup into a new cluster."));
    }
  }

  @Test
  void the_operator_begins_a_new_cluster_if_the_last_disks_are_lost_before_the_first_is_refilled() {
    try (SimulatedSite<Shop> site = founded(3)) {
      SimulatedOperator<Shop> operator = new SimulatedOperator<>(site);
      DiskFaultSteps<Shop> diskFaults =
          new DiskFaultSteps<>(site, new ActiveFaults<>(site), operator);
      site.run(5_000);
      diskFaults.destroy(site.members.subList(0, 1), false);
      diskFaults.destroy(site.members.subList(1, 3), false);
      assertThat(site.eventLog.lines()).anyMatch(line -> line.contains("begins a new cluster"));
    }
  }

  @Test
  @Tag("slow")
  void the_checker_knows_that_keys_move_in_a_change_through_the_node_list() {
    try (SimulatedSite<Shop> site = founded(3)) {
      site.loaded = false;
      ReconfigurationSteps<Shop> changes = new SimulatedOperator<>(site).changes;
      while (site.eventLog.lines().stream().noneMatch(line -> line.contains("NodeList: "))) {
        site.run(1_000);
        long beganNanos = site.simulation.nowNanos();
        assertThat(site.life.losses.mayHaveMoved(beganNanos)).isFalse();
        changes.replace(site.members.get(0));
        assertThat(site.life.losses.mayHaveMoved(beganNanos)).isTrue();
      }
    }
  }

  @Test
  void add_knows_the_groups_of_a_cluster_that_has_just_restarted() {
    try (SimulatedSite<Shop> site = founded(3)) {
      site.members.forEach(SimulatedMachine::switchOff);
      site.members.forEach(SimulatedMachine::start);
      site.run(50);
      assertThat(new OperatorConsole<>(site).ask("add n4").text())
          .contains("Change the nodes")
          .doesNotContain("do not follow the list");
    }
  }

  private static SimulatedSite<Shop> founded(int size) {
    SimulatedSite<Shop> site =
        new SimulatedSite<>(plan(size), ShopApplication::new, SimulatedSite.names(size));
    site.found();
    return site;
  }

  @Test
  void a_node_that_has_just_started_does_not_deny_its_members() {
    try (SimulatedSite<Shop> site = founded(1)) {
      site.members.get(0).stop();
      site.members.get(0).node.disk().stall(Duration.ofMillis(500));
      site.members.get(0).start();
      site.members.get(0).node.disk().stall(Duration.ofMillis(500));
      assertThat(new OperatorConsole<>(site).ask("replace n1 n2").text())
          .doesNotContain("must be one of");
    }
  }

  @Test
  void a_checkpoint_that_was_begun_in_a_partition_is_not_acknowledged_behind_a_newer_one() {
    try (SimulatedSite<Shop> site = founded(3)) {
      site.loaded = false;
      SimulatedMachine<Shop> cutOff = site.members.get(0);
      site.simulation.network().isolate(cutOff.id);
      site.run(10_000);
      for (int step = 1; step <= 3; step++) {
        site.simulation.await(save(site.members.get(1), step), Duration.ofMinutes(1));
      }
      CompletableFuture<CheckpointInfo> late = save(cutOff, 4);
      site.within(
          60,
          () ->
              cutOff.node.disk().paths().stream()
                  .anyMatch(path -> path.matches("ranker/.*-n1/.*")));
      site.simulation.network().heal();
      site.within(60, late::isDone);
      assertThat(late)
          .failsWithin(Duration.ZERO)
          .withThrowableThat()
          .withMessageContaining("counts as newer");
    }
  }

  private static CompletableFuture<CheckpointInfo> save(SimulatedMachine<Shop> machine, long step) {
    Map<String, ShardSource> shards = Map.of("weights", ShardSource.of(new byte[1]));
    return machine.call(shop -> shop.checkpoints.save(step, Map.of(), shards, SaveProgress.NONE));
  }
}
