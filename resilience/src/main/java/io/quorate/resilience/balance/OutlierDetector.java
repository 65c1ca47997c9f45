package io.quorate.resilience.balance;

import io.quorate.resilience.judge.FailureRateComparison;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Distinguishes a replica that fails from requests that fail everywhere, such as those for unknown
 * users. Compares the failures of one replica with those of the others.
 */
final class OutlierDetector {
  /** Other replicas with fewer recent calls are ignored. */
  private static final int MIN_CALLS = 20;

  /**
   * Up to this failure rate of the others, the configured number of consecutive failures ejects.
   */
  private static final double USUAL_FAILURE_RATE = 0.06;

  /** The evidence that a success rate is below the required one: three standard deviations. */
  private static final double SIGNIFICANT = 4.5;

  /** A number of calls whose rate has no uncertainty, since the required rate has a margin. */
  private static final double EXACT = 1e7;

  private static final int PROBATION_CALLS = 3;

  private OutlierDetector() {}

  /**
   * Returns whether the consecutive failures of a replica are caused by the replica and not by the
   * requests. If a third of all requests fail anyway, more than twice as many failures are needed.
   *
   * @param failuresThatEject the number needed if the others hardly fail
   */
  static <T> boolean isFailing(
      Member<T> member, Collection<Member<T>> members, int failuresThatEject) {
    int failures = member.consecutiveFailures.get();
    double needed = -failuresThatEject * Math.log(USUAL_FAILURE_RATE);
    Predicate<Member<T>> isBetter =
        peer ->
            rate(peer) <= USUAL_FAILURE_RATE / 2
                || FailureRateComparison.evidence(
                        failures, failures, peer.recentFailures(), peer.recentCalls())
                    >= needed;
    // Replicas in other zones may have had no call since an outage long ago.
    String zone = member.replica.zone();
    Stream<Member<T>> near = members.stream().filter(other -> other.replica.zone().equals(zone));
    return failures >= failuresThatEject
        && (median(member, members.stream()).map(isBetter::test).orElse(true)
            || median(member, near).filter(isBetter).isPresent());
  }

  /**
   * Counts a failed call on probation, and returns whether the replica is the cause. One call
   * decides, or three if requests often fail everywhere.
   */
  static <T> boolean hasFailedProbation(Member<T> member, Collection<Member<T>> members) {
    boolean isCommon =
        median(member, members.stream())
            .filter(peer -> rate(peer) > USUAL_FAILURE_RATE)
            .isPresent();
    return !isCommon || member.consecutiveFailures.incrementAndGet() >= PROBATION_CALLS;
  }

  /** The peer with the median failure rate, which stays low when up to half of them are down. */
  private static <T> Optional<Member<T>> median(Member<T> member, Stream<Member<T>> members) {
    // Rates are read once, since calls end during the sort.
    List<Map.Entry<Member<T>, Double>> peers =
        members
            .filter(other -> other != member && other.recentCalls() >= MIN_CALLS)
            .map(other -> Map.entry(other, rate(other)))
            .sorted(Map.Entry.comparingByValue())
            .toList();
    return peers.stream()
        .skip(Math.max(0, peers.size() - 1) / 2)
        .findFirst()
        .map(Map.Entry::getKey);
  }

  private static double rate(Member<?> member) {
    return (double) member.recentFailures() / Math.max(1, member.recentCalls());
  }

  /**
   * The members whose success rate is significantly below the required share of the others'. Starts
   * a new stretch of calls for each member with a clear result.
   */
  static <T> List<Member<T>> belowRequiredRate(
      Collection<Member<T>> members, EjectionOptions options) {
    long calls = members.stream().mapToLong(Member::callsSinceJudged).sum();
    long failures = members.stream().mapToLong(Member::failuresSinceJudged).sum();
    List<Member<T>> worse = new ArrayList<>();
    for (Member<T> member : members) {
      long own = member.callsSinceJudged();
      long others = calls - own;
      if (own >= options.minCalls() && others >= options.minCalls()) {
        long failed = member.failuresSinceJudged();
        double allowed = 1 - options.minSuccessRate() * (others - (failures - failed)) / others;
        double evidence = FailureRateComparison.evidence(failed, own, allowed * EXACT, EXACT);
        if (evidence >= SIGNIFICANT) {
          worse.add(member);
        }
        if (evidence >= SIGNIFICANT || evidence == 0) {
          member.judged();
        }
      }
    }
    return worse;
  }
}
