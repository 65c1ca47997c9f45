package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.StateMachine;
import io.quorate.consensus.store.StoreEvent;
import io.quorate.consensus.store.WatchOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Redelivery;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.eventual.MergingStore;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Restores into clusters that have newer data, with every kind of component. */
@Tag("slow")
class ReplaceTest {
  private static final List<String> STORES = List.of("prices", "accounts", "profiles", "flags");

  /** Written by release 0f55ed9e, with the value 7 in each store, and one of two orders settled. */
  private static final String RELEASED_ARCHIVE =
      """
      UVJBMgAAACR52/B5AAAHcXVvcmF0ZQAAAaMYXLJtEDYyZWY3NmI3MTJmYjExZmEAAAAAHE+lP7sBARljb29yZGluYXRp
      b24vY29vcmRpbmF0aW9uAAAAMdhQS6kCAlFSUzEAAAAb9mwZlhBzdG9yZS9wcmljZXMvYWRhCAAAAAAAAAAHAAAAAABI
      Z0vHAAAAA/W+CL0DAwEAAAARDyA7JgQBDmV2ZW50dWFsL2ZsYWdzAAAAJ8j+X4oFAlFCSzEAAAAP6Nnh1gEDYWRhAAgA
      AAAAAAAABwAAAALNa51qAgEAAAADziE+2QYDAQAAABJEpk5YBwEPbWVyZ2luZy9oaWdoZXN0AAAAJ2nkJg0IAlFCSzEA
      AAAP6Nnh1gEDYWRhAAgAAAAAAAAABwAAAALNa51qAgEAAAADgoBkdQkDAQAAABIt+eq7CgEPcXVvcnVtL3Byb2ZpbGVz
      AAAAIBnI6YILAlFCSzEAAAAInBtcegEDYWRhAAE3AAAAAs1rnWoCAQAAAAO5H1IRDAMBAAAAE/1PjIANARBzaGFyZGVk
      L2FjY291bnRzAAAAA+XSmGsOAgEAAAAkf83apw8CUVJTMQAAAA6Zf+JKA2FkYQgAAAAAAAAABwAAAAAASGdLxwAAAANv
      MrVEEAMBAAAAE3seehgRARBzaGFyZGVkL2FjY291bnRzAAAAAzP/fz4SAgEAAAAO5PlMqxMCUVJTMQAAAABIZ0vHAAAA
      AwOHkl0UAwAAAAAV6lyGahUBEmNoZWNrcG9pbnRzL3JhbmtlcgAAAG600LSXFgIBAAAAYQEBAm4xBwAAAaMYXLKHAAEH
      d2VpZ2h0cwFSfVNRbjQLnP+zepicpUTmu3gKLHiQHT+zNzh2hRGjBhevoB2q0n3eCdggL1mqtckPSjx6qPjfVT2bhg5N
      fxFz7dcnAxTQPO0AAAAAAAAAAAADG8LRLRcDAQAAABjz+221GAEVdG9waWNzL3F1b3JhdGUtdG9waWNzAAAA4g4EMHcZ
      AlFSVDIAAAAmn0WJ5AEBBm9yZGVycwEBkE6AgIAIgIiyoAIAAQWw6gGAIACAgECACIACAAAAEi8xaLUBFQZvcmRlcnMA
      AQV0aWxscwAAAAARyaoETgEWBm9yZGVycwV0aWxscwEBAAAAHqXLhC4BFwZvcmRlcnMAAQV0aWxscwEAAAAFZmlyc3QC
      AAEAAAAZyXeV/QEXBm9yZGVycwAAAQAAAAZzZWNvbmQCAQIAAAAOYljTpwEXBm9yZGVycwAAAAECAAAADmJY06cBFwZv
      cmRlcnMAAAABAgAAAABIZ0vHAAAAAwtcKngaAwIAAAACSekjOBsE
      """;

  @TempDir private Path directory;

  /** The components of the cluster that was started last. */
  private final SortedMap<String, Node> nodes = new TreeMap<>();

  private record Node(
      MergingStore<String, Long> highest, CheckpointStore models, RaftNode<Long, Long, Sum> sum) {}

  /** Its state takes several log entries. */
  private static final class Sum implements StateMachine<Long, Long> {
    private static final int PADDING_BYTES = 300_000;
    long value;
    long timeMillis;
    long highestReadable = Long.MAX_VALUE;

    @Override
    public Long apply(Applied at, Long amount) {
      if (at.timeMillis() < timeMillis) {
        throw new IllegalStateException("log time has gone back");
      }
      timeMillis = at.timeMillis();
      value += amount;
      return value;
    }

    @Override
    public Frozen freeze() {
      byte[] state =
          new ByteWriter()
              .bytes(new byte[PADDING_BYTES])
              .int64(value)
              .int64(timeMillis)
              .toByteArray();
      return out -> out.write(state);
    }

    @Override
    public void restore(InputStream in) throws IOException {
      in.skipNBytes(PADDING_BYTES);
      ByteReader state = new ByteReader(in.readAllBytes());
      value = state.int64();
      timeMillis = state.int64();
      if (value > highestReadable) {
        throw new IOException("unknown format");
      }
    }
  }

  private void open(Cluster cluster) {
    EventualStore.open(cluster, "flags", Codec.STRING, Codec.LONG);
    RaftNode<Long, Long, Sum> sum =
        cluster.raft().group("sum").open(new Sum(), Codec.LONG, Codec.LONG);
    cluster.follow(sum);
    nodes.put(
        cluster.environment().self().value(),
        new Node(
            MergingStore.open(cluster, "highest", Codec.STRING, Codec.LONG, 0L, Math::max),
            CheckpointStore.open(cluster, "ranker"),
            sum));
  }

  private void backUp(Simulated cluster) {
    assertThat(cluster.quorate("backup " + directory.resolve("archive")).text())
        .doesNotContain("Not saved");
  }

  private Output restore(Simulated cluster, String options) {
    return cluster.quorate("restore " + directory.resolve("archive") + " --execute " + options);
  }

  private static void put(Simulated cluster, String store, String key, long value) {
    cluster.quorate("put " + store + " " + key + " " + value + " --execute").text();
  }

  /** Changes one item of each component, and adds another. */
  private void work(Simulated cluster, long round) {
    Node node = nodes.get("n2");
    MessageBus bus = cluster.on(1).cluster().topics();
    for (String key : List.of("balance", "marker" + round)) {
      STORES.forEach(store -> put(cluster, store, key, round));
      cluster.await(node.highest.update(key, (old, actor) -> round));
      cluster.await(
          bus.create(
              key,
              TopicOptions.of(TopicKind.DURABLE)
                  .withRedelivery(Redelivery.defaults().withDeadLetterTopic("abandoned"))));
      cluster.await(bus.publish(key, Message.of("" + round)));
    }
    cluster.await(
        node.models.save(
            round, Map.of(), Map.of("weights", ShardSource.of(new byte[1])), SaveProgress.NONE));
    cluster.await(node.sum.submit(round));
  }

  private List<Object> state(Simulated cluster) {
    cluster.run(5);
    List<Object> state = new ArrayList<>();
    STORES.forEach(store -> state.add(cluster.quorate("scan " + store).text()));
    state.add(cluster.quorate("topics").text());
    for (Node node : nodes.values()) {
      cluster.await(node.highest.forEach((key, value) -> state.add(key + "=" + value)));
      state.add(cluster.await(node.models.latest()).map(CheckpointInfo::step));
      state.add(cluster.await(node.sum.read(machine -> machine.value, Read.LINEARIZABLE)));
    }
    return state;
  }

  @Test
  void a_mix_of_two_states_is_refused_and_replace_gives_exactly_the_archive() {
    try (Simulated cluster = new Simulated(1, 3, this::open)) {
      work(cluster, 1);
      List<Object> saved = state(cluster);
      backUp(cluster);
      restore(cluster, "").text();
      work(cluster, 2);
      List<Object> newer = state(cluster);

      assertThat(restore(cluster, "").text(Main.FAILED)).contains("--replace", "--merge");
      assertThat(state(cluster)).isEqualTo(newer).isNotEqualTo(saved);

      restore(cluster, "--replace").text();
      assertThat(state(cluster)).isEqualTo(saved);
      IntStream.rangeClosed(1, 3).forEach(node -> cluster.node(node).crash());
      IntStream.rangeClosed(1, 3).forEach(node -> cluster.node(node).restart());
      cluster.run(20);
      assertThat(state(cluster)).isEqualTo(saved);
    }
  }

  @Test
  void each_store_needs_a_flag_only_if_newer_data_would_be_both_reverted_and_kept() {
    try (Simulated cluster = new Simulated(2, 3, this::open)) {
      work(cluster, 1);
      backUp(cluster);
      for (String store : STORES) {
        put(cluster, store, "balance", 2);
        restore(cluster, "").text();
        put(cluster, store, "marker2", 2);
        restore(cluster, "").text();
        cluster.quorate("delete " + store + " marker1 --execute").text();
        assertThat(restore(cluster, "").text(Main.FAILED)).contains("mix two states");

        restore(cluster, "--merge").text();
        assertThat(cluster.quorate("scan " + store).text())
            .contains("balance 1", "marker1", "marker2");
        restore(cluster, "--replace --only " + store).text();
        assertThat(cluster.quorate("scan " + store).text())
            .contains("marker1")
            .doesNotContain("marker2");
      }
    }
  }

  @Test
  void replace_changes_nothing_if_it_could_not_give_the_archives_state() {
    try (Simulated cluster = new Simulated(3, 3, this::open)) {
      backUp(cluster);
      work(cluster, 1);

      assertThat(restore(cluster, "--replace --only topic/balance").text(2))
          .contains("lacks the topics");
      cluster.node(3).crash();
      cluster.run(10);
      assertThat(restore(cluster, "--replace").text(Main.FAILED))
          .contains("n3 would bring newer data");

      assertThat(cluster.quorate("topics").text()).contains("balance 1");
    }
  }

  @Test
  void versions_and_log_time_continue_in_a_new_cluster() {
    long price = 0;
    long account = 0;
    try (Simulated source = new Simulated(4, 3, this::open)) {
      for (int i = 0; i < 300; i++) {
        price = source.await(source.on(1).prices().put("mug", 250L));
        account = source.await(source.on(1).accounts().put("ada", 1L));
      }
      source.run(60);
      source.await(nodes.get("n1").sum.submit(7L));
      backUp(source);
    }
    try (Simulated target = new Simulated(5, 3, this::open)) {
      restore(target, "--from-cluster quorate --reset-versions").text();
      assertThat(target.await(target.on(1).prices().get("mug")).orElseThrow().version())
          .isLessThan(price);

      restore(target, "--from-cluster quorate").text();

      assertThat(target.await(target.on(1).prices().get("mug")).orElseThrow().version())
          .isGreaterThan(price);
      assertThat(target.await(target.on(1).accounts().get("ada")).orElseThrow().version())
          .isGreaterThan(account);
      assertThat(target.await(nodes.get("n2").sum.submit(1L))).isEqualTo(8);
    }
  }

  @Test
  void a_state_machine_that_cannot_read_the_archive_keeps_running_with_its_state() {
    try (Simulated cluster = new Simulated(6, 3, this::open)) {
      cluster.await(nodes.get("n1").sum.submit(7L));
      backUp(cluster);
      cluster.await(nodes.get("n1").sum.submit(-5L));
      limitReadableSums(cluster, 5);

      assertThat(restore(cluster, "--only group/sum").text(Main.UNKNOWN))
          .contains("unknown format");

      assertThat(cluster.await(nodes.get("n2").sum.submit(1L))).isEqualTo(3);
      cluster.quorate("verify").text();
    }
  }

  @Test
  void an_archive_of_0f55ed9e_is_restored_whole() throws IOException {
    Files.write(directory.resolve("archive"), Base64.getMimeDecoder().decode(RELEASED_ARCHIVE));
    try (Simulated cluster = new Simulated(7, 3, this::open)) {
      restore(cluster, "--from-cluster quorate --replace").text();

      assertThat(STORES)
          .allMatch(store -> cluster.quorate("get " + store + " ada").text().equals("7"));
      assertThat(cluster.await(nodes.get("n1").highest.get("ada"))).isEqualTo(7);
      assertThat(cluster.await(nodes.get("n2").models.latest()).orElseThrow().step()).isEqualTo(7);
      assertThat(cluster.quorate("topics").text()).contains("orders 2", "tills (lag 1");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"--replace", "--merge"})
  void a_restored_key_is_newer_than_all_its_versions_since_the_backup(String flag) {
    try (Simulated cluster = new Simulated(8, 3)) {
      Simulated.Service node = cluster.on(1);
      var profiles = cluster.await(node.profiles());
      List<String> stores = List.of("prices", "accounts", "profiles");
      stores.forEach(store -> put(cluster, store, "ada", 1));
      backUp(cluster);
      long price = cluster.await(node.prices().put("ada", 2L));
      long account = cluster.await(node.accounts().put("ada", 2L));
      var profile = cluster.await(profiles.put("ada", "2"));
      cluster.await(node.prices().delete("ada"));

      restore(cluster, flag).text();

      assertThat(stores)
          .allMatch(store -> cluster.quorate("get " + store + " ada").text().equals("1"));
      assertThat(cluster.await(node.prices().get("ada")).orElseThrow().version())
          .isGreaterThan(price);
      assertThat(cluster.await(node.accounts().get("ada")).orElseThrow().version())
          .isGreaterThan(account);
      assertThat(cluster.await(profiles.get("ada")).tag()).isGreaterThan(profile);
    }
  }

  @Test
  void versions_exceed_every_log_index_after_an_archive_that_does_not_record_them()
      throws IOException {
    Files.write(directory.resolve("archive"), Base64.getMimeDecoder().decode(RELEASED_ARCHIVE));
    long last;
    try (Simulated cluster = new Simulated(9, 3, this::open)) {
      List<StoreEvent<String, Long>> events = new ArrayList<>();
      var remote =
          Coordination.remote(
                  cluster.simulation.environment(NodeId.of("web")), List.of(NodeId.of("n1")))
              .store("prices", Codec.STRING, Codec.LONG);
      cluster.await(remote.watch(WatchOptions.all(), events::add).begun());
      restore(cluster, "--from-cluster quorate --replace").text();

      long restored = cluster.await(remote.get("ada")).orElseThrow().version();
      assertThat(restored).isGreaterThan(1L << 50);
      assertThat(cluster.await(cluster.on(1).accounts().get("ada")).orElseThrow().version())
          .isGreaterThan(1L << 50);
      long next = cluster.await(remote.compareAndSet("ada", restored, 8L)).orElseThrow();
      for (var store : List.of(remote, cluster.on(2).prices())) {
        assertThat(cluster.await(store.get("ada", Read.atLeast(next))).orElseThrow().value())
            .isEqualTo(8);
      }
      cluster.run(2);
      assertThat(events)
          .startsWith(new StoreEvent.Put<>("ada", 7L, restored))
          .endsWith(new StoreEvent.Put<>("ada", 8L, next));

      // One node starts from a snapshot, and the others from their logs.
      cluster.await(cluster.on(1).cluster().coordination().node().snapshot());
      IntStream.rangeClosed(1, 3).forEach(node -> cluster.node(node).crash());
      IntStream.rangeClosed(1, 3).forEach(node -> cluster.node(node).restart());
      cluster.run(20);
      work(cluster, 8);
      last = cluster.await(cluster.on(1).prices().put("ada", 9L));
      assertThat(last).isGreaterThan(next);
      cluster.quorate("verify").text();
      Files.delete(directory.resolve("archive"));
      backUp(cluster);
    }
    try (Simulated third = new Simulated(10, 3, this::open)) {
      restore(third, "--from-cluster quorate --replace").text();
      assertThat(third.await(third.on(1).prices().get("ada")).orElseThrow().version())
          .isGreaterThan(last);
    }
  }

  @Test
  void doctor_reports_a_restore_that_has_stopped_halfway_until_it_is_repeated() {
    try (Simulated cluster = new Simulated(6, 3, this::open)) {
      work(cluster, 7);
      backUp(cluster);
      cluster.await(nodes.get("n1").sum.submit(-5L));
      limitReadableSums(cluster, 5);
      restore(cluster, "--replace").text(Main.UNKNOWN);
      restore(cluster, "--only prices").text();
      assertThat(cluster.quorate("doctor").text(Main.NO)).contains("A restore has not finished.");

      limitReadableSums(cluster, 7);
      restore(cluster, "--replace").text();
      assertThat(cluster.quorate("doctor").text()).contains("No problems");
    }
  }

  private void limitReadableSums(Simulated cluster, long highest) {
    nodes
        .values()
        .forEach(node ->
            cluster.await(node.sum.read(machine -> machine.highestReadable = highest, Read.LOCAL)));
  }
}
