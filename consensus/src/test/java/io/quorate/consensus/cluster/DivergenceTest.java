package io.quorate.consensus.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.CommandFailedException;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.raft.StateMachine;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Admin;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.scale.Scale;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.HealthEvaluator;
import io.quorate.core.status.StatusReportCodec;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A user's state machine whose nodes run different code. */
class DivergenceTest {
  private static final List<String> ALL = List.of("a", "b", "c");

  /** A text to which commands are appended. Only new code knows commands that begin with "n". */
  private static final class Diary implements StateMachine<String, String> {
    private final boolean updated;
    private final Runnable beforeThrowing;
    private String text = "";

    Diary(boolean updated, Runnable beforeThrowing) {
      this.beforeThrowing = beforeThrowing;
      this.updated = updated;
    }

    @Override
    public String apply(Applied at, String command) {
      if (command.startsWith("bad") || (command.startsWith("n") && !updated)) {
        beforeThrowing.run();
        throw new IllegalArgumentException("unknown command " + command);
      }
      text += command + ";";
      return text;
    }

    @Override
    public Frozen freeze() {
      byte[] bytes = Codec.STRING.encode(text);
      return out -> out.write(bytes);
    }

    @Override
    public void restore(InputStream in) throws IOException {
      text = Codec.STRING.decode(in.readAllBytes());
    }
  }

  private final Set<String> updated = new TreeSet<>();
  private final Map<String, RaftNode<String, String, Diary>> groups = new TreeMap<>();
  private final Map<String, Diary> machines = new TreeMap<>();
  private Nodes nodes;

  @AfterEach
  void close() {
    nodes.close();
  }

  private void start(long seed, String... withNewCode) {
    updated.clear();
    updated.addAll(List.of(withNewCode));
    nodes = new Nodes(seed, "a", "b", "c");
    nodes.application =
        cluster -> {
          String name = cluster.environment().self().value();
          // A replica that applies a command is then ahead of those that throw.
          Runnable delay = () -> nodes.simulation.takeTime(Duration.ofMillis(20));
          machines.put(name, new Diary(updated.contains(name), delay));
          groups.put(
              name,
              cluster.raft().group("diary").open(machines.get(name), Codec.STRING, Codec.STRING));
          cluster.follow(groups.get(name));
        };
    nodes.run("a", "b", "c");
  }

  private void lead(String name) {
    for (RaftNode<String, String, Diary> group : groups.values()) {
      if (group.status().role() == Role.LEADER && !group.equals(groups.get(name))) {
        nodes.await(group.transferLeadership(NodeId.of(name)));
      }
    }
    nodes.pass(1);
  }

  private CompletableFuture<String> read(String name, Read mode) {
    return groups.get(name).read(diary -> diary.text, mode);
  }

  /** The value of {@code future}, or the message of its failure. */
  private String outcome(CompletableFuture<String> future) {
    return nodes.await(future.exceptionally(FailureInspector::reason));
  }

  private void restart(String name) {
    nodes.node(name).crash();
    nodes.start(name);
  }

  private void assertAllHave(String text) {
    for (String name : ALL) {
      assertThat(outcome(read(name, Read.LINEARIZABLE))).as(name).isEqualTo(text);
      assertThat(nodes.readyPage(name)).as(name).isEqualTo(200);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"a", "c"})
  void a_replica_whose_command_threw_alone_serves_no_reads_and_recovers(String leader) {
    start(1, "a", "b");
    lead(leader);

    assertThat(outcome(groups.get("c").submit("new"))).isEqualTo("new;");
    assertThat(outcome(read("c", Read.LINEARIZABLE))).contains("on c has diverged from [a, b]");
    assertThat(outcome(read("c", Read.LOCAL))).contains("has diverged");
    assertThat(nodes.readyPage("c")).isEqualTo(503);
    assertThat(nodes.page("c", "/ready").body()).contains("has diverged");
    assertThat(nodes.page("c", "/live").status()).isEqualTo(200);
    assertThat(nodes.page("a", "/can-stop").body()).contains("has diverged");
    nodes.pass(3);

    assertThat(outcome(groups.get("c").submit("x"))).isEqualTo("new;x;");
    assertAllHave("new;x;");
    restart("c");
    nodes.await(nodes.on("c").ready());
    assertAllHave("new;x;");
  }

  @ParameterizedTest
  @ValueSource(strings = {"a", "c"})
  void a_replica_that_applied_a_command_alone_serves_no_reads_and_recovers(String leader) {
    start(2, "c");
    lead(leader);

    outcome(groups.get("c").submit("new"));
    assertThat(outcome(read("c", Read.LINEARIZABLE))).contains("on c has diverged from [a, b]");
    nodes.pass(3);

    assertAllHave("");
  }

  @Test
  void a_command_that_throws_on_all_nodes_is_an_ordinary_result() {
    start(3);
    for (String name : ALL) {
      CompletableFuture<String> result = groups.get(name).submit("bad");
      Throwable thrown =
          nodes.await(result.handle((text, failure) -> FailureInspector.cause(failure)));
      assertThat(thrown).isInstanceOf(CommandFailedException.class);
      nodes.await(groups.get(name).snapshot());
      restart(name);
      nodes.await(nodes.on(name).ready());
      assertAllHave("");
    }
  }

  @Test
  void a_divergence_is_noticed_without_reads_and_after_the_others_have_restarted() {
    start(4, "a", "b");
    lead("a");
    nodes.node("c").crash();
    nodes.await(groups.get("a").submit("new"));
    for (String name : List.of("a", "b")) {
      nodes.await(read(name, Read.LINEARIZABLE));
      nodes.await(groups.get(name).snapshot());
      restart(name);
      nodes.await(nodes.on(name).ready());
    }

    nodes.start("c");
    nodes.pass(10);

    assertThat(machines.get("c").text).isEqualTo("new;");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void a_replica_that_was_cut_off_while_the_others_threw_is_noticed_without_reads(boolean restart) {
    start(7, "c");
    lead("a");
    nodes.pass(5);
    nodes.simulation.network().isolate(NodeId.of("c"));
    outcome(groups.get("a").submit("new"));
    for (String name : restart ? List.of("a", "b") : List.<String>of()) {
      nodes.await(read(name, Read.LINEARIZABLE));
      nodes.await(groups.get(name).snapshot());
      restart(name);
      nodes.await(nodes.on(name).ready());
    }
    outcome(groups.get("a").submit("x"));
    nodes.pass(20);

    nodes.simulation.network().heal();
    nodes.pass(15);

    assertThat(machines.get("c").text).isEqualTo("x;");
  }

  @Test
  void a_replica_that_had_agreed_notices_that_the_others_have_replayed_with_new_code() {
    start(8);
    lead("c");
    outcome(groups.get("a").submit("new"));
    assertAllHave("");
    nodes.pass(5);

    updated.addAll(List.of("a", "b"));
    restart("a");
    restart("b");
    nodes.pass(15);

    assertThat(machines.values().stream().map(diary -> diary.text).distinct()).hasSize(1);
  }

  @Test
  void two_replicas_that_disagree_report_the_tie_until_the_third_decides() {
    start(5, "a");
    lead("a");
    nodes.node("b").crash();
    outcome(groups.get("a").submit("new"));

    assertThat(outcome(read("a", Read.LINEARIZABLE))).contains("has not confirmed");
    assertThat(outcome(read("c", Read.LEASE))).contains("no side has a majority");
    assertThat(outcome(read("c", Read.LOCAL))).isEmpty();
    for (String name : List.of("a", "c")) {
      assertThat(nodes.page(name, "/health").status()).isEqualTo(503);
      assertThat(nodes.page(name, "/health").body()).contains("[a] and [c]", "start or replace");
      assertThat(nodes.readyPage(name)).isEqualTo(200);
    }
    ClusterSurvey survey =
        StatusReportCodec.survey(
            nodes
                .await(Admin.of(nodes.on("a").environment()).gather(Duration.ofSeconds(2)))
                .toMap(),
            "a");
    assertThat(HealthEvaluator.assess(survey, survey, 0).problems())
        .anyMatch(finding -> finding.cause().contains("no side has a majority"));
    updated.add("b");
    nodes.start("b");
    nodes.pass(10);
    assertAllHave("new;");
    ALL.forEach(name -> assertThat(nodes.page(name, "/health").status()).isEqualTo(200));
  }

  @Test
  void replacing_the_missing_voter_ends_a_tie() {
    start(9, "a", "d");
    lead("a");
    nodes.node("b").crash();
    outcome(groups.get("a").submit("new"));
    nodes.pass(5);
    assertThat(outcome(groups.get("c").submit("x"))).isEqualTo("new;x;");

    nodes.start("d");
    nodes.await(nodes.on("a").nodes().replace(NodeId.of("b"), NodeId.of("d"), Nodes.LONG));
    nodes.pass(10);

    assertThat(outcome(read("c", Read.LINEARIZABLE))).isEqualTo("new;x;");
    assertThat(nodes.page("a", "/health").status()).isEqualTo(200);
  }

  @Test
  void a_replica_that_is_cut_off_just_after_an_exception_serves_weak_reads() {
    start(10);
    lead("a");
    nodes.await(groups.get("a").submit("x"));
    nodes.pass(1);
    nodes.simulation.network().block(NodeId.of("c"), NodeId.of("a"));
    nodes.simulation.network().block(NodeId.of("c"), NodeId.of("b"));

    assertThat(outcome(groups.get("a").submit("bad"))).contains("unknown command");
    nodes.pass(1);

    assertThat(outcome(read("c", Read.LOCAL))).isEqualTo("x;");
    assertThat(outcome(read("c", Read.atLeast(1)))).isEqualTo("x;");
  }

  @Test
  void a_node_is_not_ready_before_its_state_machine_answers_a_linearizable_read() {
    start(6, "a", "b");
    nodes.node("c").crash();
    nodes.pass(3);
    nodes.await(groups.get("a").submit("new"));
    nodes.start("c");

    nodes.await(nodes.on("c").ready());

    assertThat(machines.get("c").text).isEqualTo("new;");
  }

  @Test
  @Tag("campaign")
  void no_read_during_an_upgrade_returns_a_state_that_the_majority_never_had() {
    Scale.forEachSeed(3, 100, seed -> upgrade(seed, Read.LINEARIZABLE));
  }

  @Test
  @Tag("campaign")
  void the_campaign_finds_the_state_of_a_minority_in_reads_that_skip_the_comparison() {
    assertThatThrownBy(() -> upgrade(1, Read.LOCAL)).hasMessageContaining("reads of a minority");
  }

  /** Updates one node at a time, while clients already submit commands of the new code. */
  private void upgrade(long seed, Read mode) {
    start(seed);
    RandomGenerator random = nodes.simulation.random("upgrade");
    Map<String, Set<String>> holders = new TreeMap<>();
    List<String> reads = new ArrayList<>();
    nodes.simulation.check(() ->
        machines.forEach((name, diary) -> {
          // A replica has passed through all prefixes of its text.
          String text = diary.text;
          while (holders.computeIfAbsent(text, any -> new TreeSet<>()).add(name)
              && !text.isEmpty()) {
            text = text.substring(0, text.lastIndexOf(';', text.length() - 2) + 1);
          }
        }));
    List<String> remaining = new ArrayList<>(ALL);
    int commands = 0;
    for (int phase = 0; phase <= ALL.size(); phase++) {
      for (int step = 0; step < 60; step++) {
        String via = ALL.get(random.nextInt(ALL.size()));
        String kind = List.of("o", "o", "o", "o", "n", "bad").get(random.nextInt(6));
        // The earliest moment at which a read could show the command.
        groups
            .get(via)
            .submit(kind + commands++)
            .thenCompose(result -> read(via, mode))
            .thenAccept(reads::add);
        nodes.simulation.run(Duration.ofMillis(random.nextInt(4)));
        for (String name : ALL) {
          read(name, mode).thenAccept(reads::add);
        }
        if (random.nextInt(20) == 0) {
          groups.get(via).snapshot();
        }
        nodes.simulation.run(Duration.ofMillis(random.nextInt(100)));
      }
      // As in a rolling update, the next node stops once all nodes are ready.
      nodes.pass(5);
      ALL.forEach(name -> nodes.await(nodes.on(name).ready()));
      if (!remaining.isEmpty()) {
        String next = remaining.remove(random.nextInt(remaining.size()));
        updated.add(next);
        restart(next);
        nodes.await(nodes.on(next).ready());
        if (random.nextBoolean()) {
          lead(next);
        }
      }
    }

    assertThat(reads).hasSizeGreaterThan(300);
    assertThat(reads.stream().filter(text -> holders.get(text).size() < 2))
        .as("reads of a minority")
        .isEmpty();
    assertAllHave(outcome(groups.get("a").submit("new")));
    nodes.close();
  }
}
