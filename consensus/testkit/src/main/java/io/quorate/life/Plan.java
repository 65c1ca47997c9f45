package io.quorate.life;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/**
 * The cluster and the steps of one life.
 *
 * @param zones 0 for nodes without zones
 * @param roundTripMillis between zones; 0 within one site
 */
record Plan(long seed, int founders, int zones, int roundTripMillis, List<Move> moves) {
  private static final int[] SIZES = {1, 2, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 4, 4, 5, 5, 6, 7};

  /** A step with its own random numbers, which stay the same when other steps are dropped. */
  record Move(Step step, long dice) {}

  static Plan of(long seed) {
    RandomGenerator random = new SplittableRandom(seed).split();
    int founders = SIZES[random.nextInt(SIZES.length)];
    int zones = random.nextBoolean() ? 0 : random.nextInt(2, 4);
    int roundTrip = zones > 0 && random.nextBoolean() ? random.nextInt(20, 160) : 0;
    List<Step> urn =
        Stream.of(Step.values())
            .flatMap(step -> Collections.nCopies(step.weight, step).stream())
            .toList();
    List<Move> moves = new ArrayList<>();
    for (int left = random.nextInt(3, 8); left > 0; left--) {
      moves.add(new Move(urn.get(random.nextInt(urn.size())), random.nextLong()));
    }
    return new Plan(seed, founders, zones, roundTrip, moves);
  }

  Plan with(List<Move> others) {
    return new Plan(seed, founders, zones, roundTripMillis, others);
  }

  String describe() {
    return founders
        + (founders == 1 ? " founder" : " founders")
        + (zones == 0 ? "" : " in " + zones + " zones")
        + (roundTripMillis == 0 ? "" : ", " + roundTripMillis + " ms apart");
  }
}
