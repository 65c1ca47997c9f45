package io.quorate.replication.checkpoint;

import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** The checkpoints that are being saved, read or copied: they are not deleted. Thread-safe. */
final class Busy {
  private final Map<CheckpointId, Integer> holders = new TreeMap<>();

  /** Checkpoints that a collection leaves, but that a save on a full disk may delete. */
  private final Set<CheckpointId> reserved = new TreeSet<>();

  /** The holds of backups, if they outlast this instance of the store. */
  private final Optional<Busy> backups;

  Busy() {
    this.backups = Optional.empty();
  }

  Busy(Busy backups) {
    this.backups = Optional.of(backups);
  }

  /** The place for the holds of backups and restores. */
  Busy backups() {
    return backups.orElse(this);
  }

  synchronized void reserve(CheckpointId id) {
    reserved.add(id);
  }

  synchronized void unreserve(CheckpointId id) {
    reserved.remove(id);
  }

  synchronized void hold(CheckpointId id) {
    holders.merge(id, 1, Integer::sum);
  }

  synchronized void release(CheckpointId id) {
    holders.computeIfPresent(id, (i, count) -> count == 1 ? null : count - 1);
  }

  synchronized boolean holds(CheckpointId id) {
    return holders.containsKey(id) || backups.filter(its -> its.holds(id)).isPresent();
  }

  /** Returns a copy of the held and the reserved checkpoints. */
  synchronized Set<CheckpointId> all() {
    Set<CheckpointId> all = new TreeSet<>(holders.keySet());
    all.addAll(reserved);
    backups.ifPresent(its -> all.addAll(its.all()));
    return all;
  }
}
