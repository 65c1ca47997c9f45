package io.quorate.life;

import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/**
 * The cluster and the steps of one simulation run.
 *
 * @param zones 0 for nodes without zones
 * @param roundTripMillis between zones; 0 within one site
 */
record SimulationPlan(
    long seed,
    int initialMembers,
    int zones,
    int roundTripMillis,
    List<Move> moves,
    LifeOptions options) {
  private static final int[] SIZES = {1, 2, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 4, 4, 5, 5, 6, 7};
  private static final Set<Step> CONDITIONS = EnumSet.range(Step.FAILED_SYNC, Step.UNOPENED_STORES);
  private static final List<Step> OPERATIONS =
      List.of(Step.REPLACE, Step.REMOVE, Step.REPLACE_INITIAL_MEMBERS, Step.UPDATE, Step.BACKUP);

  /** A step with its own random numbers, which stay the same when other steps are dropped. */
  record Move(Step step, long dice) {}

  static SimulationPlan of(long seed, LifeOptions options) {
    RandomGenerator random = new SplittableRandom(seed).split();
    int initialMembers = SIZES[random.nextInt(SIZES.length)];
    int zones = random.nextBoolean() ? 0 : random.nextInt(2, 4);
    int roundTrip = zones > 0 && random.nextBoolean() ? random.nextInt(20, 160) : 0;
    List<Step> steps = Stream.of(Step.values()).filter(options.steps()::contains).toList();
    List<Step> urn =
        steps.stream().flatMap(step -> Collections.nCopies(step.weight, step).stream()).toList();
    List<Move> moves = new ArrayList<>();
    for (int left = random.nextInt(3, 8); left > 0 && !urn.isEmpty(); left--) {
      moves.add(new Move(urn.get(random.nextInt(urn.size())), random.nextLong()));
    }
    List<Step> operations = OPERATIONS.stream().filter(steps::contains).toList();
    for (Step step : steps) {
      boolean isDrawn = random.nextInt(100) < step.percent;
      if (isDrawn && step == Step.GROWTH) {
        initialMembers = 1;
        if (steps.contains(Step.ORDERLY_STOPS)) {
          moves.addFirst(new Move(Step.ORDERLY_STOPS, random.nextLong()));
        }
        moves.addFirst(new Move(step, random.nextLong()));
      } else if (isDrawn) {
        int index = random.nextInt(moves.size() + 1);
        moves.add(index, new Move(step, random.nextLong()));
        if (CONDITIONS.contains(step) && !operations.isEmpty()) {
          moves.add(index + 1, new Move(SimulatedSite.pick(operations, random), random.nextLong()));
        }
      }
    }
    return new SimulationPlan(seed, initialMembers, zones, roundTrip, moves, options);
  }

  SimulationPlan with(List<Move> others) {
    return new SimulationPlan(seed, initialMembers, zones, roundTripMillis, others, options);
  }

  /** A second cluster with the same options, in one zone and without steps. */
  SimulationPlan quiet(long otherSeed, int size) {
    return new SimulationPlan(otherSeed, size, 0, 0, List.of(), options);
  }

  boolean has(Step step) {
    return moves.stream().anyMatch(move -> move.step() == step);
  }

  String describe() {
    return initialMembers
        + (initialMembers == 1 ? " initial member" : " initial members")
        + (zones == 0 ? "" : " in " + zones + " zones")
        + (roundTripMillis == 0 ? "" : ", " + roundTripMillis + " ms apart");
  }
}
