package io.quorate.replication.quorum.node;

import io.quorate.core.IndeterminateException;
import io.quorate.core.RefusedException;
import io.quorate.replication.Tag;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.quorum.core.CoordinatorCore;
import java.util.Optional;

/** Converts outcomes of operations for callers. */
final class QuorumOutcomeConverter {
  private QuorumOutcomeConverter() {}

  /**
   * The cell that was read or written.
   *
   * @throws RefusedException if the operation had no effect
   * @throws IndeterminateException if the operation may have taken effect
   */
  static Cell cellOf(CoordinatorCore.Outcome outcome) {
    return switch (outcome) {
      case CoordinatorCore.Outcome.Done(Cell cell, _) -> cell;
      case CoordinatorCore.Outcome.Refused(String reason) -> throw new RefusedException(reason);
      case CoordinatorCore.Outcome.Indeterminate(String reason) ->
          throw new IndeterminateException(reason);
    };
  }

  /** The version of a deletion; empty if the key was absent. */
  static Optional<Tag> deletedTag(CoordinatorCore.Outcome outcome) {
    Cell cell = cellOf(outcome);
    return ((CoordinatorCore.Outcome.Done) outcome).changed()
        ? Optional.of(cell.tag())
        : Optional.empty();
  }
}
