package io.quorate.examples.conditions;

import io.quorate.core.sim.SimulationFailure;
import io.quorate.core.sim.SimulationOptions;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.stream.Collectors;

/** One component under one or two conditions, with the seed that determines the whole run. */
record Cell(Component component, List<Condition> conditions, long seed) {
  Cell {
    conditions = conditions.stream().sorted().toList();
  }

  static Cell of(Component component, Condition... conditions) {
    return new Cell(component, List.of(conditions), 1);
  }

  /** The column of the table, such as {@code far} or {@code far+pauses}. */
  String column() {
    return conditions.stream().map(Condition::label).collect(Collectors.joining("+"));
  }

  String name() {
    return component.name() + " " + column();
  }

  /** Returns whether all conditions can be expressed for the component. */
  boolean applies() {
    try (Cluster cluster = new Cluster(SimulationOptions.seeded(seed), new Findings())) {
      Workload workload = component.workload().apply(cluster);
      return conditions.stream().allMatch(condition -> condition.appliesTo(workload));
    }
  }

  /** Runs the cell. Every failure becomes a finding, so that other cells can still run. */
  Findings run() {
    Findings findings = new Findings();
    if (!applies()) {
      return findings;
    }
    try (Warnings warnings = new Warnings()) {
      Optional<Traffic> traffic = runTrial(findings, warnings);
      if (traffic.isPresent()) {
        compareWithGoodNetwork(traffic.get(), findings, warnings);
      }
    } catch (StalledException e) {
      findings.fail(Check.PROGRESS, e.getMessage());
    } catch (CompletionException e) {
      findings.fail(Check.PROGRESS, "a required step failed: " + e.getCause());
    } catch (SimulationFailure e) {
      // Without a cause, the simulation has reached its limit of time or events.
      findings.fail(e.getCause() == null ? Check.PROGRESS : Check.SAFETY, describe(e));
    } catch (OutOfMemoryError e) {
      findings.fail(Check.BOUNDS, describe(e));
    } catch (RuntimeException | AssertionError e) {
      findings.fail(Check.SAFETY, describe(e));
    }
    return findings;
  }

  private Optional<Traffic> runTrial(Findings findings, Warnings warnings) {
    SimulationOptions options = SimulationOptions.seeded(seed);
    for (Condition condition : conditions) {
      options = condition.adjust(options);
    }
    try (Cluster cluster = new Cluster(options, findings)) {
      conditions.forEach(condition -> condition.arrange(cluster));
      return new Trial(component.workload().apply(cluster), findings, warnings).run(conditions);
    }
  }

  private void compareWithGoodNetwork(Traffic traffic, Findings findings, Warnings warnings) {
    try (Cluster cluster = new Cluster(SimulationOptions.seeded(seed), findings)) {
      Trial trial = new Trial(component.workload().apply(cluster), findings, warnings);
      long goodBytes = trial.repeat(traffic);
      findings.require(
          Check.WASTE,
          traffic.bytes() <= 2 * goodBytes,
          traffic.bytes() + " bytes were sent, and " + goodBytes + " on a good network");
    }
  }

  /** The failure, and the code in which its root cause arose. */
  private static String describe(Throwable failure) {
    Throwable root = failure;
    while (root.getCause() != null) {
      root = root.getCause();
    }
    Optional<StackTraceElement> origin =
        Arrays.stream(root.getStackTrace())
            .filter(frame -> frame.getClassName().startsWith("io.quorate."))
            .filter(frame -> !frame.getClassName().startsWith("io.quorate.core.sim."))
            .findFirst();
    return failure + origin.map(frame -> " at " + frame).orElse("");
  }
}
