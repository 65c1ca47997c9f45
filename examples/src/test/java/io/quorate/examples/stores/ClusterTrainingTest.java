package io.quorate.examples.stores;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Admin;
import io.quorate.replication.checkpoint.CheckpointArchive;
import io.quorate.replication.checkpoint.CheckpointId;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.parameters.Lookup;
import io.quorate.replication.parameters.ParameterOptions;
import io.quorate.replication.parameters.ParameterStore;
import io.quorate.replication.parameters.ParameterTable;
import io.quorate.replication.parameters.RowGradientFunction;
import io.quorate.replication.parameters.RowKeys;
import io.quorate.replication.parameters.Rows;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.MasterBuilder;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingReport;
import io.quorate.replication.training.TrainingWorker;
import io.quorate.replication.training.WorkerBuilder;
import java.io.OutputStream;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Training jobs and their tables, opened on a cluster. */
class ClusterTrainingTest {
  private static final int STEPS = 60;
  private static final int KEYS = 40;
  private static final ParameterTable ITEMS = ParameterTable.of("items", 2);
  private static final ParameterOptions TABLES = ParameterOptions.of(ITEMS).withSlots(16);
  private static final TrainingOptions OPTIONS =
      TrainingOptions.of("ranker", "v1", 2, 1)
          .withLimits(
              new TrainingOptions.Limits(Duration.ofMinutes(2), Duration.ofSeconds(2), 10, 3));

  private static final BatchSource<Long> BATCHES =
      new BatchSource<>() {
        @Override
        public Long batch(long epoch, long step, int shard, int shards) {
          return step;
        }

        @Override
        public long stepsPerEpoch() {
          return 1_000_000;
        }
      };

  /** Touches a few rows in each step, so that most cuts hold only changes. */
  private static final RowGradientFunction<Long> ROWS =
      new RowGradientFunction<>() {
        @Override
        public void keys(Long step, RowKeys keys) {
          keysOf(step).forEach(key -> keys.add(ITEMS, key));
        }

        @Override
        public Loss compute(
            float[] parameters, Long step, Rows rows, float[] sum, StepContext context) {
          int[] keys = keysOf(step).toArray();
          for (int use = 0; use < keys.length; use++) {
            rows.gradientSums(ITEMS)[rows.offset(ITEMS, use)] += 1 + keys[use];
          }
          return new Loss(1, 1);
        }
      };

  private static IntStream keysOf(long step) {
    return step == 0 ? IntStream.range(0, KEYS) : IntStream.of((int) (step / 5 % KEYS));
  }

  private record Node(TrainingJob job, ParameterStore tables, CheckpointStore checkpoints) {}

  private static MasterBuilder master(Cluster cluster) {
    return TrainingMaster.builder(cluster.environment(), OPTIONS, Optimizer.sgd(1))
        .initial(new float[1])
        .run(0)
        .steps(STEPS);
  }

  private static TrainingJob dense(Cluster cluster) {
    GradientFunction<Long> gradients =
        (parameters, step, sum, context) -> {
          sum[0] += 1;
          return new Loss(1, 1);
        };
    return TrainingJob.open(
        cluster,
        OPTIONS,
        master(cluster),
        TrainingWorker.builder(cluster.environment(), OPTIONS, gradients, BATCHES).parameters(1));
  }

  private static Node withTables(Cluster cluster, boolean trains) {
    return withTables(cluster, trains, TABLES);
  }

  private static Node withTables(Cluster cluster, boolean trains, ParameterOptions options) {
    return withTables(cluster, trains, options, CheckpointStore.open(cluster, "ranker"));
  }

  private static Node withArchive(Cluster cluster, CheckpointArchive archive) {
    CheckpointOptions options = CheckpointOptions.defaults();
    return withTables(
        cluster, true, TABLES, CheckpointStore.open(cluster, "ranker", options, archive));
  }

  private static Node withTables(
      Cluster cluster, boolean trains, ParameterOptions options, CheckpointStore checkpoints) {
    ParameterStore tables = ParameterStore.open(cluster, OPTIONS, options);
    if (!trains) {
      return new Node(null, tables, checkpoints);
    }
    WorkerBuilder<Long> worker =
        TrainingWorker.staged(cluster.environment(), OPTIONS, tables.gradients(ROWS), BATCHES)
            .parameters(1);
    TrainingJob job =
        TrainingJob.open(
            cluster, OPTIONS, master(cluster), worker, term -> tables.lead(term, checkpoints));
    return new Node(job, tables, checkpoints);
  }

  /** Runs until a node has a master, and returns that node. */
  private static <T> String masterOf(Fleet<T> fleet, Function<T, TrainingJob> job) {
    Supplier<Optional<String>> master =
        () ->
            fleet.running().stream()
                .filter(name -> job.apply(fleet.on(name)).master().isPresent())
                .findFirst();
    fleet.sim.runUntil(() -> master.get().isPresent(), Fleet.LIMIT);
    return master.get().orElseThrow();
  }

  private static <T> TrainingReport reportOf(Fleet<T> fleet, Function<T, TrainingJob> job) {
    return fleet.running().stream()
        .flatMap(name -> fleet.await(job.apply(fleet.on(name)).report()).stream())
        .toList()
        .get(0);
  }

  private static float[] rowsOn(Fleet<Node> fleet, String name) {
    long[] keys = IntStream.range(0, KEYS).asLongStream().toArray();
    Lookup lookup = fleet.await(fleet.on(name).tables.lookup(ITEMS, keys, Duration.ofSeconds(20)));
    assertThat(lookup.step()).isEqualTo(STEPS);
    return lookup.values();
  }

  /** Serves the newest checkpoint from {@code name}, and returns all rows. */
  private static float[] served(Fleet<Node> fleet, String name) {
    fleet.await(fleet.on(name).tables.serve(0, fleet.on(name).checkpoints));
    return rowsOn(fleet, name);
  }

  @Test
  void another_node_finishes_the_job_of_a_dead_master() {
    try (var fleet = new Fleet<>(1, "a b c", ClusterTrainingTest::dense)) {
      String first = masterOf(fleet, job -> job);
      TrainingMaster master = fleet.on(first).master().orElseThrow();
      fleet.await(master.ready());
      assertThat(fleet.await(master.checkpoint()).step()).isLessThan(STEPS);
      fleet.node(first).crash();

      TrainingReport report = reportOf(fleet, job -> job);
      assertThat(report.steps()).isEqualTo(STEPS);
      assertThat(report.parameters()).containsExactly(-STEPS);
    }
  }

  @Test
  @Tag("slow")
  void a_finished_job_that_no_node_opens_blocks_no_replacement_and_keeps_its_rows() {
    AtomicReference<Function<Cluster, Node>> version =
        new AtomicReference<>(cluster -> withTables(cluster, true));
    try (var fleet = new Fleet<>(2, "a b c", cluster -> version.get().apply(cluster))) {
      reportOf(fleet, Node::job);
      float[] expected = served(fleet, "a");
      version.set(cluster -> new Node(null, null, null));
      fleet.restartAll();
      fleet.ready();
      fleet.replace("a", "d");
      fleet.replace("b", "e");
      fleet.replace("c", "f");
      List<Node> opened =
          fleet.running().stream().map(name -> withTables(fleet.cluster(name), false)).toList();
      fleet.await(opened.get(0).tables.serve(0, opened.get(0).checkpoints));
      long[] keys = IntStream.range(0, KEYS).asLongStream().toArray();
      assertThat(
              fleet
                  .await(opened.get(0).tables.lookup(ITEMS, keys, Duration.ofSeconds(20)))
                  .values())
          .containsExactly(expected);
    }
  }

  @Test
  @Tag("slow")
  void the_rows_of_a_finished_job_move_to_the_successors_of_all_founders() {
    Function<Cluster, Node> open =
        cluster -> withTables(cluster, cluster.environment().self().value().compareTo("d") < 0);
    float[] expected;
    try (var fleet = new Fleet<>(2, "a b c", open)) {
      reportOf(fleet, Node::job);
      expected = served(fleet, "a");
    }
    try (var fleet = new Fleet<>(2, "a b c", open)) {
      String leader = masterOf(fleet, Node::job);
      reportOf(fleet, Node::job);
      // No node leads the tables from now on.
      fleet.on(leader).tables.close();
      fleet.run(1);
      ParameterStore.open(fleet.cluster(leader), OPTIONS, TABLES);
      fleet.run(10);
      List.of("d", "e", "f").forEach(fleet::start);
      for (String pair : List.of("ad", "be", "cf")) {
        NodeId old = NodeId.of(pair.substring(0, 1));
        fleet.await(
            fleet
                .cluster(old.value().equals("c") ? "d" : "c")
                .nodes()
                .replace(old, NodeId.of(pair.substring(1)), Fleet.LIMIT));
        fleet.node(old.value()).wipe();
      }
      fleet.restartAll();
      fleet.node("f").crash();

      assertThat(served(fleet, "d")).containsExactly(expected);
    }
  }

  @Test
  @Tag("slow")
  void a_job_with_tables_continues_when_its_master_is_removed_and_a_zone_is_lost() {
    String initialMembers = "ap-1 ap-2 eu-1 eu-2 us-1 us-2";
    float[] expected;
    try (var fleet = new Fleet<>(3, initialMembers, cluster -> withTables(cluster, true))) {
      reportOf(fleet, Node::job);
      expected = served(fleet, "ap-1");
    }
    try (var fleet = new Fleet<>(3, initialMembers, cluster -> withTables(cluster, true))) {
      fleet
          .sim
          .network()
          .roundTrip("ap", "eu", Duration.ofMillis(200))
          .roundTrip("ap", "us", Duration.ofMillis(200))
          .roundTrip("eu", "us", Duration.ofMillis(200));
      String first = masterOf(fleet, Node::job);
      fleet.await(fleet.on(first).job.master().orElseThrow().checkpoint());
      fleet.await(fleet.remove(first));
      fleet.node(first).wipe();
      String second = masterOf(fleet, Node::job);
      TrainingMaster master = fleet.on(second).job.master().orElseThrow();
      fleet.await(master.ready());
      assertThat(master.report()).isNotDone();
      String zone =
          Stream.of("ap", "eu", "us")
              .filter(its -> !second.startsWith(its) && !first.startsWith(its))
              .findFirst()
              .orElseThrow();
      fleet.node(zone + "-1").crash();
      fleet.node(zone + "-2").crash();

      assertThat(fleet.await(master.report()).steps()).isEqualTo(STEPS);
      fleet.run(2);
      assertThat(rowsOn(fleet, second)).containsExactly(expected);
    }
  }

  @Test
  @Tag("slow")
  void a_job_with_tables_is_suspended_between_two_checkpoints_and_serves_after_a_restart() {
    float[] expected;
    try (var fleet = new Fleet<>(4, "a b c", cluster -> withTables(cluster, true))) {
      reportOf(fleet, Node::job);
      expected = served(fleet, "a");
    }
    try (var fleet = new Fleet<>(4, "a b c", cluster -> withTables(cluster, true))) {
      String first = masterOf(fleet, Node::job);
      while (fleet.report(first, "training").number("step") < 13) {
        fleet.sim.run(Duration.ofMillis(1));
      }
      fleet.await(fleet.on(first).job.shutdown());
      assertThat(fleet.await(fleet.on(first).checkpoints.list()))
          .anyMatch(saved -> saved.step() % 10 != 0);
      reportOf(fleet, Node::job);

      fleet.restartAll();
      for (String name : fleet.running()) {
        assertThat(fleet.await(fleet.on(name).job.model()).step()).isEqualTo(STEPS);
      }
      assertThat(rowsOn(fleet, "a")).containsExactly(expected);
    }
  }

  @Test
  @Tag("slow")
  void serve_waits_for_late_nodes_while_another_node_looks_up_rows() {
    AtomicBoolean trains = new AtomicBoolean(true);
    try (var fleet = new Fleet<>(5, "a b c d e", cluster -> withTables(cluster, trains.get()))) {
      reportOf(fleet, Node::job);
      fleet.run(2);
      float[] expected = rowsOn(fleet, "a");
      trains.set(false);
      fleet.restartAll();
      fleet.ready();
      List<String> late = List.of("c", "d", "e");
      late.forEach(name -> fleet.on(name).tables.close());

      var served = fleet.on("a").tables.serve(0, fleet.on("a").checkpoints);
      fleet.run(1);
      var lookup = fleet.on("b").tables.lookup(ITEMS, new long[1], Duration.ofMinutes(1));
      fleet.run(20);
      assertThat(served).isNotDone();

      late.forEach(name -> ParameterStore.open(fleet.cluster(name), OPTIONS, TABLES));
      assertThat(fleet.await(served).orElseThrow().step()).isEqualTo(STEPS);
      assertThat(fleet.await(lookup).values()).containsExactly(expected[0], expected[1]);
    }
  }

  @Test
  @Tag("slow")
  void rows_can_be_read_as_soon_as_a_restarted_node_has_the_model() {
    try (var fleet = new Fleet<>(5, "a b c", cluster -> withTables(cluster, true))) {
      reportOf(fleet, Node::job);
      fleet.run(2);
      String leader = fleet.report("a", "tables").text("leader");
      fleet.node(leader).crash();
      fleet.restartAll();
      fleet.run(1);

      Node node = fleet.on(leader.equals("a") ? "b" : "a");
      fleet.await(node.job.model());
      Lookup rows = fleet.await(node.tables.lookup(ITEMS, new long[1], Duration.ofSeconds(1)));
      assertThat(rows.step()).isEqualTo(STEPS);
    }
  }

  private static int probe(Fleet<Node> fleet, String name, String path) {
    return fleet.await(Admin.of(fleet.cluster(name).environment()).page(path)).status();
  }

  @Test
  @Tag("slow")
  void the_rows_of_a_finished_job_survive_two_new_disks_if_can_stop_agrees() {
    try (var fleet = new Fleet<>(5, "a b c", cluster -> withTables(cluster, true))) {
      reportOf(fleet, Node::job);
      fleet.run(2);
      float[] expected = rowsOn(fleet, "a");
      for (String name : List.of("a", "b")) {
        fleet.ready();
        for (int seconds = 0; probe(fleet, name, "/can-stop") != 200; seconds++) {
          assertThat(seconds).as("seconds until %s can stop", name).isLessThan(120);
          fleet.run(1);
        }
        fleet.node(name).wipe();
        fleet.node(name).restart();
      }
      fleet.ready();

      // Discards the copies that are only in memory.
      fleet.restartAll();
      fleet.await(fleet.on("c").job.model());
      assertThat(rowsOn(fleet, "c")).containsExactly(expected);
    }
  }

  /** Finishes a job on three nodes that take time to close. */
  private static Fleet<Node> finishedJob() {
    var fleet = new Fleet<>(5, "a b c", cluster -> withTables(cluster, true));
    reportOf(fleet, Node::job);
    fleet.run(2);
    fleet.running().forEach(name -> fleet.node(name).closeGradually());
    return fleet;
  }

  private static void replaceDisk(Fleet<Node> fleet, String name) {
    assertThat(timeToClose(fleet, name)).isLessThan(Duration.ofSeconds(10));
    fleet.node(name).wipe();
    fleet.node(name).restart();
    fleet.ready();
    fleet.run(30);
  }

  @Test
  @Tag("slow")
  void the_rows_of_a_finished_job_survive_nodes_that_close_in_turn_and_lose_their_disks() {
    try (var fleet = finishedJob()) {
      float[] expected = rowsOn(fleet, "a");
      List.of("a", "b", "c").forEach(name -> replaceDisk(fleet, name));

      // Discards the copies that are only in memory.
      stopAll(fleet);
      fleet.names().forEach(name -> fleet.node(name).restart());
      fleet.await(fleet.on("c").job.model());
      assertThat(rowsOn(fleet, "c")).containsExactly(expected);
    }
  }

  private static List<Integer> sizesOfSnapshots(Fleet<Node> fleet, String name) {
    var disk = fleet.node(name).disk();
    return disk.paths().stream()
        .filter(path -> path.contains("/cut-"))
        .map(path -> disk.visible(path).length)
        .toList();
  }

  @Test
  @Tag("slow")
  void nodes_copy_no_rows_while_the_whole_cluster_shuts_down() {
    for (boolean closesOnlyTables : List.of(false, true)) {
      try (var fleet = finishedJob()) {
        List<Integer> before = sizesOfSnapshots(fleet, "c");
        if (closesOnlyTables) {
          fleet.await(fleet.on("a").tables.shutdown());
        } else {
          assertThat(timeToClose(fleet, "a")).isLessThan(Duration.ofSeconds(10));
        }

        assertThat(timeToClose(fleet, "b")).isLessThan(Duration.ofSeconds(10));
        assertThat(sizesOfSnapshots(fleet, "c")).isNotEmpty().isEqualTo(before);
      }
    }
  }

  @Test
  @Tag("slow")
  void a_hung_disk_does_not_keep_a_node_with_sole_copies_from_closing() {
    try (var fleet = finishedJob()) {
      replaceDisk(fleet, "a");
      fleet.node("b").disk().stall(Duration.ofHours(1));

      assertThat(timeToClose(fleet, "b")).isLessThan(Duration.ofMinutes(2));
    }
  }

  @Test
  @Tag("slow")
  void a_new_cluster_has_the_archived_rows_of_a_finished_job_on_two_disks() {
    MemoryBucket bucket = new MemoryBucket();
    float[] expected;
    try (var fleet = new Fleet<>(5, "a b c", cluster -> withArchive(cluster, bucket))) {
      reportOf(fleet, Node::job);
      fleet.running().stream()
          .map(name -> fleet.on(name).checkpoints.whenArchived())
          .toList()
          .forEach(fleet::await);
      expected = rowsOn(fleet, "a");
    }

    try (var fleet = new Fleet<>(6, "x y z", cluster -> withArchive(cluster, bucket))) {
      assertThat(fleet.await(fleet.on("x").job.model()).step()).isEqualTo(STEPS);
      assertThat(rowsOn(fleet, "y")).containsExactly(expected);
      assertThat(
              fleet.await(fleet.on("z").tables.exportRows(ITEMS, OutputStream.nullOutputStream())))
          .isEqualTo(KEYS);

      bucket.shards.keySet().removeIf(key -> key.contains("quorate-rows"));
      fleet.node(fleet.report("x", "tables").text("leader")).wipe();
      assertThat(rowsOn(fleet, fleet.running().getFirst())).containsExactly(expected);
    }
  }

  /** Makes {@code bucket} slow, and returns the names of the shards that it transfers. */
  private static List<String> slowDown(Fleet<Node> fleet, MemoryBucket bucket) {
    List<String> transfers = new ArrayList<>();
    bucket.beforeWrite =
        name -> {
          transfers.add(name);
          fleet.sim.takeTime(Duration.ofSeconds(8));
        };
    bucket.beforeRead = transfers::add;
    fleet.running().forEach(name -> fleet.node(name).closeGradually());
    return transfers;
  }

  private static void stopAll(Fleet<Node> fleet) {
    fleet.running().forEach(name -> fleet.node(name).stop());
    fleet.sim.runUntil(() -> fleet.running().isEmpty(), Fleet.LIMIT);
  }

  private static void assertHasLastRows(MemoryBucket bucket) {
    bucket.beforeWrite = _ -> {};
    bucket.beforeRead = _ -> {};
    try (var fleet = new Fleet<>(6, "x y z", cluster -> withArchive(cluster, bucket))) {
      assertThat(fleet.await(fleet.on("x").checkpoints.latest()).orElseThrow().step())
          .isEqualTo(STEPS);
      fleet.await(fleet.on("x").job.model());
      assertThat(rowsOn(fleet, "y")).hasSize(2 * KEYS);
    }
  }

  @Test
  @Tag("slow")
  void nodes_that_close_together_leave_the_whole_last_checkpoint_in_the_archive() {
    MemoryBucket bucket = new MemoryBucket();
    try (var fleet = new Fleet<>(5, "a b c", cluster -> withArchive(cluster, bucket))) {
      slowDown(fleet, bucket);
      fleet.running().forEach(name -> fleet.await(fleet.on(name).job.ended()));
      stopAll(fleet);
    }

    assertHasLastRows(bucket);
  }

  @Test
  @Tag("slow")
  void nodes_that_all_wait_for_the_archive_upload_the_last_rows_once() {
    MemoryBucket bucket = new MemoryBucket();
    try (var fleet = new Fleet<>(5, "a b c d e", cluster -> withArchive(cluster, bucket))) {
      List<String> transfers = slowDown(fleet, bucket);
      fleet.running().stream()
          .map(fleet::on)
          .map(node -> node.job.model().thenCompose(_ -> node.checkpoints.whenArchived()))
          .toList()
          .forEach(fleet::await);
      stopAll(fleet);

      assertThat(transfers).filteredOn("quorate-rows-1"::equals).hasSameSizeAs(bucket.list());
    }

    assertHasLastRows(bucket);
  }

  @Test
  @Tag("slow")
  void one_other_node_takes_over_the_upload_of_a_master_that_dies() {
    MemoryBucket bucket = new MemoryBucket();
    try (var fleet = new Fleet<>(5, "a b c", cluster -> withArchive(cluster, bucket))) {
      List<String> transfers = slowDown(fleet, bucket);
      String master = masterOf(fleet, Node::job);
      fleet.running().forEach(name -> fleet.await(fleet.on(name).job.model()));
      var waits =
          fleet.running().stream()
              .filter(name -> !name.equals(master))
              .map(name -> fleet.on(name).checkpoints.whenArchived())
              .toList();
      fleet.run(5);
      fleet.node(master).wipe();
      transfers.clear();
      waits.forEach(fleet::await);

      assertThat(transfers).containsOnlyOnce("quorate-rows-1");
    }

    assertHasLastRows(bucket);
  }

  @Test
  @Tag("slow")
  void a_closing_master_archives_the_dense_part_if_the_tables_are_closed() {
    MemoryBucket bucket = new MemoryBucket();
    try (var fleet = new Fleet<>(5, "a b c", cluster -> withArchive(cluster, bucket))) {
      slowDown(fleet, bucket);
      fleet.running().forEach(name -> fleet.await(fleet.on(name).job.model()));
      CheckpointId last = fleet.await(fleet.on("a").checkpoints.latest()).orElseThrow().id();
      fleet.running().forEach(name -> fleet.on(name).tables.close());
      stopAll(fleet);

      assertThat(bucket.list()).contains(last);
    }
  }

  @Test
  @Tag("slow")
  void an_archive_that_hangs_does_not_keep_nodes_from_closing() {
    MemoryBucket bucket = new MemoryBucket();
    try (var fleet = new Fleet<>(5, "a b c", cluster -> withArchive(cluster, bucket))) {
      slowDown(fleet, bucket);
      bucket.beforeWrite = _ -> fleet.sim.takeTime(Duration.ofHours(1));
      String master = masterOf(fleet, Node::job);
      fleet.running().forEach(name -> fleet.await(fleet.on(name).job.model()));

      fleet.running().stream()
          .filter(name -> !name.equals(master))
          .forEach(name -> fleet.node(name).stop());
      fleet.sim.runUntil(() -> fleet.running().size() == 1, Duration.ofMinutes(2));
    }
  }

  /** Starts a job that does not end, and in which each upload of rows takes 40 s. */
  private static Fleet<Node> endlessJob(MemoryBucket bucket, Duration stepTime) {
    return endlessJob(bucket, stepTime, master -> master);
  }

  private static Fleet<Node> endlessJob(
      MemoryBucket bucket, Duration stepTime, UnaryOperator<MasterBuilder> settings) {
    AtomicReference<Fleet<Node>> fleet = new AtomicReference<>();
    BatchSource<Long> slow =
        new BatchSource<>() {
          @Override
          public Long batch(long epoch, long step, int shard, int shards) {
            fleet.get().sim.takeTime(stepTime);
            return step;
          }

          @Override
          public long stepsPerEpoch() {
            return BATCHES.stepsPerEpoch();
          }
        };
    Function<Cluster, Node> open =
        cluster -> {
          CheckpointStore store =
              CheckpointStore.open(cluster, "ranker", CheckpointOptions.defaults(), bucket);
          ParameterStore tables = ParameterStore.open(cluster, OPTIONS, TABLES);
          TrainingJob job =
              TrainingJob.open(
                  cluster,
                  OPTIONS,
                  settings.apply(master(cluster).steps(100_000)),
                  TrainingWorker.staged(
                          cluster.environment(), OPTIONS, tables.gradients(ROWS), slow)
                      .parameters(1),
                  term -> tables.lead(term, store));
          return new Node(job, tables, store);
        };
    fleet.set(new Fleet<>(5, "a b c", open));
    slowDownRows(fleet.get(), bucket);
    return fleet.get();
  }

  private static void slowDownRows(Fleet<Node> fleet, MemoryBucket bucket) {
    slowDown(fleet, bucket);
    bucket.beforeWrite =
        name -> fleet.sim.takeTime(Duration.ofMillis(name.contains("-rows-") ? 20_000 : 1));
  }

  private static Duration timeToClose(Fleet<Node> fleet, String name) {
    long began = fleet.sim.nowNanos();
    fleet.node(name).stop();
    fleet.sim.runUntil(() -> !fleet.node(name).isRunning(), Fleet.LIMIT);
    return Duration.ofNanos(fleet.sim.nowNanos() - began);
  }

  @Test
  @Tag("slow")
  void a_run_that_keeps_its_best_checkpoint_ends_early_with_the_rows_of_a_saved_step() {
    MemoryBucket bucket = new MemoryBucket();
    try (var fleet =
        endlessJob(bucket, Duration.ofSeconds(2), master -> master.run(1).keepBest(_ -> 1))) {
      String name = masterOf(fleet, Node::job);
      Node node = fleet.on(name);
      while (fleet.await(node.checkpoints.list()).isEmpty()) {
        fleet.sim.run(Duration.ofMillis(100));
      }
      long[] keys = {0, 1};
      fleet.sim.run(Duration.ofMillis(200));
      Lookup saved = fleet.await(node.tables.lookup(ITEMS, keys, Duration.ofSeconds(20)));
      node.job.master().orElseThrow().finish();

      assertThat(reportOf(fleet, Node::job).saveFailure()).isEmpty();
      assertThat(fleet.await(node.checkpoints.list()).stream().map(CheckpointInfo::step))
          .containsExactly(saved.step(), saved.step());
      assertThat(fleet.await(node.tables.lookup(ITEMS, keys, Duration.ofSeconds(20))).values())
          .containsExactly(saved.values());
    }
  }

  @Test
  @Tag("slow")
  void a_worker_of_a_running_job_closes_before_the_next_save_and_the_end_of_the_upload() {
    MemoryBucket bucket = new MemoryBucket();
    try (var fleet = endlessJob(bucket, Duration.ofSeconds(2))) {
      fleet.sim.runUntil(() -> !bucket.shards.isEmpty(), Fleet.LIMIT);
      String worker = masterOf(fleet, Node::job).equals("a") ? "b" : "a";

      assertThat(timeToClose(fleet, worker)).isLessThan(Duration.ofSeconds(10));
    }
  }

  @Test
  @Tag("slow")
  void a_closing_master_archives_no_checkpoint_whose_rows_its_successor_has_deleted() {
    MemoryBucket bucket = new MemoryBucket();
    try (var fleet = endlessJob(bucket, Duration.ofMillis(200))) {
      fleet.sim.runUntil(() -> !bucket.shards.isEmpty(), Fleet.LIMIT);
      // The upload then ends after the deletion of the last rows, and before that of their model.
      fleet.run(37);
      timeToClose(fleet, masterOf(fleet, Node::job));

      assertThat(bucket.list())
          .isNotEmpty()
          .allMatch(id ->
              bucket.shards.keySet().stream()
                  .anyMatch(key -> key.startsWith(id + "/quorate-rows/")));
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {7, 60})
  @Tag("slow")
  void closing_nodes_keep_their_rows_during_a_pause_of_the_master(int seconds) {
    MemoryBucket bucket = new MemoryBucket();
    try (var fleet = new Fleet<>(5, "a b c", cluster -> withArchive(cluster, bucket))) {
      slowDownRows(fleet, bucket);
      String master = masterOf(fleet, Node::job);
      fleet.running().forEach(name -> fleet.await(fleet.on(name).job.model()));
      fleet.running().forEach(name -> fleet.node(name).stop());
      fleet.run(3);
      fleet.node(master).pause(Duration.ofSeconds(seconds));
      fleet.sim.runUntil(() -> fleet.running().isEmpty(), Fleet.LIMIT);
    }

    assertHasLastRows(bucket);
  }

  @Test
  @Tag("slow")
  void nodes_that_begin_to_close_during_a_pause_of_the_master_keep_their_rows() {
    MemoryBucket bucket = new MemoryBucket();
    try (var fleet = new Fleet<>(5, "a b c", cluster -> withArchive(cluster, bucket))) {
      slowDownRows(fleet, bucket);
      String master = masterOf(fleet, Node::job);
      fleet.running().forEach(name -> fleet.await(fleet.on(name).job.model()));
      fleet.node(master).pause(Duration.ofSeconds(60));
      fleet.run(4);
      fleet.running().stream()
          .filter(name -> !name.equals(master))
          .forEach(name -> fleet.node(name).stop());
      fleet.sim.runUntil(() -> fleet.running().size() == 1, Fleet.LIMIT);
      fleet.await(fleet.on(master).checkpoints.whenArchived());
    }

    assertHasLastRows(bucket);
  }

  @Test
  @Tag("slow")
  void a_closing_master_archives_the_dense_parts_of_a_pinned_and_of_the_last_checkpoint() {
    MemoryBucket bucket = new MemoryBucket();
    try (var fleet = new Fleet<>(5, "a b c", cluster -> withArchive(cluster, bucket))) {
      slowDownRows(fleet, bucket);
      CheckpointStore store = fleet.on(masterOf(fleet, Node::job)).checkpoints;
      fleet.running().forEach(name -> fleet.await(fleet.on(name).job.model()));
      List<CheckpointId> ids = fleet.await(store.list()).stream().map(CheckpointInfo::id).toList();
      fleet.await(store.pin(ids.get(1), "release"));
      fleet.run(30);
      fleet.running().forEach(name -> fleet.on(name).tables.close());
      stopAll(fleet);

      assertThat(bucket.list()).contains(ids.get(0), ids.get(1));
    }
  }

  @Test
  @Tag("slow")
  void a_node_closes_while_another_one_waits_for_the_rows_of_an_earlier_run() {
    MemoryBucket bucket = new MemoryBucket();
    try (var fleet = new Fleet<>(5, "a b c d e", cluster -> withArchive(cluster, bucket))) {
      slowDownRows(fleet, bucket);
      String master = masterOf(fleet, Node::job);
      fleet.running().forEach(name -> fleet.await(fleet.on(name).job.model()));
      List<String> others = fleet.running().stream().filter(name -> !name.equals(master)).toList();
      fleet.running().forEach(name -> fleet.node(name).kill());
      Stream.of(master, others.get(0), others.get(1)).forEach(name -> fleet.node(name).restart());
      fleet.run(120);

      assertThat(bucket.list()).isEmpty();
      assertThat(timeToClose(fleet, others.get(0))).isLessThan(Duration.ofMinutes(2));
    }
  }

  @Test
  @Tag("slow")
  void rows_are_restored_through_a_wrapper_of_the_checkpoint_store() {
    MemoryBucket bucket = new MemoryBucket();
    try (var fleet = new Fleet<>(5, "a b c", cluster -> withArchive(cluster, bucket))) {
      reportOf(fleet, Node::job);
      fleet.running().forEach(name -> fleet.await(fleet.on(name).checkpoints.whenArchived()));
    }
    Function<Cluster, Node> open =
        cluster ->
            withTables(
                cluster,
                false,
                TABLES,
                CheckpointStore.open(cluster, "ranker", CheckpointOptions.defaults(), bucket));

    try (var fleet = new Fleet<>(6, "x y z", open)) {
      Node node = fleet.on("x");
      Object wrapper =
          Proxy.newProxyInstance(
              getClass().getClassLoader(),
              new Class<?>[] {CheckpointStore.class},
              (_, method, arguments) -> method.invoke(node.checkpoints, arguments));
      fleet.await(node.tables.serve(1, (CheckpointStore) wrapper));

      assertThat(rowsOn(fleet, "y")).hasSize(2 * KEYS);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Tag("slow")
  void a_job_falls_back_to_older_archived_rows_only_once_all_members_answer(boolean isUp) {
    MemoryBucket bucket = new MemoryBucket();
    float[] expected;
    try (var fleet = new Fleet<>(5, "a b c", cluster -> withArchive(cluster, bucket))) {
      reportOf(fleet, Node::job);
      fleet.running().forEach(name -> fleet.await(fleet.on(name).checkpoints.whenArchived()));
      expected = rowsOn(fleet, "a");
    }
    CheckpointId newest = bucket.list().getLast();
    bucket.shards.keySet().removeIf(key -> key.startsWith(newest + "/quorate-rows"));

    try (var fleet = new Fleet<>(6, "x y z", cluster -> withArchive(cluster, bucket))) {
      // The download lasts until the member is down.
      bucket.beforeRead =
          name -> fleet.sim.takeTime(Duration.ofMillis(name.equals("quorate-rows") ? 10_000 : 1));
      String absent = masterOf(fleet, Node::job).equals("z") ? "y" : "z";
      fleet.ready();
      if (isUp) {
        fleet.await(fleet.on(absent).job.shutdown());
        fleet.await(fleet.on(absent).tables.shutdown());
      } else {
        fleet.node(absent).kill();
      }
      assertThatThrownBy(() -> fleet.await(fleet.on("x").job.model()))
          .hasMessageContaining(
              absent + (isUp ? "" : " does not answer, and") + " may have the rows");

      fleet.node(absent).kill();
      fleet.restartAll();
      fleet.node(absent).restart();
      assertThat(fleet.await(fleet.on("x").job.model()).step()).isEqualTo(STEPS);
      assertThat(rowsOn(fleet, "x")).containsExactly(expected);
    }
  }

  @Test
  @Tag("slow")
  void a_standby_restores_lost_rows_from_a_slow_archive() {
    MemoryBucket bucket = new MemoryBucket();
    try (var fleet = new Fleet<>(5, "a b c", cluster -> withArchive(cluster, bucket))) {
      reportOf(fleet, Node::job);
      fleet.running().forEach(name -> fleet.await(fleet.on(name).checkpoints.whenArchived()));
      float[] expected = rowsOn(fleet, "a");
      bucket.beforeRead =
          name -> fleet.sim.takeTime(Duration.ofMillis(name.contains("rows-") ? 40_000 : 1));
      for (String name : List.of("a", "b")) {
        var storage = fleet.node(name).environment().storage();
        String folder = "parameters/job-ranker";
        storage.list(folder).forEach(file -> storage.delete(folder + "/" + file));
      }
      fleet.restartAll();
      fleet.run(300);

      assertThat(rowsOn(fleet, "c")).containsExactly(expected);
    }
  }

  @Test
  @Tag("slow")
  void a_node_without_the_tables_publishes_no_checkpoint_and_waits_for_the_trainers() {
    MemoryBucket bucket = new MemoryBucket();
    Function<Cluster, Node> open =
        cluster ->
            cluster.environment().self().equals(NodeId.of("c"))
                ? new Node(
                    null,
                    null,
                    CheckpointStore.open(cluster, "ranker", CheckpointOptions.defaults(), bucket))
                : withArchive(cluster, bucket);
    try (var fleet = new Fleet<>(5, "a b c", open)) {
      bucket.beforeWrite = _ -> fleet.sim.takeTime(Duration.ofSeconds(2));
      fleet.await(fleet.on("a").job.model());
      CheckpointId last = fleet.await(fleet.on("c").checkpoints.latest()).orElseThrow().id();
      assertThat(bucket.list()).doesNotContain(last);

      fleet.await(fleet.on("c").checkpoints.whenArchived());
      assertThat(bucket.list()).contains(last);
      assertThat(bucket.shards.keySet()).anyMatch(key -> key.startsWith(last + "/quorate-rows/"));
    }
  }

  @Test
  @Tag("slow")
  void lookups_and_exports_outlive_each_leader_of_a_finished_job() {
    try (var fleet = new Fleet<>(5, "a b c", cluster -> withTables(cluster, true))) {
      reportOf(fleet, Node::job);
      fleet.run(2);
      float[] expected = rowsOn(fleet, "a");
      for (int round = 0; round < 3; round++) {
        String leader = fleet.report("a", "tables").text("leader");
        fleet.node(leader).crash();
        for (String name : fleet.running()) {
          assertThat(rowsOn(fleet, name)).containsExactly(expected);
        }
        fleet.node(leader).restart();
        assertThat(
                fleet.await(
                    fleet.on(leader).tables.exportRows(ITEMS, OutputStream.nullOutputStream())))
            .isEqualTo(KEYS);
        fleet.run(10);
      }
      assertThat(fleet.report("a", "training").number("attempt")).isEqualTo(1);
    }
  }

  @Test
  @Tag("slow")
  void a_suspended_job_serves_lookups_and_then_continues_with_equal_rows() {
    AtomicBoolean trains = new AtomicBoolean(true);
    Function<Cluster, Node> open = cluster -> withTables(cluster, trains.get());
    float[] expected;
    try (var fleet = new Fleet<>(4, "a b c", open)) {
      reportOf(fleet, Node::job);
      expected = served(fleet, "a");
    }
    try (var fleet = new Fleet<>(4, "a b c", open)) {
      String master = masterOf(fleet, Node::job);
      while (!fleet.report(master, "training").has("checkpoint")) {
        fleet.sim.run(Duration.ofMillis(1));
      }
      trains.set(false);
      fleet.restartAll();
      Lookup rows =
          fleet.await(fleet.on("a").tables.lookup(ITEMS, new long[1], Duration.ofMinutes(1)));
      assertThat(rows.step()).isBetween(10L, STEPS - 1L);

      trains.set(true);
      for (String name : List.of("b", "c")) {
        fleet.node(name).crash();
        fleet.node(name).restart();
      }
      fleet.await(fleet.on("b").job.model());
      fleet.run(2);
      assertThat(rowsOn(fleet, "a")).containsExactly(expected);
    }
  }

  @Test
  @Tag("slow")
  void health_names_the_loading_of_rows_from_a_slow_disk() {
    try (var fleet = new Fleet<>(5, "a b c d e", cluster -> withTables(cluster, true))) {
      reportOf(fleet, Node::job);
      fleet.run(2);
      String leader = fleet.report("a", "tables").text("leader");
      List<String> others = fleet.running().stream().filter(name -> !name.equals(leader)).toList();
      List<String> away = others.subList(1, 4);
      away.forEach(name -> fleet.on(name).tables.close());
      fleet.run(35);

      fleet.node(others.get(0)).disk().stall(Duration.ofSeconds(8));
      away.forEach(name -> ParameterStore.open(fleet.cluster(name), OPTIONS, TABLES));
      fleet.run(4);
      assertThat(fleet.await(Admin.of(fleet.cluster(leader).environment()).page("/health")).body())
          .contains("its rows are still being loaded from");

      rowsOn(fleet, leader);
      fleet.run(5);
      assertThat(probe(fleet, leader, "/health")).isEqualTo(200);
    }
  }

  @Test
  @Tag("slow")
  void tables_outside_the_cluster_answer_lookups_after_their_finished_job_restarts() {
    AtomicReference<Optional<NodeId>> leader = new AtomicReference<>(Optional.empty());
    Function<Cluster, Node> open =
        cluster -> {
          var node = cluster.environment();
          CheckpointStore checkpoints = CheckpointStore.open(cluster, "ranker");
          ParameterStore tables = ParameterStore.open(node, OPTIONS, TABLES, leader::get);
          WorkerBuilder<Long> worker =
              TrainingWorker.staged(node, OPTIONS, tables.gradients(ROWS), BATCHES).parameters(1);
          TrainingJob job =
              TrainingJob.open(
                  cluster,
                  OPTIONS,
                  master(cluster),
                  worker,
                  term -> {
                    leader.set(Optional.of(node.self()));
                    return tables.lead(term, checkpoints);
                  });
          return new Node(job, tables, checkpoints);
        };
    try (var fleet = new Fleet<>(5, "a b c", open)) {
      reportOf(fleet, Node::job);
      fleet.run(2);
      float[] expected = rowsOn(fleet, "a");

      fleet.restartAll();
      fleet.await(fleet.on("a").job.model());
      assertThat(rowsOn(fleet, "a")).containsExactly(expected);
    }
  }

  @Test
  @Tag("slow")
  void tables_answer_lookups_after_a_restart_if_only_a_master_opens_the_checkpoint_store() {
    Function<Cluster, Node> open =
        cluster -> {
          ParameterStore tables = ParameterStore.open(cluster, OPTIONS, TABLES);
          WorkerBuilder<Long> worker =
              TrainingWorker.staged(cluster.environment(), OPTIONS, tables.gradients(ROWS), BATCHES)
                  .parameters(1);
          AtomicReference<CheckpointStore> checkpoints = new AtomicReference<>();
          TrainingJob job =
              TrainingJob.open(
                  cluster,
                  OPTIONS,
                  master(cluster),
                  worker,
                  term -> {
                    if (checkpoints.get() == null) {
                      checkpoints.set(CheckpointStore.open(cluster, "ranker"));
                    }
                    return tables.lead(term, checkpoints.get());
                  });
          return new Node(job, tables, null);
        };
    try (var fleet = new Fleet<>(5, "a b c", open)) {
      reportOf(fleet, Node::job);
      fleet.run(2);
      float[] expected = rowsOn(fleet, "a");

      fleet.restartAll();
      fleet.run(30);
      assertThat(rowsOn(fleet, "a")).containsExactly(expected);
    }
  }

  @Test
  @Tag("slow")
  void health_fails_while_rows_are_missing_and_readiness_does_not() {
    try (var fleet = new Fleet<>(5, "a b c d e", cluster -> withTables(cluster, true))) {
      reportOf(fleet, Node::job);
      fleet.ready();
      assertThat(probe(fleet, "a", "/health")).isEqualTo(200);
      List<String> lost = List.of("c", "d", "e");
      lost.forEach(name -> fleet.on(name).tables.close());
      fleet.run(40);
      assertThat(fleet.await(Admin.of(fleet.cluster("a").environment()).page("/health")).body())
          .contains("the newest checkpoint is not served")
          .doesNotContain("being loaded");
      assertThat(probe(fleet, "a", "/ready")).isEqualTo(200);

      lost.forEach(name -> ParameterStore.open(fleet.cluster(name), OPTIONS, TABLES));
      rowsOn(fleet, "a");
      fleet.run(2);
      assertThat(probe(fleet, "a", "/health")).isEqualTo(200);
    }
  }

  @Test
  @Tag("slow")
  void a_node_that_has_added_a_table_does_not_halt_the_deployment() {
    AtomicReference<ParameterOptions> deployed = new AtomicReference<>(TABLES);
    try (var fleet = new Fleet<>(5, "a b c", node -> withTables(node, true, deployed.get()))) {
      reportOf(fleet, Node::job);
      fleet.run(2);
      fleet.ready();
      String leader = fleet.report("a", "tables").text("leader");
      String first = leader.equals("a") ? "b" : "a";
      deployed.set(ParameterOptions.of(ITEMS, ParameterTable.of("users", 2)).withSlots(16));
      fleet.node(first).crash();
      fleet.node(first).restart();
      fleet.run(70);

      assertThat(probe(fleet, first, "/health")).isEqualTo(503);
      assertThat(probe(fleet, leader, "/can-stop")).isEqualTo(200);
    }
  }

  @Test
  @Tag("slow")
  void unread_tables_whose_checkpoints_are_closed_prevent_no_stop() {
    AtomicBoolean trains = new AtomicBoolean(true);
    try (var fleet = new Fleet<>(5, "a b c", cluster -> withTables(cluster, trains.get()))) {
      reportOf(fleet, Node::job);
      fleet.run(2);
      fleet.ready();
      String leader = fleet.report("a", "tables").text("leader");
      trains.set(false);
      fleet.node(leader).crash();
      fleet.node(leader).restart();
      fleet.running().forEach(name -> fleet.on(name).checkpoints.close());
      fleet.run(70);

      assertThat(probe(fleet, leader, "/can-stop")).isEqualTo(200);
    }
  }
}
