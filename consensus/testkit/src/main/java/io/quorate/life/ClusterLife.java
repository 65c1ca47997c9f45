package io.quorate.life;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.sim.Shrinker;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;

/**
 * Simulates the whole life of a service on a {@link Cluster}. A seed chooses the cluster and some
 * {@linkplain Step steps}: faults, operations with the real command line, and mistakes. The life
 * fails if a {@linkplain Check promise} is broken, and replays exactly from its seed.
 *
 * <p>Not thread-safe.
 *
 * <p>The operator opens closed stores only when a command asks for that.
 *
 * <p>A seed gives the same life as long as the service and the library stay the same. Its cluster
 * has one to seven members, with or without zones and long links. Some clusters grow from one node.
 * Some lose a disk after all other nodes have stopped in order, and must recover without the loss
 * of a write.
 *
 * <p>A node gets no requests after three consecutive failed probes of {@code /ready}, which are 2 s
 * apart. If {@code ready()} fails, the service restarts. The operator acts on the answers of {@code
 * can-stop}, {@code /ready}, {@code remove} and {@code doctor}, so data that is lost after their
 * approval fails the life.
 *
 * <p>A wait for a future of the library fails the life with the line of the call, even if the
 * exception is caught. After 5 s of any other wait, {@link #run} throws with the stack. A life also
 * fails if a callback throws in 20 calls and never returns, or if another thread calls the library.
 *
 * @param <S> the service in one process
 */
public final class ClusterLife<S> {
  private static final int MAX_SHRINKING_RUNS = 40;

  private final Function<Life, ? extends Application<S>> applications;
  private final LifeOptions options;

  /** The resources of a fresh cluster, by its shape and version. */
  private final Map<List<Integer>, IdleResourceUsage> fresh = new HashMap<>();

  /**
   * The result of one life.
   *
   * @param violated empty if all promises were kept
   * @param story the events; the last line of a failed life names the violation
   * @param occurrences the number of times that each fault, operation and mistake took effect
   */
  public record Outcome(
      long seed,
      Optional<Check> violated,
      List<String> story,
      SortedMap<String, Integer> occurrences) {}

  private ClusterLife(Function<Life, ? extends Application<S>> applications, LifeOptions options) {
    this.options = Objects.requireNonNull(options, "options");
    this.applications = Objects.requireNonNull(applications, "applications");
  }

  /** The lives of an application, of which {@code applications} makes a new instance each time. */
  public static <S> ClusterLife<S> of(Function<Life, ? extends Application<S>> applications) {
    return new ClusterLife<>(applications, LifeOptions.defaults());
  }

  /**
   * The lives of a service whose invariant needs no record of its requests.
   *
   * @param open as {@link Application#open}
   * @param work as {@link Application#work}
   * @param invariant as {@link Application#check}. It must also hold in each archive. It is skipped
   *     once data is {@linkplain Life#isMixed mixed}
   */
  public static <S> ClusterLife<S> of(
      Function<Cluster, S> open,
      BiFunction<S, RandomGenerator, CompletableFuture<?>> work,
      Function<S, CompletableFuture<?>> invariant) {
    Objects.requireNonNull(open, "open");
    Objects.requireNonNull(work, "work");
    Objects.requireNonNull(invariant, "invariant");
    return of(life ->
        new Application<S>() {
          @Override
          public S open(Cluster cluster) {
            return open.apply(cluster);
          }

          @Override
          public CompletableFuture<?> work(S service, RandomGenerator random) {
            return work.apply(service, random);
          }

          @Override
          public CompletableFuture<?> check(S service) {
            return life.isMixed()
                ? CompletableFuture.completedFuture(null)
                : invariant.apply(service);
          }

          @Override
          public CompletableFuture<?> checkRestored(S restored, long backupNanos) {
            return check(restored);
          }
        });
  }

  /**
   * Returns the lives of the same application with other options.
   *
   * @since 0.2.0
   */
  public ClusterLife<S> with(LifeOptions options) {
    return new ClusterLife<>(applications, options);
  }

  /**
   * Describes what lives with these {@code occurrences} have not tested: callbacks that never
   * returned, skipped invariants and seeds, and steps that never took effect.
   *
   * @since 0.2.0
   */
  public List<String> gaps(Map<String, Integer> occurrences) {
    return CoverageGaps.gaps(occurrences, options.steps());
  }

  /**
   * Runs the lives of {@code count} seeds from {@code firstSeed} on. Prints their {@link #gaps} to
   * the standard output.
   *
   * @return the number of times that each fault, operation and mistake took effect
   * @throws AssertionError with the seed and the {@link #explain story} of the first life that
   *     fails
   */
  public SortedMap<String, Integer> check(long firstSeed, int count) {
    if (count < 1) {
      throw new IllegalArgumentException("count must be at least 1, was " + count);
    }
    SortedMap<String, Integer> occurrences = new TreeMap<>();
    for (int i = 0; i < count; i++) {
      if (options.skippedSeeds().contains(firstSeed + i)) {
        occurrences.merge(CoverageGaps.SKIPPED_SEED, 1, Integer::sum);
        continue;
      }
      Outcome outcome = run(firstSeed + i);
      if (outcome.violated().isPresent()) {
        throw new AssertionError(String.join("\n", explain(outcome.seed()).story()));
      }
      outcome.occurrences().forEach((kind, times) -> occurrences.merge(kind, times, Integer::sum));
    }
    gaps(occurrences).forEach(gap -> System.out.println("ClusterLife: " + gap));
    return occurrences;
  }

  /**
   * Runs one life, and returns all its events.
   *
   * @throws IllegalStateException if the service blocks the thread of the simulation
   */
  public Outcome run(long seed) {
    return run(SimulationPlan.of(seed, options));
  }

  /**
   * Runs one life. If it fails, drops the steps without which the same check still fails. The story
   * has at most 30 lines.
   */
  public Outcome explain(long seed) {
    SimulationPlan plan = SimulationPlan.of(seed, options);
    Outcome[] shortest = {run(plan)};
    Optional<Check> violated = shortest[0].violated();
    if (violated.isPresent()) {
      Predicate<List<SimulationPlan.Move>> fails =
          moves -> {
            Outcome outcome = run(plan.with(moves));
            shortest[0] = outcome.violated().equals(violated) ? outcome : shortest[0];
            return shortest[0] == outcome;
          };
      Shrinker.shrink(plan.moves(), fails, MAX_SHRINKING_RUNS);
    }
    return new Outcome(
        seed, violated, SimulationEventLog.abridge(shortest[0].story()), shortest[0].occurrences());
  }

  Outcome run(SimulationPlan plan) {
    return BlockedThreadWatchdog.run(plan.seed(), () -> simulate(plan));
  }

  private Outcome simulate(SimulationPlan plan) {
    try (SimulatedSite<S> site =
        new SimulatedSite<>(plan, applications, SimulatedSite.names(plan.initialMembers()))) {
      Optional<Check> violated = Optional.empty();
      site.eventLog.tell("seed " + plan.seed() + ": " + plan.describe());
      try {
        live(site);
      } catch (AssertionError | RuntimeException e) {
        Violation violation = Violation.of(e, Check.PROGRESS);
        violated = Optional.of(violation.check);
        site.eventLog.tell("VIOLATED " + violation.getMessage() + origin(violation));
      }
      return new Outcome(
          plan.seed(), violated, List.copyOf(site.eventLog.lines()), site.eventLog.occurrences());
    }
  }

  /** The place at which an unexpected exception was thrown. */
  private static String origin(Violation violation) {
    Throwable root = violation;
    while (root.getCause() != null) {
      root = root.getCause();
    }
    return root == violation || violation.check != Check.PROGRESS
        ? ""
        : " at " + Violation.place(root.getStackTrace());
  }

  private void live(SimulatedSite<S> site) {
    SimulatedOperator<S> operator = new SimulatedOperator<>(site);
    operator.start();
    site.plan.moves().forEach(operator::perform);
    operator.finish();
    site.loaded = false;
    site.callbacks.requireSuccess();
    if (site.life.isMixed()) {
      site.eventLog.tell("the invariant is skipped, because data of different times is mixed");
    }
    site.eventLog.count(site.life.isMixed() ? CoverageGaps.SKIPPED : CoverageGaps.CHECKED);
    site.checkData();
    List<Integer> shape = List.of(site.members.size(), site.version);
    // The application may vary with its seed, so the cheap comparison can only acquit.
    if (!IdleResourceUsage.measure(site)
        .isLike(fresh.computeIfAbsent(shape, any -> restOfFresh(0, shape)))) {
      IdleResourceUsage.require(site, restOfFresh(site.plan.seed(), shape));
    }
    IdleResourceUsage.requireHeap(site);
  }

  private IdleResourceUsage restOfFresh(long seed, List<Integer> sizeAndVersion) {
    int size = sizeAndVersion.get(0);
    try (SimulatedSite<S> site =
        new SimulatedSite<>(
            new SimulationPlan(seed, size, 0, 0, List.of(), options),
            applications,
            SimulatedSite.names(size))) {
      site.members.forEach(member -> site.life.versions.put(member.id, sizeAndVersion.get(1)));
      site.found();
      site.run(5_000);
      site.loaded = false;
      site.run(5_000);
      return IdleResourceUsage.measure(site);
    }
  }
}
