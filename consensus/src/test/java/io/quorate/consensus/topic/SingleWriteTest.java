package io.quorate.consensus.topic;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.Role;
import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.DiskOptions;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Large batches are in one file of each replica, which its log and its topics share. */
class SingleWriteTest {
  private static final int BYTES = 16 << 10;
  private static final int BURST = 6;
  private static final List<NodeId> THREE = SimCluster.ids("a", "b", "c");

  private SimCluster<ReplicatedTopics> cluster;
  private List<NodeId> members;
  private RaftOptions options = RaftOptions.defaults();
  private DiskOptions disks = DiskOptions.defaults();

  /** The acknowledged messages of the topic "t". */
  private final List<Integer> published = new ArrayList<>();

  private int numbers;

  @AfterEach
  void close() {
    cluster.close();
  }

  private void startOne() {
    start(THREE.subList(0, 1), 1, TopicKind.DURABLE);
  }

  /** Starts {@code count} of the members, and fills their heaps. */
  private void start(List<NodeId> ids, int count, TopicKind kind) {
    members = ids;
    cluster =
        new SimCluster<>(
            Simulation.of(SimulationOptions.seeded(1).withBuggify(false).withDisk(disks)));
    cluster.startAll(ids.subList(0, count), this::open);
    Retention all = Retention.defaults().withMaxBytes(1L << 30);
    TopicOptions topic = TopicOptions.of(kind).withPartitions(1).withRetention(all);
    cluster.await(cluster.service(0).create("t", topic));
    cluster.simulation.run(Duration.ofSeconds(2));
    publish(8);
  }

  private ReplicatedTopics open(Environment environment) {
    SimCluster.connect(environment, members);
    MemoryBudget.limit(environment, 2 << 20);
    return ReplicatedTopics.open(
        Raft.open(environment, options),
        "events",
        members,
        TopicsOptions.defaults().withOnDisk(true),
        ReplicatedTopics.busDefaults());
  }

  private SimNode<ReplicatedTopics> first() {
    return cluster.nodes.getFirst();
  }

  private SimNode<ReplicatedTopics> leader() {
    return cluster.nodes.stream()
        .filter(node -> node.isRunning() && node.service().node().status().role() == Role.LEADER)
        .findAny()
        .orElseThrow();
  }

  private CompletableFuture<Void> burst(SimNode<ReplicatedTopics> node, String topic) {
    return CompletableFuture.allOf(
        IntStream.range(0, BURST)
            .mapToObj(_ -> Message.wrap(NumberedPayloads.of(numbers++, BYTES)))
            .map(message -> node.service().publish(topic, message))
            .toArray(CompletableFuture[]::new));
  }

  private void publish(int bursts) {
    publish(first(), bursts);
  }

  private void publish(SimNode<ReplicatedTopics> node, int bursts) {
    for (int i = 0; i < bursts; i++) {
      cluster.await(burst(node, "t"));
      IntStream.range(numbers - BURST, numbers).forEach(published::add);
    }
  }

  private void snapshot(SimNode<ReplicatedTopics> node) {
    cluster.await(node.service().node().snapshot());
    cluster.simulation.run(Duration.ofMillis(100));
  }

  private List<Integer> replay(SimNode<ReplicatedTopics> node) {
    List<Integer> found = new ArrayList<>();
    SubscribeOptions all = SubscribeOptions.defaults().withStart(StartPosition.EARLIEST);
    cluster.await(
        node.service()
            .subscribe(
                "t", all, each -> found.add(NumberedPayloads.numberOf(each.message(), BYTES))));
    cluster.simulation.runUntil(() -> found.size() >= published.size(), Duration.ofSeconds(30));
    cluster.simulation.run(Duration.ofSeconds(1));
    return found;
  }

  /** The number of times that a message is in the files of {@code node}. */
  private static long copies(SimNode<?> node, String files, int number) {
    String content = NumberedPayloads.contentOf(node.disk(), files);
    String mark = NumberedPayloads.markOf(number);
    return (content.length() - content.replace(mark, "").length()) / mark.length();
  }

  private long batchesInFiles() {
    return cluster.simulation.probes().count("raft.batch-in-file");
  }

  private List<String> runs() {
    return first().disk().paths().stream()
        .filter(path -> path.matches(".*/(run|batch)-.*"))
        .toList();
  }

  private long bytesOfRuns() {
    return runs().stream().mapToLong(path -> first().disk().visible(path).length).sum();
  }

  private String fileWith(int number) {
    return runs().stream()
        .filter(path -> copies(first(), path, number) > 0)
        .findAny()
        .orElseThrow();
  }

  @ParameterizedTest
  @EnumSource(names = {"DURABLE", "DEDUP"})
  @Tag("slow")
  void every_replica_replays_its_batch_files_after_all_nodes_have_restarted(TopicKind kind) {
    start(THREE, 3, kind);
    TopicOptions brief =
        TopicOptions.of(TopicKind.DURABLE)
            .withOverflow(Overflow.DROP_OLDEST)
            .withRetention(Retention.defaults().withMaxMessages(4));
    cluster.await(cluster.service(0).create("brief", brief));
    List<Consumer<SimNode<ReplicatedTopics>>> ends =
        List.of(SimNode::crash, SimNode::stop, SimNode::kill);
    for (int round = 0; round < ends.size(); round++) {
      SimNode<ReplicatedTopics> publisher = cluster.nodes.get(round);
      for (int i = 0; i < 10; i++) {
        cluster.await(burst(publisher, "brief"));
        publish(publisher, 1);
        if (round > 0 && i == 6) {
          // An automatic snapshot may be in progress.
          cluster.simulation.run(Duration.ofSeconds(2));
          snapshot(cluster.nodes.get(round - 1));
        }
      }
      cluster.simulation.run(Duration.ofMillis(100));
      assertThat(cluster.nodes).allMatch(node -> copies(node, "/batch-", numbers - 2) == 1);

      cluster.restartAll(ends.get(round));

      cluster.nodes.forEach(node -> assertThat(replay(node)).isEqualTo(published));
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"DURABLE", "DEDUP"})
  void a_large_message_is_written_once_and_survives_a_power_failure(TopicKind kind) {
    start(THREE.subList(0, 1), 1, kind);
    publish(1);
    int early = numbers - 2;
    publish(8);
    int recent = numbers - BURST - 2;
    snapshot(first());
    publish(2);

    assertThat(List.of(early, recent, numbers - 2))
        .allMatch(number -> copies(first(), "/", number) == 1);
    cluster.restartAll(SimNode::crash);
    assertThat(replay(first())).isEqualTo(published);
  }

  @Test
  void the_log_keeps_its_batches_until_all_members_have_confirmed_the_level() {
    start(THREE, 2, TopicKind.DURABLE);
    publish(3);
    assertThat(batchesInFiles()).isZero();

    cluster.start(THREE.getLast(), this::open);
    cluster.simulation.run(Duration.ofSeconds(10));
    publish(3);

    assertThat(batchesInFiles()).isPositive();
  }

  @Test
  void a_publisher_that_waits_for_a_slow_disk_pays_no_second_sync() {
    disks = disks.withLatency(disks.read(), disks.write(), Duration.ofMillis(30));
    startOne();
    // The estimate of a sync's time begins with the quickest of the first ones.
    for (int i = 0; i < 100; i++) {
      cluster.await(first().service().publish("t", Message.of("small")));
    }
    cluster.simulation.run(Duration.ofSeconds(1));
    long before = batchesInFiles();

    for (int i = 0; i < 3; i++) {
      cluster.await(first().service().publish("t", Message.wrap(new byte[100_000])));
    }

    assertThat(batchesInFiles()).isEqualTo(before);
  }

  @Test
  void a_lagging_member_copies_files_with_truncated_entries_and_delivers_none_of_those() {
    start(THREE, 3, TopicKind.DURABLE);
    SimNode<ReplicatedTopics> former = leader();
    List<SimNode<ReplicatedTopics>> others = new ArrayList<>(cluster.nodes);
    others.remove(former);
    publish(former, 2);
    cluster.simulation.network().isolate(former.id());
    CompletableFuture<Void> lost = burst(former, "t");
    int truncated = numbers - 2;
    assertThat(cluster.succeeds(lost)).isFalse();
    assertThat(copies(former, "/batch-", truncated)).isOne();
    cluster.simulation.run(Duration.ofSeconds(30));
    cluster.simulation.network().heal();
    cluster.simulation.run(Duration.ofSeconds(15));
    SimNode<ReplicatedTopics> lagging = others.getFirst();
    lagging.crash();
    cluster.simulation.run(Duration.ofSeconds(2));
    if (leader() != former) {
      cluster.await(leader().service().node().transferLeadership(former.id()));
    }
    publish(former, 10);
    snapshot(former);

    lagging.restart();
    cluster.simulation.run(Duration.ofSeconds(10));

    assertThat(copies(lagging, "/batch-", truncated)).isOne();
    assertThat(replay(lagging)).isEqualTo(published);
  }

  @Test
  void a_small_topic_keeps_no_large_file_once_its_neighbour_is_deleted() {
    startOne();
    cluster.await(first().service().create("busy", TopicOptions.of(TopicKind.DURABLE)));
    for (int round = 0; round < 2; round++) {
      publish(1);
      IntStream.range(0, 30).forEach(_ -> cluster.await(burst(first(), "busy")));
      snapshot(first());
    }

    cluster.await(first().service().delete("busy"));
    publish(4);
    snapshot(first());
    // The log lets go of its last file only when a later one has all its entries.
    publish(4);
    snapshot(first());

    assertThat(bytesOfRuns()).isLessThan(2L * BYTES * published.size());
    cluster.restartAll(SimNode::crash);
    assertThat(replay(first())).isEqualTo(published);
  }

  @Test
  @Tag("slow")
  void messages_with_a_short_retention_do_not_stay_in_the_files_of_the_others() {
    options = options.withSnapshotLogBytes(4 << 20);
    startOne();
    Retention few = Retention.defaults().withMaxMessages(BURST);
    TopicOptions brief = TopicOptions.of(TopicKind.DURABLE).withOverflow(Overflow.DROP_OLDEST);
    cluster.await(first().service().create("brief", brief.withPartitions(1).withRetention(few)));

    for (int i = 0; i < 400; i++) {
      publish(1);
      cluster.await(burst(first(), "brief"));
      cluster.await(burst(first(), "brief"));
    }
    cluster.simulation.run(Duration.ofSeconds(1));
    snapshot(first());

    long tolerated = (long) BYTES * published.size() * 5 / 4 + (32 << 20);
    assertThat(bytesOfRuns()).isLessThan(tolerated + (4 << 20));
    assertThat(replay(first())).isEqualTo(published);
  }

  @Test
  void the_log_takes_a_batch_whose_file_cannot_be_synced() {
    startOne();
    publish(1);
    cluster.simulation.run(Duration.ofSeconds(1));
    first().disk().failNextSync();
    byte[] large = NumberedPayloads.of(numbers, 100_000);

    cluster.await(first().service().publish("t", Message.wrap(large)));

    assertThat(copies(first(), ".wal", numbers)).isOne();
    cluster.restartAll(SimNode::crash);
    assertThat(replay(first())).hasSize(published.size() + 1);
  }

  @Test
  void a_snapshot_refers_to_the_durable_part_of_a_file_whose_sync_has_failed() {
    startOne();
    snapshot(first());
    publish(3);
    cluster.simulation.run(Duration.ofSeconds(1));
    first().disk().failNextSync();
    cluster.await(first().service().publish("t", Message.wrap(new byte[100_000])));
    String failed = fileWith(numbers - 2);

    snapshot(first());

    assertThat(NumberedPayloads.contentOf(first().disk(), "/snapshot-"))
        .contains(failed.substring(failed.lastIndexOf('/') + 1));
    cluster.await(first().service().publish("t", Message.of("later")));
    cluster.restartAll(SimNode::stop);
    cluster.await(first().service().publish("t", Message.of("after the restart")));
  }

  @Test
  void the_last_room_of_a_disk_is_left_to_the_log() {
    startOne();
    first().disk().freeBytes(100 << 20);
    publish(1);
    byte[] large = NumberedPayloads.of(numbers, 100_000);
    first().disk().freeBytes(0);

    cluster.await(first().service().publish("t", Message.wrap(large)));

    assertThat(copies(first(), ".wal", numbers)).isOne();
    cluster.await(first().service().delete("t"));
  }

  @Test
  void a_damaged_batch_of_the_log_stops_the_replica_and_a_repair_fetches_it() {
    start(THREE, 3, TopicKind.DURABLE);
    publish(2);
    cluster.simulation.run(Duration.ofSeconds(1));
    first().crash();
    first().disk().flipBit(fileWith(numbers - 2), 8_000);

    first().restart();
    cluster.simulation.run(Duration.ofSeconds(1));
    assertThat(first().service().node().failure())
        .get()
        .asString()
        .contains("/batch-", "withRepair");

    options = options.withRepair(true);
    first().crash();
    first().restart();
    cluster.simulation.run(Duration.ofSeconds(10));
    assertThat(replay(first())).isEqualTo(published);
    assertThat(copies(first(), "/damaged-batch-", numbers - 2)).isOne();
  }

  /** That release deletes the runs that a snapshot does not list before it reads the snapshot. */
  @Test
  void the_former_release_neither_reads_the_snapshot_nor_knows_the_names_of_batch_files() {
    startOne();
    publish(4);
    snapshot(first());
    publish(1);

    String snapshot = NumberedPayloads.contentOf(first().disk(), "/snapshot-");
    assertThat(snapshot).startsWith("QRSN\3");
    assertThat(fileWith(numbers - 2)).contains("/batch-");
  }
}
