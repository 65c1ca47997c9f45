package io.quorate.resilience.balance;

import io.quorate.resilience.Picker;
import io.quorate.resilience.Tried;
import java.util.List;
import java.util.Objects;
import java.util.function.LongFunction;

/** Keeps the calls about one key at one replica, as long as that is reasonable. */
final class Affinity<T> extends Policy<T> {
  private final LongFunction<? extends List<? extends T>> preference;
  private final double maxLoad;
  private final Policy<T> fallback;
  private final CallbackFailureLog failures = new CallbackFailureLog("affinity's preference");

  Affinity(
      LongFunction<? extends List<? extends T>> preference, double maxLoad, Policy<T> fallback) {
    this.preference = Objects.requireNonNull(preference, "preference");
    if (!(maxLoad > 1)) {
      throw new IllegalArgumentException("maxLoad must be above 1, was " + maxLoad);
    }
    this.maxLoad = maxLoad;
    this.fallback = fallback;
  }

  @Override
  boolean spansZones() {
    return true;
  }

  @Override
  Member<T> pick(Group<T> group, Tried<T> tried, int level, long affinity, long random, int tick) {
    Member<T> owner = choose(group, tried, level, affinity, random, tick);
    return owner != null ? owner : fallback.pick(group, tried, level, affinity, random, tick);
  }

  /** Other keys would lose their sessions or caches. */
  @Override
  boolean mayTry(Member<T> member, long affinity) {
    if (affinity == Picker.NO_KEY) {
      return true;
    }
    try {
      List<? extends T> targets = preference.apply(affinity);
      return !targets.isEmpty() && member.target.equals(targets.get(0));
    } catch (RuntimeException | Error e) {
      failures.add(e);
      return false;
    }
  }

  /** The replacement of a key's owners: the same for each call about the key. */
  private static <T> Member<T> substitute(
      Group<T> group, Tried<T> tried, int level, long affinity, double bound) {
    Member<T> best = null;
    double bestScore = 0;
    for (int i = 0; i < group.members.length; i++) {
      Member<T> member = group.members[i];
      double weight = group.weightAt(i);
      long hash = PickRandom.mix(affinity ^ PickRandom.mix(member.target.hashCode()));
      // Rendezvous hashing. Equal weights give the order of the hashes.
      double score = group.isUneven ? weight / -Math.log(0.5 + hash * 0x1p-64) : hash;
      if ((best == null || score > bestScore)
          && member.inFlight() < bound * weight
          && Group.admits(member, tried, level)) {
        best = member;
        bestScore = score;
      }
    }
    return best;
  }

  @Override
  Member<T> choose(
      Group<T> group, Tried<T> tried, int level, long affinity, long random, int tick) {
    if (affinity == Picker.NO_KEY) {
      return null;
    }
    try {
      return preferred(preference.apply(affinity), group, tried, level, affinity);
    } catch (RuntimeException | Error e) {
      // Users' code, null lists among it: the call goes where it would without affinity.
      failures.add(e);
      return null;
    }
  }

  private Member<T> preferred(
      List<? extends T> targets, Group<T> group, Tried<T> tried, int level, long affinity) {
    double bound = maxLoad == Double.POSITIVE_INFINITY ? maxLoad : loadBound(group);
    // Keys join a newcomer in the order of this number, which is the key's own.
    double turn = PickRandom.fraction(PickRandom.mix(affinity));
    for (int i = 0; i < targets.size(); i++) {
      Group.Share<T> share = group.shareOf(targets.get(i));
      if (share != null
          && turn < share.ramp()
          && share.member().inFlight() < bound * share.weight()
          && Group.admits(share.member(), tried, level)) {
        return share.member();
      }
    }
    return targets.isEmpty() ? null : substitute(group, tried, level, affinity, bound);
  }

  /** Calls in flight for each unit of weight below which a replica takes another one. */
  private double loadBound(Group<T> group) {
    int inFlight = 1;
    for (Member<T> member : group.members) {
      inFlight += member.inFlight();
    }
    return maxLoad * inFlight / group.weight;
  }
}
