package io.quorate.clients;

import io.quorate.resilience.Outcome;
import io.quorate.resilience.Picker;
import io.quorate.resilience.Tried;
import io.quorate.resilience.Verdict;
import io.quorate.resilience.balance.LoadBalancer;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Picks the replicas for the attempts of one call. An error that the request has caused, such as
 * 404, is an answer for the guard, but its speed must not attract further calls to its replica.
 * Thread-safe.
 */
final class CallPicker<T> implements Picker<T> {
  /** Stands for a pause that no replica has asked for. */
  static final long NO_PAUSE = -1;

  private final Picker<T> replicas;
  private final Set<Object> rejecting = ConcurrentHashMap.newKeySet();
  private final Map<Long, T> targets = new ConcurrentHashMap<>();

  CallPicker(Picker<T> replicas) {
    this.replicas = replicas;
  }

  /** Notes that {@code replica} has rejected the request as invalid. */
  void rejectedBy(Object replica) {
    rejecting.add(replica);
  }

  /**
   * The wait before the next attempt: the pause that was asked for, unless another replica is left.
   */
  long pauseNanos(long askedNanos) {
    if (askedNanos == NO_PAUSE) {
      return NO_PAUSE;
    }
    boolean hasOther =
        replicas instanceof LoadBalancer<T> balancer
            && balancer.stats().replicas().stream()
                .filter(each -> each.state() == LoadBalancer.State.AVAILABLE)
                .anyMatch(each -> !targets.containsValue(each.replica().target()));
    return hasOther ? NO_PAUSE : askedNanos;
  }

  @Override
  public long pick(long affinity, Tried<T> tried, long nowNanos) {
    long token = replicas.pick(affinity, tried, nowNanos);
    if (token != NONE) {
      targets.put(token, replicas.target(token));
    }
    return token;
  }

  @Override
  public T target(long token) {
    return replicas.target(token);
  }

  @Override
  public void awaited(long token) {
    replicas.awaited(token);
  }

  @Override
  public boolean isSuspect(long token) {
    return replicas.isSuspect(token);
  }

  @Override
  public void done(long token, Outcome outcome, long nowNanos) {
    replicas.done(token, outcome, nowNanos);
  }

  @Override
  public void ended(long token, Verdict verdict, long nowNanos) {
    boolean isRejected = verdict == Verdict.ANSWERED && rejecting.contains(targets.get(token));
    replicas.ended(token, isRejected ? Verdict.INVALID : verdict, nowNanos);
  }

  @Override
  public boolean abandoned(long token, Outcome outcome, long nowNanos) {
    return replicas.abandoned(token, outcome, nowNanos);
  }
}
