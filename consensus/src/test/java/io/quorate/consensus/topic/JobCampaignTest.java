package io.quorate.consensus.topic;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.Read;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.AsyncSubscriber;
import io.quorate.core.pubsub.Inbox;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs jobs of 1 ms to 10 minutes on replicated topics, through outages of the workers' database,
 * crashes and joins.
 */
@Tag("campaign")
class JobCampaignTest {
  private static final int SEEDS = 4;
  private static final int JOBS = 80;
  private static final Duration LIMIT = Duration.ofMinutes(5);
  private static final List<NodeId> MEMBERS = Stream.of("a", "b", "c").map(NodeId::of).toList();
  private static final List<Duration> LENGTHS =
      LongStream.of(1, 1, 1, 50, 50, 2_000, 2_000, 20_000, 60_000, 600_000)
          .mapToObj(Duration::ofMillis)
          .toList();

  /** One cluster with its jobs. */
  private static final class Run implements AutoCloseable {
    final Simulation sim;
    final Random random;
    final List<SimNode<ReplicatedTopics>> nodes = new ArrayList<>();

    final Set<String> accepted = new TreeSet<>();
    final Set<String> handled = new TreeSet<>();
    final List<String> runs = new ArrayList<>();
    final Set<String> busyKeys = new TreeSet<>();
    final List<String> overlaps = new ArrayList<>();
    boolean databaseIsDown;

    /** True if failures get the delay that a bus of 0.4.0 chose while other messages succeeded. */
    boolean hasFormerDelays;

    Run(long seed) {
      sim =
          Simulation.of(
              SimulationOptions.seeded(seed).withBuggify(false).withMaxEvents(Long.MAX_VALUE));
      random = new Random(seed);
      startMember();
      startMember();
      sim.run(Duration.ofSeconds(5));
      sim.await(bus(0).create("jobs", TopicOptions.of(TopicKind.DURABLE)), LIMIT);
    }

    void startMember() {
      nodes.add(
          sim.node(
              MEMBERS.get(nodes.size()),
              environment -> {
                MEMBERS.stream()
                    .filter(peer -> !peer.equals(environment.self()))
                    .forEach(
                        peer -> environment.transport().setPeer(peer, SimNode.addressOf(peer)));
                return ReplicatedTopics.open(Raft.open(environment), "topics", MEMBERS);
              }));
    }

    ReplicatedTopics bus(int member) {
      return nodes.get(member).service();
    }

    void restart(int member) {
      nodes.get(member).crash();
      sim.run(Duration.ofSeconds(1 + random.nextInt(30)));
      nodes.get(member).restart();
      sim.run(Duration.ofSeconds(10));
      startWorker(member);
    }

    boolean isUpgraded() {
      return sim.await(
          bus(0).node().read(each -> ((TopicMachine) each).core().isUpgraded(), Read.LINEARIZABLE),
          LIMIT);
    }

    void startWorker(int member) {
      EventLoop loop = nodes.get(member).environment().eventLoop("work");
      AsyncSubscriber worker = AsyncSubscriber.of(job -> work(job.message(), loop));
      SubscribeOptions options =
          SubscribeOptions.group("workers").withConcurrency(1 + random.nextInt(2));
      sim.await(bus(member).ready(), LIMIT);
      sim.await(bus(member).subscribe("jobs", options, worker), LIMIT);
    }

    CompletableFuture<Void> work(Message job, EventLoop loop) {
      if (databaseIsDown || job.headers().containsKey("bad")) {
        return CompletableFuture.failedFuture(new IllegalStateException("cannot be handled"));
      }
      runs.add(job.text());
      job.key().filter(key -> !busyKeys.add(key)).ifPresent(overlaps::add);
      CompletableFuture<Void> done = new CompletableFuture<>();
      loop.schedule(
          Duration.parse(job.headers().get("length")).toNanos(),
          () -> {
            job.key().ifPresent(busyKeys::remove);
            handled.add(job.text());
            done.complete(null);
          });
      return done;
    }

    /** Publishes the jobs and starts workers, and then waits until the group has no lag. */
    void play(boolean faults) {
      startWorker(0);
      for (int i = 0; i < JOBS; i++) {
        publish(i, faults && i % 40 == 20);
        if (i % 16 == 8) {
          startWorker(random.nextInt(nodes.size()));
        }
        if (faults && i % 20 == 10) {
          restart(random.nextInt(nodes.size()));
        }
        databaseIsDown = faults && i >= 30 && i < 45;
        sim.run(Duration.ofMillis(1 + random.nextInt(10_000)));
      }
      for (int minutes = 0; lag() > 0; minutes++) {
        assertThat(minutes).as("minutes until all jobs are settled").isLessThan(180);
        sim.run(Duration.ofMinutes(1));
      }
    }

    void publish(int number, boolean bad) {
      Message job =
          Message.of("job " + number)
              .withHeader("length", LENGTHS.get(random.nextInt(LENGTHS.size())).toString());
      job = random.nextBoolean() ? job : job.withKey("key " + random.nextInt(8));
      sim.await(bus(0).publish("jobs", bad ? job.withHeader("bad", "") : job), LIMIT);
      accepted.add(job.text());
    }

    long lag() {
      return sim.await(bus(0).topics("jobs"), LIMIT).get(0).groups().get("workers").lag();
    }

    /** The accepted jobs that are neither handled nor dead letters. */
    Set<String> lost() {
      Inbox letters = new Inbox();
      sim.await(
          bus(0).subscribe("quorate-failed.*", SubscribeOptions.group("audit"), letters), LIMIT);
      sim.run(Duration.ofSeconds(5));
      Set<String> lost = new TreeSet<>(accepted);
      lost.removeAll(handled);
      letters.texts().forEach(lost::remove);
      return lost;
    }

    @Override
    public void close() {
      sim.close();
    }
  }

  private static Run complete(long seed) {
    Run run = new Run(seed);
    run.startMember();
    run.sim.run(Duration.ofSeconds(15));
    return run;
  }

  static LongStream seeds() {
    return LongStream.rangeClosed(1, Long.getLong("seeds", SEEDS));
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void each_accepted_job_is_handled_or_becomes_a_dead_letter(long seed) {
    try (Run run = complete(seed)) {
      run.play(true);

      assertThat(run.lost()).isEmpty();
      assertThat(run.handled).hasSize(JOBS - 2);
    }
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void without_faults_each_job_runs_once_and_alone_in_its_key(long seed) {
    try (Run run = complete(seed)) {
      run.play(false);

      assertThat(run.runs).containsExactlyInAnyOrderElementsOf(run.accepted);
      assertThat(run.overlaps).isEmpty();
    }
  }

  /**
   * Handlers ignore some events, fail for one tenant for ten minutes, hang once, and have one busy
   * key. Returns the violations.
   */
  private static List<String> playTenants(Run run) {
    Map<String, List<Integer>> handled = new TreeMap<>();
    Set<String> hung = new TreeSet<>();
    for (int member = 0; member < run.nodes.size(); member++) {
      EventLoop loop = run.nodes.get(member).environment().eventLoop("work");
      AsyncSubscriber.Handler worker =
          job -> {
            String key = job.message().key().orElseThrow();
            int number = Integer.parseInt(job.message().text());
            CompletableFuture<Void> done = new CompletableFuture<>();
            if (key.equals("ignored")) {
              done.complete(null);
            } else if (key.startsWith("a") && run.databaseIsDown && run.hasFormerDelays) {
              return job.nack(Duration.ofSeconds(1));
            } else if (key.startsWith("a") && run.databaseIsDown) {
              throw new IllegalStateException("the database of tenant a is down");
            } else if (number != 7 || !hung.add(key)) {
              handled.computeIfAbsent(key, _ -> new ArrayList<>()).add(number);
              loop.schedule(50_000_000, () -> done.complete(null));
            }
            return done;
          };
      SubscribeOptions options =
          SubscribeOptions.group("workers")
              .withConcurrency(4)
              .withHandlingLimit(Duration.ofMinutes(1));
      run.sim.await(run.bus(member).subscribe("jobs", options, AsyncSubscriber.of(worker)), LIMIT);
    }

    Map<String, List<Integer>> published = new TreeMap<>();
    run.databaseIsDown = true;
    for (int number = 0; number < 900; number++) {
      boolean isBurst = number >= 100 && number < 700;
      String key = isBurst ? "busy" : (number % 2 == 0 ? "a" : "b") + run.random.nextInt(10);
      published.computeIfAbsent(key, _ -> new ArrayList<>()).add(number);
      run.bus(0).publish("jobs", Message.of("" + number).withKey(key));
      if (!isBurst) {
        run.bus(0).publish("jobs", Message.of("0").withKey("ignored"));
        run.sim.run(Duration.ofSeconds(2));
      }
    }
    run.databaseIsDown = false;
    for (String key : published.keySet()) {
      published.get(key).add(900);
      run.bus(0).publish("jobs", Message.of("900").withKey(key));
    }
    run.sim.run(Duration.ofSeconds(70));

    List<String> violations = new ArrayList<>();
    if (run.sim.await(run.bus(0).topics("quorate-failed.*"), LIMIT).size() > 0) {
      violations.add("dead letters");
    }
    if (run.lag() > 0) {
      violations.add("not caught up");
    } else if (!handled.equals(published)) {
      violations.add("not all handled");
    }
    if (handled.entrySet().stream()
        .anyMatch(
            key -> Collections.indexOfSubList(published.get(key.getKey()), key.getValue()) != 0)) {
      violations.add("keys out of order");
    }
    return violations;
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void an_outage_of_one_tenant_makes_no_dead_letter_reorders_no_key_and_ends_soon(long seed) {
    try (Run run = complete(seed)) {
      assertThat(playTenants(run)).isEmpty();
    }
  }

  /** The control. */
  @Test
  void under_the_rules_of_the_former_release_it_makes_dead_letters_and_reorders_keys() {
    try (Run run = new Run(1)) {
      run.hasFormerDelays = true;

      assertThat(playTenants(run)).contains("dead letters", "not all handled", "keys out of order");
    }
  }

  /** The broker keeps the rules of 0.4.0 until each member has confirmed its level. */
  @ParameterizedTest
  @MethodSource("seeds")
  void under_the_former_level_that_outage_makes_no_dead_letter_but_ends_late(long seed) {
    try (Run run = new Run(seed)) {
      assertThat(playTenants(run)).containsExactly("not caught up");
    }
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void a_member_that_has_never_started_does_not_keep_the_former_rules(long seed) {
    try (Run run = new Run(seed)) {
      run.play(false);

      assertThat(run.isUpgraded()).isTrue();
      assertThat(run.runs).containsExactlyInAnyOrderElementsOf(run.accepted);
    }
  }
}
