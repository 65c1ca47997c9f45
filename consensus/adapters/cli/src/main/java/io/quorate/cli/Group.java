package io.quorate.cli;

import io.quorate.core.admin.Report;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/** A Raft group, as its replicas have reported it. */
final class Group {
  private static final long MAX_DISK_WAIT_MILLIS = 2_000;

  private static final Comparator<Part> BY_LOG =
      Comparator.<Part>comparingLong(part -> part.report().number("lastTerm"))
          .thenComparingLong(part -> part.report().number("lastIndex"));

  private final List<Part> replicas;

  /** Tells nodes that answer, but make no reports; they are assumed to work. */
  private final Predicate<String> isOlder;

  /** The replica that knows the members best. */
  private final Part newest;

  Group(List<Part> replicas, Predicate<String> isOlder) {
    this.replicas = replicas;
    this.isOlder = isOlder;
    this.newest = replicas.stream().max(BY_LOG).orElseThrow();
  }

  String name() {
    return newest.name();
  }

  List<Part> replicas() {
    return replicas;
  }

  Optional<Part> on(String node) {
    return replicas.stream().filter(part -> part.node().equals(node)).findFirst();
  }

  /** The replica with the most complete log. */
  Part newest() {
    return newest;
  }

  boolean hasLog() {
    return newest.report().number("lastIndex") > 0;
  }

  List<String> members() {
    return newest.report().texts("members");
  }

  List<String> voters() {
    return newest.report().texts("voters");
  }

  /** The replica that leads in the highest term. */
  Optional<Part> leader() {
    return replicas.stream()
        .filter(part -> part.report().text("role").equals("leader"))
        .max(Comparator.comparingLong(part -> part.report().number("term")));
  }

  /** The name of the leader, which may run an older release. */
  Optional<String> leaderName() {
    return leader()
        .map(Part::node)
        .or(() -> Optional.of(newest.report().text("leader")).filter(isOlder));
  }

  long commitIndex() {
    return replicas.stream().mapToLong(part -> part.report().number("commitIndex")).max().orElse(0);
  }

  long lagOf(Part replica) {
    return Math.max(0, commitIndex() - replica.report().number("appliedIndex"));
  }

  /** 0 for the leader, 1 for a node that follows a leader, and 2 for others. */
  int rank(String node) {
    Report replica = on(node).map(Part::report).orElse(Report.EMPTY);
    if (replica.has("failure") || !replica.has("leader")) {
      return 2;
    }
    return leaderName().equals(Optional.of(node)) ? 0 : 1;
  }

  /** Returns whether the vote of {@code node} counts now. */
  boolean counts(String node) {
    return isOlder.test(node)
        || on(node).filter(part -> part.report().flag("votes") && !hangs(part)).isPresent();
  }

  /** Returns whether a replica has waited for its disk for longer than a write may take. */
  static boolean hangs(Part replica) {
    return replica.report().number("diskWaitMillis") > MAX_DISK_WAIT_MILLIS;
  }

  /** Returns whether the voters would have a majority if {@code stopped} did not run. */
  boolean hasQuorumWithout(String stopped) {
    List<String> outgoing = newest.report().texts("outgoing");
    return isMajority(voters(), stopped) && (outgoing.isEmpty() || isMajority(outgoing, stopped));
  }

  boolean hasQuorum() {
    return hasQuorumWithout("");
  }

  private boolean isMajority(List<String> voters, String stopped) {
    return 2 * voters.stream().filter(node -> counts(node) && !node.equals(stopped)).count()
        > voters.size();
  }

  /** The voters that do not count now. */
  List<String> missing() {
    return voters().stream().filter(node -> !counts(node)).toList();
  }
}
