package io.quorate.resilience.balance;

import java.util.Collection;
import java.util.OptionalDouble;
import java.util.stream.Stream;

/**
 * Distinguishes a replica that fails from requests that fail everywhere, such as those for unknown
 * users. Compares the failures of one replica with those of the others.
 */
final class Outliers {
  /** Other replicas with fewer recent calls are ignored. */
  private static final int MIN_CALLS = 20;

  /**
   * Up to this failure rate of the others, the configured number of consecutive failures ejects.
   */
  private static final double USUAL_FAILURE_RATE = 0.06;

  /** The number of standard deviations by which a success rate must be below the required one. */
  private static final double SIGNIFICANT = 3;

  private Outliers() {}

  /**
   * Returns whether the consecutive failures of a replica are caused by the replica and not by the
   * requests. If a third of all requests fail anyway, more than twice as many failures are needed.
   *
   * @param failuresThatEject the number needed if the others hardly fail
   */
  static <T> boolean isFailing(
      Member<T> member, Collection<Member<T>> members, int failuresThatEject) {
    double usual = usualFailureRate(member, members);
    double factor =
        usual <= USUAL_FAILURE_RATE ? 1 : Math.log(USUAL_FAILURE_RATE) / Math.log(usual);
    return usual < 1 && member.consecutiveFailures.get() >= failuresThatEject * factor;
  }

  /**
   * The failure rate of all others, or of those in the same zone if that is lower. Other zones may
   * have had no call since an outage long ago.
   */
  private static <T> double usualFailureRate(Member<T> member, Collection<Member<T>> members) {
    String zone = member.replica.zone();
    Stream<Member<T>> near = members.stream().filter(other -> other.replica.zone().equals(zone));
    return Math.min(
        medianRate(member, members.stream()).orElse(0), medianRate(member, near).orElse(1));
  }

  /** The median failure rate of the others: it stays low when up to half of them are down. */
  private static <T> OptionalDouble medianRate(Member<T> member, Stream<Member<T>> members) {
    double[] rates =
        members
            .filter(other -> other != member && other.recentCalls() >= MIN_CALLS)
            .mapToDouble(other -> likelyRate(other.recentFailures(), other.recentCalls()))
            .sorted()
            .toArray();
    return rates.length == 0
        ? OptionalDouble.empty()
        : OptionalDouble.of(rates[(rates.length - 1) / 2]);
  }

  /** The highest plausible failure rate, given these calls. */
  private static double likelyRate(double failures, double calls) {
    double rate = failures / calls;
    return Math.min(1, rate + 2 * Math.sqrt(rate * (1 - rate) / calls));
  }

  /** Returns whether a success rate over some calls is significantly below the required one. */
  static boolean isBelow(double rate, long calls, double required) {
    double deviation = Math.sqrt(required * (1 - required) / calls);
    return rate < required - SIGNIFICANT * deviation;
  }
}
