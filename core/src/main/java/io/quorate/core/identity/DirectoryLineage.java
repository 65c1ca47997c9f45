package io.quorate.core.identity;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.ArrayList;
import java.util.List;

/**
 * The locations at which a data directory has run, each with the time of its last run there. This
 * version vector tells a move from a copy: after a move, the node does not run at its former
 * location any more. Only times of the same location are compared, so clocks need not agree.
 *
 * <pre>
 * varint origin | varint count
 * | for each location, the present one last: int64 location | varint millis
 * </pre>
 *
 * <p>A copy that is given to {@code quorate recover} also stays apart from its original cluster,
 * except for the snapshot of a volume at a location of its original.
 *
 * @param origin the time of the first run, which tells a new directory from its predecessor
 */
record DirectoryLineage(long origin, List<Run> runs) {
  static final DirectoryLineage UNKNOWN = new DirectoryLineage(0, List.of());

  private static final int MAX_LOCATIONS = 8;

  /** A digest of host, address and path, and a wall time that never decreases. */
  record Run(long location, long millis) {}

  DirectoryLineage {
    runs = List.copyOf(runs);
  }

  static DirectoryLineage read(ByteReader in) {
    long origin = in.varint();
    List<Run> runs = new ArrayList<>();
    for (int left = in.varint(MAX_LOCATIONS, "locations"); left > 0; left--) {
      runs.add(new Run(in.int64(), in.varint()));
    }
    return new DirectoryLineage(origin, runs);
  }

  ByteWriter writeTo(ByteWriter out) {
    out.varint(origin).varint(runs.size());
    runs.forEach(run -> out.int64(run.location).varint(run.millis));
    return out;
  }

  boolean includes(long location) {
    return runs.stream().anyMatch(run -> run.location == location);
  }

  /** The time of the last run at {@code location}; 0 if there is none. */
  long millisAt(long location) {
    return runs.stream().filter(run -> run.location == location).mapToLong(Run::millis).sum();
  }

  /** This lineage after a run at {@code location}, with a time of at least {@code millis}. */
  DirectoryLineage at(long location, long millis) {
    List<Run> next = new ArrayList<>(runs);
    next.removeIf(run -> run.location == location);
    next.add(new Run(location, Math.max(millis, millisAt(location))));
    return new DirectoryLineage(
        origin == 0 ? millis : origin,
        next.subList(Math.max(0, next.size() - MAX_LOCATIONS), next.size()));
  }

  /** This lineage as if it were older than all others, so that it cannot pass for a move. */
  DirectoryLineage pinned() {
    return new DirectoryLineage(
        origin, runs.stream().map(run -> new Run(run.location, 0)).toList());
  }

  /**
   * Returns whether this directory is at a new location, and {@code known} has run since the two
   * diverged. At a known location, it is the original or a backup that has replaced the original.
   */
  boolean isCopyOf(DirectoryLineage known) {
    return !runs.isEmpty()
        && !known.includes(runs.get(runs.size() - 1).location)
        && runs.stream().anyMatch(run -> run.millis < known.millisAt(run.location));
  }

  /**
   * Returns whether this record of a directory replaces {@code known}, whatever peer reports it.
   */
  boolean supersedes(DirectoryLineage known) {
    // An operator has chosen a pinned directory, which looks older than all records.
    return origin == known.origin
        && known.runs.stream().allMatch(run -> run.millis > 0)
        && (known.isCopyOf(this)
            || known.runs.stream().allMatch(run -> run.millis <= millisAt(run.location)))
        && !isCopyOf(known);
  }
}
