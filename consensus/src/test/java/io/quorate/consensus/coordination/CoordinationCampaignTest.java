package io.quorate.consensus.coordination;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.coordination.CoordinationCampaign.Process;
import io.quorate.consensus.coordination.CoordinationCampaign.Work;
import io.quorate.consensus.election.DistributedLock;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Kept;
import io.quorate.consensus.store.SharedCounter;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.scale.Scale;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests every type of {@link Coordination} under random faults. */
@Tag("campaign")
class CoordinationCampaignTest {
  private static void run(Scale.CountingTest campaign, int leastActions) {
    assertThat(Scale.mean(Scale.seeds(3, 20), campaign)).isGreaterThan(leastActions);
  }

  @Test
  void a_lock_has_one_holder_at_a_time_and_every_process_gets_it_after_the_storm() {
    run(CoordinationCampaignTest::locking, 50);
  }

  static int locking(long seed) {
    return CoordinationCampaign.run(seed, Locking::new);
  }

  @Test
  void no_more_permits_are_held_than_there_are_and_every_process_gets_some_after_the_storm() {
    run(CoordinationCampaignTest::sharing, 50);
  }

  static int sharing(long seed) {
    return CoordinationCampaign.run(seed, Sharing::new);
  }

  @Test
  void all_components_use_the_list_of_nodes_after_the_storm() {
    Scale.forEachSeed(3, 20, CoordinationCampaignTest::listing);
  }

  static void listing(long seed) {
    NodeListCampaign.run(seed);
  }

  @Test
  void stores_of_one_group_see_only_their_own_keys() {
    run(CoordinationCampaignTest::storing, 50);
  }

  static int storing(long seed) {
    return CoordinationCampaign.run(seed, Storing::new);
  }

  private static final class Storing implements Work {
    private final RandomGenerator random;
    private final Set<String> foreign = new HashSet<>();

    Storing(Simulation simulation) {
      this.random = simulation.random("stores");
    }

    @Override
    public CompletableFuture<?> act(Process process, Coordination shared) {
      String name = List.of("user", "users", "users.old").get(random.nextInt(3));
      ConsistentStore<String, String> store = shared.store(name, Codec.STRING, Codec.STRING);
      return store
          .put("key" + random.nextInt(4), name)
          .thenCompose(version -> store.scanAll(100, Read.LINEARIZABLE))
          .thenAccept(scan ->
              scan.items().stream()
                  .filter(item -> !item.value().equals(name))
                  .forEach(item -> foreign.add(item.key())));
    }

    @Override
    public void check() {
      assertThat(foreign).as("keys of other stores").isEmpty();
    }
  }

  @Test
  void a_counter_has_each_acknowledged_addition_once() {
    run(CoordinationCampaignTest::counting, 200);
  }

  static int counting(long seed) {
    return CoordinationCampaign.run(seed, Counting::new);
  }

  private static final class Counting implements Work {
    private long least;
    private long leastAtEnd;
    private long most;
    private final Set<Long> sums = new HashSet<>();

    Counting(Simulation simulation) {}

    @Override
    public CompletableFuture<?> act(Process process, Coordination shared) {
      SharedCounter counter = shared.counter("orders");
      // Additions of a process that dies may have been applied.
      most += 3;
      return CompletableFuture.allOf(add(counter), add(counter), add(counter));
    }

    private CompletableFuture<Long> add(SharedCounter counter) {
      return counter
          .add(1)
          .whenComplete((sum, error) -> {
            if (error == null) {
              least++;
              assertThat(sums.add(sum)).as("sum " + sum + " is new").isTrue();
            } else if (FailureInspector.cause(error) instanceof RefusedException) {
              most--;
            }
          });
    }

    @Override
    public void atEnd() {
      leastAtEnd = least;
    }

    @Override
    public void checkEnd(long sum) {
      assertThat(sum).isBetween(leastAtEnd, most);
    }
  }

  @Test
  void no_period_has_more_permits_than_the_limit() {
    run(CoordinationCampaignTest::limiting, 50);
  }

  static int limiting(long seed) {
    return CoordinationCampaign.run(seed, Limiting::new);
  }

  private static final class Limiting implements Work {
    private static final Duration PERIOD = Duration.ofSeconds(2);
    private final UsedPermits used;
    private final Map<Process, SharedLimit> limits = new HashMap<>();

    Limiting(Simulation simulation) {
      this.used = new UsedPermits(simulation, 100, PERIOD);
    }

    @Override
    public CompletableFuture<?> act(Process process, Coordination shared) {
      SharedLimit limit =
          limits.computeIfAbsent(process, first -> shared.limit("calls", 100, PERIOD));
      while (limit.tryAcquire(2)) {
        used.add(2);
      }
      return limit
          .acquire(1, Duration.ofSeconds(5))
          .thenAccept(granted -> used.add(granted ? 1 : 0));
    }

    @Override
    public void atEnd() {
      used.check();
    }
  }

  @Test
  void a_daily_job_runs_once_on_each_day_after_the_storm() {
    run(CoordinationCampaignTest::reindexing, 50);
  }

  static int reindexing(long seed) {
    return CoordinationCampaign.run(seed, Reindexing::new);
  }

  private static final class Reindexing implements Work {
    private final Simulation simulation;
    private final Set<Process> joined = new HashSet<>();
    private final List<String> runs = new ArrayList<>();

    Reindexing(Simulation simulation) {
      this.simulation = simulation;
    }

    @Override
    public CompletableFuture<?> act(Process process, Coordination shared) {
      if (joined.add(process)) {
        // The clocks of the simulation begin at 8:00.
        shared.daily(
            "reindex",
            LocalTime.of(8, 0, 10),
            ZoneOffset.UTC,
            run -> runs.add(run.due().toLocalDate().toString()));
      }
      CompletableFuture<Void> done = new CompletableFuture<>();
      simulation.at(Duration.ofMillis(100), () -> done.complete(null));
      return done;
    }

    @Override
    public void atEnd() {
      for (String day : List.of("2027-02-01", "2027-02-02")) {
        runs.clear();
        long millis = Instant.parse(day + "T08:00:00Z").toEpochMilli();
        for (SimNode<?> node : simulation.nodes()) {
          node.clock().jumpWall(Duration.ofMillis(millis - node.clock().wallMillis()));
        }
        simulation.run(Duration.ofMinutes(2));
        assertThat(runs).filteredOn(day::equals).hasSize(1);
      }
    }
  }

  private static final class Sharing implements Work {
    private final Simulation simulation;
    private final RandomGenerator random;
    private final Holders holders = new Holders(5);

    Sharing(Simulation simulation) {
      this.simulation = simulation;
      this.random = simulation.random("sharing");
    }

    @Override
    public CompletableFuture<?> act(Process process, Coordination shared) {
      int count = 1 + random.nextInt(5);
      return shared
          .semaphore("gpus", 5, Duration.ofSeconds(1))
          .acquire(count, Duration.ofSeconds(5))
          .thenCompose(found -> {
            CompletableFuture<Void> released = new CompletableFuture<>();
            Kept held = found.orElse(null);
            if (held == null) {
              released.complete(null);
              return released;
            }
            if (held.isKept()) {
              holders.add(process, held::isKept, count);
            }
            simulation.at(
                Duration.ofMillis(random.nextInt(60)),
                () -> {
                  held.close();
                  released.complete(null);
                });
            return released;
          });
    }

    @Override
    public void check() {
      holders.check();
    }
  }

  private static final class Locking implements Work {
    private static final Duration LIMIT = Duration.ofSeconds(30);

    private final Simulation simulation;
    private final Holders holders = new Holders(1);
    private final Set<Process> processes = new LinkedHashSet<>();

    Locking(Simulation simulation) {
      this.simulation = simulation;
    }

    @Override
    public CompletableFuture<?> act(Process process, Coordination shared) {
      processes.add(process);
      DistributedLock lock = shared.lock("job", Duration.ofSeconds(1));
      return lock.acquire(Duration.ofSeconds(5))
          .thenCompose(found -> {
            CompletableFuture<Void> released = new CompletableFuture<>();
            DistributedLock.Held held = found.orElse(null);
            if (held == null) {
              released.complete(null);
              return released;
            }
            if (held.isHeld()) {
              holders.add(process, held::isHeld, 1);
              holders.checkToken(held.fencingToken());
            }
            simulation.at(
                Duration.ofMillis(30),
                () -> {
                  held.close();
                  released.complete(null);
                });
            return released;
          });
    }

    @Override
    public void check() {
      holders.check();
    }

    /** All processes request a lock in turn while it is held, and must get it in that order. */
    @Override
    public void atEnd() {
      List<Process> alive = processes.stream().filter(Process::isAlive).toList();
      DistributedLock.Held first = simulation.await(request(alive.get(0)), LIMIT).orElseThrow();
      List<Process> served = new ArrayList<>();
      for (Process process : alive) {
        request(process)
            .thenAccept(held -> {
              served.add(process);
              held.orElseThrow().close();
            });
        simulation.run(Duration.ofMillis(500));
      }
      first.close();
      simulation.runUntil(() -> served.size() == alive.size(), LIMIT);
      assertThat(served).as("order of the grants").hasSize(5).isEqualTo(alive);
    }

    private static CompletableFuture<Optional<DistributedLock.Held>> request(Process process) {
      return process.node().service().lock("line", LIMIT).acquire(LIMIT);
    }
  }
}
