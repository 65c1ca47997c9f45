package io.quorate.resilience.serving;

import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * The traffic split that routers share, and one router's rollbacks that the shared split does not
 * contain yet. Immutable.
 *
 * @param routed the split that calls follow: {@code shared} without the {@code worse} versions
 * @param worse versions that stay out until a shared split rolls them back or allows them
 */
record SplitRollbackState(Split shared, Split routed, SortedSet<String> worse) {
  static SplitRollbackState none(Split shared) {
    return new SplitRollbackState(shared, shared, new TreeSet<>());
  }

  SplitRollbackState following(Split next) {
    SortedSet<String> still = new TreeSet<>(worse);
    still.removeIf(version -> next.rolledBack().contains(version) || next.lifts(version, routed));
    return of(next, still);
  }

  SplitRollbackState without(String version) {
    SortedSet<String> more = new TreeSet<>(worse);
    more.add(version);
    return of(shared, more);
  }

  private SplitRollbackState of(Split next, SortedSet<String> versions) {
    // A promotion that overtakes a rollback leaves the users with the former main version.
    String main = routed.main();
    Split safe = versions.contains(next.main()) ? next.allowing(main).promote(main) : next;
    for (String version : versions) {
      safe = safe.without(version);
    }
    return new SplitRollbackState(next, safe, versions);
  }

  /** The split to propose, if the shared one still sends calls to a worse version. */
  Optional<Split> proposal() {
    return worse.stream().anyMatch(v -> shared.percentOf(v) > 0 || shared.isShadow(v))
        ? Optional.of(routed)
        : Optional.empty();
  }
}
