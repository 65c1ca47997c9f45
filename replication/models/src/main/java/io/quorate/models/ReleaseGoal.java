package io.quorate.models;

import io.quorate.models.core.ModelEntry;
import io.quorate.models.core.ModelEntry.Event;
import io.quorate.models.core.ModelEntry.Kind;
import io.quorate.models.core.VersionRollout;
import java.util.Optional;

/** Reads the outcome of a release from its model's entry, for a caller that waits for it. */
final class ReleaseGoal {
  private ReleaseGoal() {}

  /**
   * Returns whether the release {@code id} of {@code version} has reached its goal.
   *
   * @throws RolledBackException if it never will
   */
  static boolean isReached(ModelEntry entry, long id, String version, boolean stays) {
    if (entry.releases() < id) {
      return false;
    }
    Optional<VersionRollout> own = entry.release().filter(now -> now.version().equals(version));
    if (own.isPresent() && own.get().isSettled() && !stays) {
      throw new RolledBackException(entry.name(), version, "it was given a share that stays");
    } else if (own.isPresent()) {
      return own.get().isSettled();
    }
    Optional<Event> last =
        entry.history().stream()
            .filter(event -> event.version().equals(version) && event.kind() != Kind.PUBLISHED)
            .reduce((a, b) -> b);
    if (entry.isMain(version) || last.filter(event -> event.kind() == Kind.RELEASED).isPresent()) {
      return true;
    }
    throw new RolledBackException(
        entry.name(),
        version,
        last.map(Event::detail)
            .orElse(entry.isDeleted() ? "the model was deleted" : "it was replaced"));
  }
}
