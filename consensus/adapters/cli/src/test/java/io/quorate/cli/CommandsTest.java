package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.election.DistributedLock;
import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.StateMachine;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Admin;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.Simulation;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the commands that need no streams, on simulated clusters. */
class CommandsTest {
  @Test
  void status_names_silent_nodes_without_a_quorum() {
    try (Simulated cluster = new Simulated(1, 3)) {
      // A node without components has no service for operators, and counts as unreachable.
      cluster.simulation.environment(NodeId.of("bare")).transport();
      ConsistentStore.open(
          cluster.on(1).cluster().raft(),
          "mixed",
          List.of(NodeId.of("n1"), NodeId.of("bare")),
          Codec.STRING,
          Codec.STRING);
      cluster.node(2).kill();
      cluster.node(3).kill();
      cluster.run(10);

      Output status = cluster.quorate("status");

      assertThat(status.text())
          .contains("n2 silent", "bare silent", "bare (silent), n1", "4 without a leader");
      assertThat(status.out().lines()).allMatch(line -> line.length() <= CommandOutput.WIDTH);
    }
  }

  @Test
  void status_of_100_nodes_with_a_frozen_one_takes_two_simulated_seconds() {
    try (Simulated cluster = new Simulated(2, 3)) {
      List<NodeId> ids = IntStream.rangeClosed(1, 100).mapToObj(i -> NodeId.of("n" + i)).toList();
      for (NodeId id : ids) {
        Environment node =
            ids.indexOf(id) < 3
                ? cluster.simulation.node(id).environment()
                : cluster.simulation.environment(id);
        ConsistentStore.open(Raft.open(node), "wide", ids, Codec.STRING, Codec.STRING);
      }
      cluster.simulation.node(NodeId.of("n50")).pause(Duration.ofHours(1));
      long beganNanos = cluster.simulation.nowNanos();

      Output status = cluster.quorate("status");

      assertThat(Duration.ofNanos(cluster.simulation.nowNanos() - beganNanos))
          .isLessThan(Duration.ofSeconds(2));
      assertThat(status.text()).contains("n50 silent", "n100 up");
      assertThat(status.out().lines()).allMatch(line -> line.length() <= CommandOutput.WIDTH);
    }
  }

  @Test
  void keys_are_read_and_corrected_only_with_execute() {
    try (Simulated cluster = new Simulated(3, 3)) {
      assertThat(cluster.quorate("put prices mug 300").text())
          .contains("It has \"250\"", "Nothing was changed");
      assertThat(cluster.quorate("get prices mug").text()).isEqualTo("250");
      assertThat(cluster.quorate("put prices mug much --execute").text(2))
          .contains("value must be a whole number, was \"much\"");
      assertThat(cluster.quorate("get price mug").text(2)).contains("view/prices", "\"price\"");

      for (String store : List.of("prices", "accounts", "profiles")) {
        cluster.quorate("put " + store + " @a 1 --execute").text();
        cluster.quorate("put " + store + " @b 2 --execute").text();
        assertThat(cluster.quorate("scan " + store + " @b").text()).isEqualTo("KEY VALUE @b 2");
        assertThat(cluster.quorate("scan " + store + " --limit 1").text()).contains("are more");
        cluster.quorate("delete " + store + " @a --execute").text();
        cluster.quorate("get " + store + " @a").text(Main.NO);
      }
    }
  }

  @Test
  void values_cannot_control_the_terminal_and_stay_whole_in_json() {
    try (Simulated cluster = new Simulated(4, 3)) {
      cluster.await(cluster.await(cluster.on(1).profiles()).put("k", "é\u001b[2J\n\u202e\""));

      assertThat(cluster.quorate("get profiles k").out()).isEqualTo("é\\u001b[2J\\n\\u202e\"\n");
      assertThat(cluster.quorate("get profiles k").err()).contains("are escaped");
      assertThat(cluster.quorate("get profiles 0x6b --hex --json").out())
          .startsWith("{\"item\":{\"value\":\"\\u00e9\\u001b[2J\\u000a\\u202e\\\"\"}");
    }
  }

  @Test
  void the_holder_of_a_released_lock_is_notified_before_the_next_one_gets_it() {
    try (Simulated cluster = new Simulated(5, 3)) {
      DistributedLock.Held held =
          cluster
              .await(cluster.on(2).cluster().coordination().lock("billing").tryAcquire())
              .orElseThrow();
      CompletableFuture<Optional<Boolean>> overlapped =
          cluster
              .on(3)
              .cluster()
              .coordination()
              .lock("billing")
              .acquire(Duration.ofHours(1))
              .thenApply(next -> next.map(taken -> held.isHeld() || !held.lost().isDone()));
      cluster.run(30);
      assertThat(cluster.quorate("locks").text()).endsWith("lock/billing 1 n2");

      cluster.quorate("release billing --execute").text();

      assertThat(cluster.await(overlapped)).contains(false);
      assertThat(cluster.quorate("locks").text()).endsWith("lock/billing 0 n3");
    }
  }

  @Test
  void limits_show_their_number_and_their_use() {
    try (Simulated cluster = new Simulated(6, 3)) {
      var mails = cluster.on(2).cluster().coordination().limit("mails", 100, Duration.ofHours(1));
      cluster.await(mails.acquire(7, Duration.ofMinutes(1)));

      assertThat(cluster.quorate("limits").text()).containsPattern("mails 1h 100 ([7-9]|\\d\\d) 0");
    }
  }

  /** Adds its commands, and on one node a little more. */
  private static final class Sum implements StateMachine<Long, Long> {
    private final long error;
    private long sum;

    Sum(long error) {
      this.error = error;
    }

    @Override
    public Long apply(Applied at, Long command) {
      if (command < 0) {
        throw new AssertionError("secret " + command);
      }
      sum += command + (command == 13 ? error : 0);
      return sum;
    }

    @Override
    public Frozen freeze() {
      byte[] state = Codec.LONG.encode(sum);
      return out -> out.write(state);
    }

    @Override
    public void restore(InputStream in) throws IOException {
      sum = Codec.LONG.decode(in.readAllBytes());
    }
  }

  private static RaftNode<Long, Long, Sum> sum(Cluster cluster) {
    Sum machine = new Sum(cluster.environment().self().value().equals("n2") ? 1 : 0);
    RaftNode<Long, Long, Sum> group =
        cluster.raft().group("sum").open(machine, Codec.LONG, Codec.LONG);
    cluster.follow(group);
    return group;
  }

  @Test
  void verify_finds_a_state_machine_that_is_not_deterministic_even_under_load() {
    List<RaftNode<Long, Long, Sum>> sums = new ArrayList<>();
    try (Simulated cluster = new Simulated(7, 3, node -> sums.add(sum(node)))) {
      assertThat(cluster.quorate("verify").text()).contains("equal on").doesNotContain("not com");
      cluster.simulation.every(
          Duration.ofNanos(100_000),
          () -> {
            sums.get(0).submit(1L).exceptionally(refused -> 0L);
            cluster.on(1).prices().put("cup", 1L).exceptionally(refused -> 0L);
          });
      assertThat(cluster.quorate("verify").text()).doesNotContain("DIFFERENT", "not compared");

      cluster.await(sums.get(0).submit(13L));

      assertThat(cluster.quorate("verify --group sum").text(Main.NO))
          .containsPattern("DIFFERENT: (n2 / n1, n3|n1, n3 / n2)");
    }
  }

  @Test
  void verify_says_no_while_a_replica_is_left_out() {
    try (Simulated cluster = new Simulated(9, 3)) {
      cluster.node(3).kill();
      cluster.run(10);

      assertThat(cluster.quorate("verify --group coordination").text(Main.NO))
          .contains("not compared: n3");
    }
  }

  @Test
  void reports_leave_out_the_text_of_an_exception_of_the_application() {
    List<RaftNode<Long, Long, Sum>> sums = new ArrayList<>();
    try (Simulated cluster = new Simulated(10, 3, node -> sums.add(sum(node)))) {
      cluster.await(sums.get(0).submit(-1L).exceptionally(stopped -> 0L));
      cluster.run(5);

      assertThat(sums.get(0).failure().orElseThrow()).hasMessageContaining("secret");
      assertThat(cluster.await(Admin.of(cluster.node(1).environment()).page("/cluster")).body())
          .contains("AssertionError")
          .doesNotContain("secret");
    }
  }

  @Test
  void a_node_that_is_still_starting_is_neither_healthy_nor_backed_up(@TempDir Path folder) {
    try (Simulation simulation = Simulation.seeded(11)) {
      NodeId starting = NodeId.of("n1");
      Admin.of(simulation.environment(starting));
      for (String command : List.of("doctor", "backup " + folder.resolve("empty"))) {
        Environment operator = simulation.environment(NodeId.of("operator" + command.length()));
        ClusterSession session =
            new ClusterSession(
                operator,
                "quorate",
                List.of(starting),
                Duration.ofSeconds(1),
                future -> simulation.runUntil(future::isDone, Duration.ofHours(1)));

        assertThat(Output.of(options -> session, command.split(" ", 2)).text(Main.FAILED))
            .contains("n1 has not opened any store or topic yet");
      }
      assertThat(folder).isEmptyDirectory();
    }
  }

  @Test
  void a_wrong_name_changes_no_member() {
    try (Simulated cluster = new Simulated(8, 3)) {
      assertThat(cluster.quorate("add n9 --patience 10s --execute").text(Main.FAILED))
          .contains("node n9 has not opened its coordination");
      assertThat(cluster.quorate("remove n9 --execute").text(2)).contains("[n1, n2, n3], was n9");
      assertThat(cluster.quorate("doctor").text()).isEqualTo("No problems on 3 nodes.");
    }
  }

  @Test
  void every_command_has_help_that_fits_the_terminal() {
    Output help = Output.of(options -> null, "--help");
    List<String> commands =
        help.out()
            .substring(help.out().indexOf("Commands:"), help.out().indexOf("Exit codes"))
            .lines()
            .filter(line -> line.matches("  \\w.*"))
            .map(line -> line.strip().split(" ", 2)[0])
            .toList();

    assertThat(commands).hasSize(33);
    for (String command : commands) {
      Output own = Output.of(options -> null, command, "--help");
      assertThat(own.text()).startsWith("Usage: quorate " + command);
      assertThat(own.out().lines()).allMatch(line -> line.length() <= CommandOutput.WIDTH);
    }
  }
}
