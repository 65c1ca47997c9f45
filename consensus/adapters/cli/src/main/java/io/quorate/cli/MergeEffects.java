package io.quorate.cli;

import io.quorate.core.admin.Recoverable.Comparison;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * The effects that a merging restore would have on data that is newer than its archive. Pure.
 *
 * <p>A key that only the archive has counts as deleted if the target may have had it: in the
 * archive's own cluster, in a fork, in a cluster that was restored before, and in any cluster that
 * has an item in common with the archive. A cluster without a {@code Coordination} does not record
 * forks and restores. Other targets keep their own keys beside those of the archive. A message that
 * has taken the sequence of an archived message is a mix on its own.
 */
final class MergeEffects {
  /** True if the cluster and the archive share data, so that a missing item counts as deleted. */
  private boolean related;

  private final SortedSet<String> missing = new TreeSet<>();
  private final SortedSet<String> reverted = new TreeSet<>();
  private final SortedSet<String> kept = new TreeSet<>();

  MergeEffects(boolean related) {
    this.related = related;
  }

  /** Adds a component with {@code present} items, and its comparison with the archive. */
  void add(String title, long present, Comparison comparison) {
    if (comparison.changed() > 0 || comparison.displaced() > 0) {
      reverted.add(title);
    }
    if (comparison.missing() > 0) {
      missing.add(title);
    }
    // One equal item suggests a shared history, so missing items count as deleted.
    related |= comparison.equal() > 0;
    if (related) {
      reverted.addAll(missing);
    }
    if (present > comparison.equal() + comparison.changed()) {
      kept.add(title);
    }
  }

  /** Describes the mix of two states that the restore would produce; empty if there is none. */
  Optional<String> mix() {
    return reverted.isEmpty() || kept.isEmpty()
        ? Optional.empty()
        : Optional.of(
            "the restore would mix two states: it would revert newer data in "
                + UnitFormat.names(List.copyOf(reverted))
                + ", but keep newer data in "
                + UnitFormat.names(List.copyOf(kept)));
  }
}
