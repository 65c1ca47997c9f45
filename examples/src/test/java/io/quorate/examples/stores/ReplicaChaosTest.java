package io.quorate.examples.stores;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.mutation.InjectedBugs;
import io.quorate.core.mutation.Mutant;
import io.quorate.core.mutation.MutantLab;
import io.quorate.core.scale.Scale;
import io.quorate.core.sim.SimNode;
import io.quorate.examples.stores.ReplicaFleet.Job;
import io.quorate.examples.stores.WatchedReplica.Call;
import io.quorate.replication.training.BrokenReplicaException;
import io.quorate.replication.training.GradientCodec;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Faults within the gradients, exchanges, commits and copies of a job of replicas. */
class ReplicaChaosTest {
  private static final String PACKAGE = "io.quorate.replication.training.";
  private static final String BITS = "bits of the state";
  private static final int FAULTS = 6;
  private static final int STEPS_FOR_A_FAULT = 8;

  /** Long enough for a master to hand over, and for a step to drop a member. */
  private static final Duration HANG = Duration.ofSeconds(15);

  private enum Fault {
    KILL,
    CRASH,
    STOP,
    FREEZE,
    BREAK_CONNECTIONS,
    CUT_OFF,
    ADD_NODE,
    BREAK_REPLICA,
    FAIL_GRADIENT,
    HANG_CALL
  }

  @Test
  @Tag("campaign")
  void any_schedule_of_faults_ends_in_the_same_bits_and_leaks_no_vector() {
    Scale.forEachSeed(4, 150, ReplicaChaosTest::run);
  }

  static void run(long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    GradientCodec codec = seed % 3 == 0 ? GradientCodec.bf16() : GradientCodec.dense();
    Job job =
        Job.of(random.nextInt(2, 9), (FAULTS + 6) * STEPS_FOR_A_FAULT)
            .with(its -> its.withCodec(codec))
            .withCheckpointEvery(random.nextBoolean() ? 0 : 11);
    String expected = ReplicaFleet.alone(job).digest();
    try (ReplicaFleet replicas = new ReplicaFleet(seed, "a b c d", job)) {
      for (int i = 0; i < FAULTS; i++) {
        replicas.runUntilStep(Math.min(job.steps(), replicas.stepsDone() + random.nextInt(1, 4)));
        if (!isNearTheEnd(replicas, job)) {
          inject(replicas, job, random);
        }
      }
      replicas.runUntilStep(job.steps() - 1);
      replicas.requireNoVectorOfEarlierSteps();
      assertThat(replicas.finish().digest()).as(BITS).isEqualTo(expected);
    }
  }

  private static boolean isNearTheEnd(ReplicaFleet replicas, Job job) {
    return replicas.stepsDone() > job.steps() - STEPS_FOR_A_FAULT;
  }

  /** Waits for a call of a replica, and disturbs its node or the master's at that moment. */
  private static void inject(ReplicaFleet replicas, Job job, SplittableRandom random) {
    Fleet<ReplicaFleet.Node> fleet = replicas.fleet;
    List<Call> moments = List.of(Call.GRADIENT, Call.APPLY, Call.READ, Call.WRITE, Call.ADD_BUCKET);
    Call moment = moments.get(random.nextInt(moments.size()));
    int skipped = random.nextInt(4);
    List<String> callers = new ArrayList<>();
    replicas.fault =
        (node, call) -> {
          if (call == moment) {
            callers.add(node);
          }
        };
    fleet.sim.runUntil(() -> callers.size() > skipped || isNearTheEnd(replicas, job), Fleet.LIMIT);
    if (callers.isEmpty()) {
      return;
    }
    String name = replicas.master().filter(any -> random.nextInt(3) == 0).orElse(callers.getLast());
    SimNode<?> node = fleet.node(name);
    Duration outage = Duration.ofMillis(1 + random.nextLong(1 << random.nextInt(7, 14)));
    Fault fault = Fault.values()[random.nextInt(Fault.values().length)];
    switch (fault) {
      case KILL -> node.kill();
      case CRASH -> node.crash();
      case STOP -> node.stop();
      case FREEZE -> node.pause(outage);
      case BREAK_CONNECTIONS ->
          fleet.running().stream()
              .filter(other -> !other.equals(name) && random.nextBoolean())
              .forEach(other -> fleet.sim.network().breakConnections(node.id(), NodeId.of(other)));
      case CUT_OFF -> fleet.cutOff(name);
      case ADD_NODE -> fleet.await(fleet.add("n" + fleet.running().size()));
      case BREAK_REPLICA -> failOnce(replicas, name, moment, new BrokenReplicaException("", null));
      case FAIL_GRADIENT -> failOnce(replicas, name, Call.GRADIENT, new IllegalStateException());
      case HANG_CALL -> once(replicas, name, moment, () -> fleet.sim.takeTime(HANG));
    }
    // The outage ends early, so that further faults meet a job that is still running.
    long endNanos = fleet.sim.nowNanos() + outage.toNanos();
    long endStep = replicas.stepsDone() + 3;
    fleet.sim.runUntil(
        () -> fleet.sim.nowNanos() > endNanos || replicas.stepsDone() >= endStep, Fleet.LIMIT);
    replicas.fault = (any, call) -> {};
    fleet.sim.network().heal();
    if (fault == Fault.BREAK_REPLICA) {
      node.stop();
    }
    if (!node.isRunning()) {
      node.restart();
    }
  }

  private static void failOnce(
      ReplicaFleet replicas, String name, Call at, RuntimeException cause) {
    once(
        replicas,
        name,
        at,
        () -> {
          throw cause;
        });
  }

  private static void once(ReplicaFleet replicas, String name, Call at, Runnable fault) {
    replicas.fault =
        (node, call) -> {
          if (node.equals(name) && call == at) {
            replicas.fault = (any, later) -> {};
            fault.run();
          }
        };
  }

  static List<Mutant> mutants() {
    return List.of(
        new Mutant(
            "the total of a range is served before it is summed",
            PACKAGE + "node.ReplicaRound",
            "&& pull.from() + pull.count() <= summedTo",
            "",
            BITS),
        new Mutant(
            "a joining replica copies only the parameters",
            PACKAGE + "node.ReplicaSession",
            "1 + slots,",
            "1,",
            BITS),
        new Mutant(
            "the sums of an abandoned round stay open",
            PACKAGE + "node.ReplicaRound",
            "sums.close();",
            "",
            "open vectors"));
  }

  @Test
  void the_text_of_every_injected_bug_occurs_exactly_once() {
    assertThat(InjectedBugs.stale(mutants())).isEmpty();
  }

  @ParameterizedTest
  @MethodSource("mutants")
  @Tag("campaign")
  void a_known_bug_is_caught(Mutant bug) {
    MutantLab lab = new MutantLab(bug, Path.of("src/main/java"), "io.quorate.");
    assertThat(lab.firstFailureOf(ReplicaChaosTest.class, "run", 10)).isPresent();
  }
}
