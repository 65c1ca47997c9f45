package io.quorate.consensus.election;

import java.util.OptionalLong;

/**
 * Decides when the leader of a group may act as elected, so that two tenures never overlap. Pure;
 * owned by the group's loop.
 *
 * <p>A tenure lasts for the lease, counted from the last moment for which a majority confirms the
 * leader. A later leader has a vote of that majority, given after that moment. So once the later
 * leader has waited for the lease and a tenth of it, the earlier tenure has ended, if no clock runs
 * more than a tenth faster than another.
 */
final class LeaderTenure {
  private static final int SPARE_PART = 10;

  private final long leaseNanos;
  private long term = -1;
  private long beginsNanos;
  private long endsNanos;

  /**
   * @param leaseNanos the lease; with 0, a leader's tenure begins with its election and ends when
   *     it learns of another leader
   */
  LeaderTenure(long leaseNanos) {
    this.leaseNanos = leaseNanos;
  }

  /** Records that this node leads {@code term}, last confirmed at {@code confirmedNanos}. */
  void leads(long newTerm, OptionalLong confirmedNanos, long nowNanos) {
    if (newTerm != term) {
      term = newTerm;
      beginsNanos = nowNanos + leaseNanos + leaseNanos / SPARE_PART;
      endsNanos = nowNanos;
    }
    if (confirmedNanos.isPresent()) {
      endsNanos = confirmedNanos.getAsLong() + leaseNanos;
    }
  }

  /** Records that this node does not lead. */
  void follows() {
    term = -1;
  }

  /** The term of this node's tenure; empty if it has none at {@code nowNanos}. */
  OptionalLong token(long nowNanos) {
    boolean inOffice =
        term >= 0 && (leaseNanos == 0 || nowNanos - beginsNanos >= 0 && nowNanos - endsNanos < 0);
    return inOffice ? OptionalLong.of(term) : OptionalLong.empty();
  }
}
