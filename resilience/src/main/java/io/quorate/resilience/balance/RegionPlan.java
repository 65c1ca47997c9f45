package io.quorate.resilience.balance;

import java.util.Arrays;
import java.util.List;

/**
 * The share of the calls that each region gets. Immutable.
 *
 * @param regions indexes in order of preference
 * @param bounds cumulative shares
 */
record RegionPlan(int[] regions, double[] bounds) {
  /** The weight of a region that stays down, if no region is in service. */
  private static final double TRIAL_WEIGHT = 0.01;

  /**
   * Each region takes as many of the remaining calls as it has capacity for. The nearest returning
   * region also takes the calls for which the regions in full service have no capacity.
   */
  static <T> RegionPlan of(List<Region<T>> order, RegionRouter.Options options, long nowNanos) {
    int[] indexes = order.stream().mapToInt(region -> region.index).toArray();
    double[] shares = new double[indexes.length];
    double missing = 1;
    for (Region<T> region : order) {
      missing -= region.phase == Region.Phase.UP ? region.fullCapacity(options) : 0;
    }
    double rest = 1;
    for (int i = 0; i < shares.length; i++) {
      double capacity = order.get(i).capacity(options, nowNanos);
      if (order.get(i).phase == Region.Phase.RETURNING && missing > 0) {
        capacity = Math.max(capacity, Math.min(order.get(i).fullCapacity(options), missing));
        missing -= capacity;
      }
      shares[i] = rest * capacity;
      rest -= shares[i];
    }
    double carried = 1 - rest;
    if (carried <= 0) {
      shares = lastResort(order, options);
      carried = Arrays.stream(shares).sum();
    }
    double[] bounds = new double[shares.length];
    double sum = 0;
    for (int i = 0; i < shares.length; i++) {
      sum += shares[i] / carried;
      bounds[i] = sum;
    }
    return new RegionPlan(indexes, bounds);
  }

  /** The share of the calls that the region with this index gets. */
  double shareOf(int region) {
    int at = 0;
    while (regions[at] != region) {
      at++;
    }
    return at == 0 ? bounds[0] : bounds[at] - bounds[at - 1];
  }

  /**
   * Weights for the time in which no region is in service. The nearest region that has enough
   * capacity and answers takes the calls; nearer ones that are down get a few, so that a recovery
   * is noticed. If all lack capacity, the one with the most takes the calls.
   */
  private static <T> double[] lastResort(List<Region<T>> order, RegionRouter.Options options) {
    double[] weights = new double[order.size()];
    int best = 0;
    for (int i = 0; i < order.size(); i++) {
      double availability = order.get(i).balancer.availability();
      if (availability >= options.minAvailability()) {
        weights[i] = order.get(i).staysDown() ? TRIAL_WEIGHT : 1;
        if (weights[i] == 1) {
          return weights;
        }
      }
      best = availability > order.get(best).balancer.availability() ? i : best;
    }
    if (weights[best] == 0) {
      weights[best] = 1;
    }
    return weights;
  }
}
