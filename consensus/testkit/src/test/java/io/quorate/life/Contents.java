package io.quorate.life;

import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.sim.SimDisk;
import io.quorate.core.storage.StorageException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A model of one store with overwrites and deletes. A key must have the result of a write that was
 * not refused, and that no later write which the cluster owes has replaced.
 */
final class Contents {
  private static final Pattern VALUE = Pattern.compile("<\\w+:-?\\d+:\\d+>");

  /** Leaderless stores order writes by wall clocks, which differ by up to this time. */
  private static final long SKEW_NANOS = 2_000_000_000L;

  private static final long NEVER = Long.MAX_VALUE;

  private final Life life;
  private final String store;
  private final SortedMap<String, List<Write>> writes = new TreeMap<>();
  private int begun;

  /** The values on the disks that the last backup has read. */
  private Set<String> archived = Set.of();

  private final class Write {
    /** Empty for a delete. */
    final Optional<String> value;

    final Durability level;
    final long beganNanos = life.simulation().nowNanos();
    long acknowledgedNanos = NEVER;
    boolean refused;

    /** True if a disk was lost while no other disk had the value. */
    boolean destroyed;

    Write(Optional<String> value, Durability level) {
      this.value = value;
      this.level = level;
    }

    boolean isOwed() {
      if (acknowledgedNanos == NEVER || destroyed) {
        return false;
      } else if (isTraced(Durability.MAJORITY)) {
        return !life.losses.excuseTraced(level, beganNanos, acknowledgedNanos);
      }
      // Lost disks excuse a put only by its trace, and not by their period.
      return life.owes(
          value.isPresent() ? Durability.MAJORITY : level, beganNanos, acknowledgedNanos);
    }

    /** A put can be found on a disk by its value, and a delete cannot. */
    boolean isTraced(Durability wanted) {
      return level == wanted && value.isPresent();
    }

    boolean isVoid() {
      return refused || life.losses.isReverted(beganNanos, acknowledgedNanos);
    }

    boolean replaces(Write other) {
      return beganNanos - (level == Durability.MAJORITY ? 0 : SKEW_NANOS) > other.acknowledgedNanos;
    }

    @Override
    public String toString() {
      return value.orElse("delete")
          + " "
          + level
          + " at "
          + beganNanos / 1_000_000
          + " ms"
          + (refused ? " refused" : isVoid() ? " reverted" : isOwed() ? " owed" : "");
    }
  }

  /** {@code store} is the name of the store, which the paths of its files contain. */
  Contents(Life life, String store) {
    this.life = life;
    this.store = store;
    life.losses.listen(this::keepOnly);
    life.losses.listen((disks, sinceNanos) -> keepOnlyReplicaCopies(disks));
    life.losses.listenToRecoveries(this::keepOnlyReplicated);
    life.losses.checkCopiesWith(this::requireTwoCopies);
    life.losses.listenToBackups(disks -> archived = valuesOn(disks, path -> path.contains(store)));
  }

  /**
   * Puts a new key, or overwrites or deletes an earlier one.
   *
   * @param delete completes with empty if the store has not recorded a delete
   */
  CompletableFuture<?> change(
      Durability level,
      RandomGenerator random,
      BiFunction<String, String, CompletableFuture<?>> put,
      Function<String, CompletableFuture<? extends Optional<?>>> delete) {
    boolean fresh = writes.isEmpty() || random.nextBoolean();
    String key = "k" + (fresh ? writes.size() : random.nextInt(writes.size()));
    Optional<String> value =
        Optional.of("<" + store + ":" + life.seed() + ":" + begun++ + ">")
            .filter(any -> fresh || random.nextInt(3) > 0);
    Write write = new Write(value, level);
    writes.computeIfAbsent(key, first -> new ArrayList<>()).add(write);
    CompletableFuture<Boolean> result =
        value.isPresent()
            ? put.apply(key, value.get()).thenApply(done -> true)
            : delete.apply(key).thenApply(Optional::isPresent);
    return result.whenComplete((recorded, failure) -> {
      write.refused = FailureInspector.cause(failure) instanceof RefusedException;
      if (failure == null && recorded) {
        write.acknowledgedNanos = life.simulation().nowNanos();
      }
    });
  }

  /** Records a drop of the store as a delete of every key. */
  void clear() {
    for (List<Write> history : writes.values()) {
      Write delete = new Write(Optional.empty(), Durability.MAJORITY);
      delete.acknowledgedNanos = delete.beganNanos;
      history.add(delete);
    }
  }

  private Stream<Write> all() {
    return writes.values().stream().flatMap(List::stream);
  }

  /** Excuses exactly those writes to one disk whose values are on none of {@code disks}. */
  private void keepOnly(List<SimDisk> disks, long sinceNanos) {
    List<Write> weak =
        all()
            .filter(write ->
                write.isTraced(Durability.ONE_DISK) && write.acknowledgedNanos >= sinceNanos)
            .toList();
    trace(weak, disks, path -> path.contains(store));
  }

  /**
   * Once too many disks are lost, excuses the leaderless puts that no replica on {@code disks} has.
   * A hint does not count, because its bytes outlast its delivery. Puts that may have moved are
   * excused too: a former replica never serves its copy.
   */
  private void keepOnlyReplicaCopies(List<SimDisk> disks) {
    if (life.losses.exceedTolerance()) {
      List<Write> leaderless = all().filter(write -> write.level != Durability.MAJORITY).toList();
      List<Write> puts = leaderless.stream().filter(write -> write.value.isPresent()).toList();
      trace(puts, disks, path -> path.contains(store + "/") && !path.contains("-hints/"));
      leaderless.forEach(write -> write.destroyed |= life.losses.mayHaveMoved(write.beganNanos));
    }
  }

  /** Excuses those recent strong writes whose values the survivor of a forced recovery lacks. */
  private void keepOnlyReplicated(SimDisk survivor, long sinceNanos) {
    List<Write> recent =
        all()
            .filter(write ->
                write.isTraced(Durability.MAJORITY) && write.acknowledgedNanos >= sinceNanos)
            .toList();
    trace(recent, List.of(survivor), path -> true);
  }

  /** Requires two disks for the last put of each key, unless it was promised only one. */
  private void requireTwoCopies(List<SimDisk> disks, long sinceNanos) {
    List<Write> puts =
        writes.values().stream()
            .map(List::getLast)
            .filter(write -> write.level != Durability.ONE_DISK && write.value.isPresent())
            .filter(write -> write.beganNanos > sinceNanos && write.isOwed())
            .toList();
    if (puts.isEmpty()) {
      return;
    }
    List<Set<String>> copies =
        disks.stream().map(disk -> valuesOn(List.of(disk), path -> true)).toList();
    for (Write put : puts) {
      if (copies.stream().filter(values -> values.contains(put.value.orElseThrow())).count() < 2) {
        throw Check.DATA.violated("the loss of one disk could destroy " + put);
      }
    }
    life.occurred.accept("writes found on two disks", puts.size());
  }

  private void trace(List<Write> puts, List<SimDisk> disks, Predicate<String> searched) {
    if (puts.isEmpty()) {
      return;
    }
    Set<String> surviving = valuesOn(disks, searched);
    puts.forEach(write -> write.destroyed |= !surviving.contains(write.value.orElseThrow()));
  }

  private static Set<String> valuesOn(List<SimDisk> disks, Predicate<String> searched) {
    Set<String> values = new HashSet<>();
    for (SimDisk disk : disks) {
      disk.paths().stream()
          .filter(searched)
          .flatMap(path -> VALUE.matcher(syncedText(disk, path)).results())
          .forEach(match -> values.add(match.group()));
    }
    return values;
  }

  private static String syncedText(SimDisk disk, String path) {
    try {
      return new String(disk.durable(path), StandardCharsets.ISO_8859_1);
    } catch (StorageException notSyncedYet) {
      return "";
    }
  }

  /** Compares the keys of this model in {@code found} with all writes. */
  void require(Map<String, String> found) {
    require(found, Write::isOwed);
  }

  /** As {@link #require(Map)} for an archive, which lacks the sole copies on unread nodes. */
  void requireArchived(Map<String, String> found, long backupNanos) {
    require(
        found,
        write ->
            write.acknowledgedNanos < backupNanos
                && (write.level != Durability.ONE_DISK
                    || write.value.filter(archived::contains).isPresent())
                && write.isOwed());
  }

  private void require(Map<String, String> found, Predicate<Write> isOwed) {
    SortedSet<String> keys = new TreeSet<>(writes.keySet());
    found.keySet().stream().filter(key -> key.startsWith("k")).forEach(keys::add);
    keys.removeIf(key ->
        isPossible(
            writes.getOrDefault(key, List.of()), Optional.ofNullable(found.get(key)), isOwed));
    if (!keys.isEmpty()) {
      String key = keys.first();
      throw Check.DATA.violated(
          "the store "
              + store
              + " is wrong in "
              + keys.size()
              + " of "
              + writes.size()
              + " keys: "
              + key
              + " is "
              + found.getOrDefault(key, "absent")
              + " after "
              + writes.getOrDefault(key, List.of()));
    }
  }

  private static boolean isPossible(
      List<Write> history, Optional<String> value, Predicate<Write> isOwed) {
    List<Write> owed = history.stream().filter(isOwed).toList();
    return value.isEmpty() && owed.isEmpty()
        || history.stream()
            .filter(write -> !write.isVoid() && write.value.equals(value))
            .anyMatch(write -> owed.stream().noneMatch(later -> later.replaces(write)));
  }

  /** Adds the acknowledged writes and the excused ones to the occurrences of the life. */
  void count() {
    List<Write> acknowledged = all().filter(write -> write.acknowledgedNanos != NEVER).toList();
    life.occurred.accept("writes to " + store, acknowledged.size());
    life.occurred.accept(
        "excused writes to " + store,
        (int) acknowledged.stream().filter(write -> !write.isOwed()).count());
  }
}
