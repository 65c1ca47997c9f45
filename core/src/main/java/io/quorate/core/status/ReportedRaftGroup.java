package io.quorate.core.status;

import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/** A Raft group, as its replicas have reported it. */
public final class ReportedRaftGroup {
  private static final long MAX_DISK_WAIT_MILLIS = 2_000;

  private static final Comparator<ReportedComponent> BY_LOG =
      Comparator.<ReportedComponent>comparingLong(part -> part.replica().lastTerm())
          .thenComparingLong(part -> part.replica().lastIndex());

  private final List<ReportedComponent> replicas;

  /** The replica that knows the members best. */
  private final ReportedComponent newest;

  public ReportedRaftGroup(List<ReportedComponent> replicas) {
    this.replicas = replicas;
    this.newest = replicas.stream().max(BY_LOG).orElseThrow();
  }

  public String name() {
    return newest.name();
  }

  public List<ReportedComponent> replicas() {
    return replicas;
  }

  public Optional<ReportedComponent> on(String node) {
    return replicas.stream().filter(part -> part.node().equals(node)).findFirst();
  }

  /** The replica with the most complete log. */
  public ReportedComponent newest() {
    return newest;
  }

  public boolean hasLog() {
    return newest.replica().lastIndex() > 0;
  }

  public List<String> members() {
    return newest.status().members();
  }

  public List<String> voters() {
    return newest.replica().voters();
  }

  /** The replica that leads in the highest term. */
  public Optional<ReportedComponent> leader() {
    return replicas.stream()
        .filter(part -> part.replica().leads())
        .max(Comparator.comparingLong(part -> part.replica().term()));
  }

  public Optional<String> leaderName() {
    return leader().map(ReportedComponent::node);
  }

  public long commitIndex() {
    return replicas.stream().mapToLong(part -> part.replica().commitIndex()).max().orElse(0);
  }

  public long lagOf(ReportedComponent replica) {
    return Math.max(0, commitIndex() - replica.replica().appliedIndex());
  }

  /** 0 for the leader, 1 for a node that follows a leader, and 2 for others. */
  public int rank(String node) {
    if (on(node)
        .filter(part -> part.status().is(HealthAspect.RUNNING))
        .flatMap(part -> part.replica().leader())
        .isEmpty()) {
      return 2;
    }
    return leaderName().equals(Optional.of(node)) ? 0 : 1;
  }

  /** Returns whether the vote of {@code node} counts now. */
  public boolean counts(String node) {
    return on(node)
        .filter(part -> !hangs(part))
        .flatMap(part -> part.replica().driver())
        .filter(ComponentDetail.Driver::votes)
        .isPresent();
  }

  /** Returns whether a replica has waited for its disk for longer than a write may take. */
  public static boolean hangs(ReportedComponent replica) {
    return replica
        .replica()
        .driver()
        .filter(driver -> driver.diskWaitMillis() > MAX_DISK_WAIT_MILLIS)
        .isPresent();
  }

  /** Returns whether the voters would have a majority if {@code stopped} did not run. */
  public boolean hasQuorumWithout(String stopped) {
    return hasQuorumWithout(List.of(stopped));
  }

  boolean hasQuorumWithout(List<String> stopped) {
    List<String> outgoing = newest.replica().outgoing();
    return isMajority(voters(), stopped) && (outgoing.isEmpty() || isMajority(outgoing, stopped));
  }

  public boolean hasQuorum() {
    return hasQuorumWithout("");
  }

  private boolean isMajority(List<String> voters, List<String> stopped) {
    return 2 * voters.stream().filter(node -> counts(node) && !stopped.contains(node)).count()
        > voters.size();
  }

  /** The voters that do not count now. */
  public List<String> missing() {
    return voters().stream().filter(node -> !counts(node)).toList();
  }

  /** Returns whether the group has a leader and all its voters, and no replica has stopped. */
  public boolean isHealthy() {
    return leaderName().isPresent()
        && missing().isEmpty()
        && replicas.stream().allMatch(part -> part.status().is(HealthAspect.RUNNING));
  }
}
