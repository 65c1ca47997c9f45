package io.quorate.partitioning;

import java.util.Collection;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;

/**
 * The placement in force: one value that many threads read and any may replace.
 *
 * <p>Readers never wait and see whole placements only. Changes are applied one after the other;
 * none is lost here, and the epoch never goes back.
 *
 * <p>Nodes that pass their placements on to each other, and {@link #offer} what they are sent, end
 * with the same placement, even after concurrent changes. Of two changes that were made at once on
 * different nodes one wins; the other is lost unless its node makes it again, as the next call of
 * {@link #replaceMembers} with the same list does. To lose none, let one node make all changes, or
 * agree on them by consensus.
 */
public final class LivePlacement<N> {
  private final AtomicReference<Partitioner<N>> current;

  /** Begins with the given placement. */
  public LivePlacement(Partitioner<N> first) {
    current = new AtomicReference<>(PlacementException.present(first, "first"));
  }

  /** The placement in force. */
  public Partitioner<N> current() {
    return current.get();
  }

  /**
   * Changes the placement, for example {@code live.change(p -> p.without("n3"))}.
   *
   * @param change called again, with the newer placement, whenever another change came first; where
   *     its plan leads is put into force whole, even if the plan was made from an older placement
   * @return the plan that was put into force, from the placement that it replaced
   * @throws PlacementException what {@code change} throws; the placement stays as it was
   */
  public RebalancePlan<N> change(Function<Partitioner<N>, RebalancePlan<N>> change) {
    while (true) {
      Partitioner<N> before = current.get();
      RebalancePlan<N> plan =
          PlacementException.present(change.apply(before), "plan").from(before);
      if (current.compareAndSet(before, plan.after())) {
        return plan;
      }
    }
  }

  /**
   * Makes these the members, in one change: {@link Partitioner#withMembers}.
   *
   * @return the plan that was put into force; without moves if the members are the same
   * @throws PlacementException if no member has weight or ids repeat; the placement stays as it was
   */
  public RebalancePlan<N> replaceMembers(Collection<Member<N>> members) {
    return change(placement -> placement.withMembers(members));
  }

  /**
   * Takes over a placement that another node made, if it {@linkplain Partitioner#supersedes
   * supersedes} the one in force. A placement that was created from scratch does not, since its
   * epoch begins again: continue from the newest placement instead.
   *
   * @return whether it did
   */
  public boolean offer(Partitioner<N> candidate) {
    PlacementException.present(candidate, "candidate");
    while (true) {
      Partitioner<N> known = current.get();
      if (!candidate.supersedes(known)) {
        return false;
      }
      if (current.compareAndSet(known, candidate)) {
        return true;
      }
    }
  }

  /**
   * The placement in force, for a request that was routed by the given epoch.
   *
   * <p>Where several nodes make changes, an epoch alone may name two placements for a moment: send
   * the fingerprint along and use {@link #require(long, long)}.
   *
   * @throws StaleEpochException if that is not the epoch in force: the sender must learn the newer
   *     placement, or this node must
   */
  public Partitioner<N> require(long requestEpoch) {
    Partitioner<N> known = current.get();
    if (known.epoch() != requestEpoch) {
      throw new StaleEpochException(requestEpoch, known.epoch());
    }
    return known;
  }

  /**
   * The placement in force, for a request that was routed by the placement with this epoch and
   * fingerprint.
   *
   * @throws StaleEpochException if that is not the placement in force
   */
  public Partitioner<N> require(long requestEpoch, long requestFingerprint) {
    Partitioner<N> known = require(requestEpoch);
    if (known.fingerprint() != requestFingerprint) {
      throw new StaleEpochException(requestEpoch, requestFingerprint, known.fingerprint());
    }
    return known;
  }
}
