package io.quorate.consensus.coordination;

import io.quorate.consensus.store.Scan;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** The stored state of a limit, as seen by one process; see {@link LimitKeys}. Immutable. */
final class LimitUsage {
  /**
   * The number of permits that a process announces as the limit. The name with the highest rank is
   * in force, and the lower number among names of equal rank.
   */
  record Name(long rank, long permits) {
    static final Comparator<Name> PRECEDENCE =
        Comparator.comparingLong(Name::rank).thenComparingLong(name -> -name.permits());
  }

  private final long index;
  private final Map<String, Long> slots = new TreeMap<>();
  private final List<Long> needs = new ArrayList<>();
  private final List<Name> ownNames = new ArrayList<>();

  /** The names and reservations of the other processes, by process. */
  private final Map<String, Name> names = new TreeMap<>();

  private final Map<String, Long> reservations = new TreeMap<>();

  private long nameVersion;
  private long markVersion;
  private long markedLimit;
  private long held;
  private long taken;
  private String newestSlot = "";
  private long newestSlotVersion;
  private boolean slotIsOpen;
  private boolean othersWait;

  LimitUsage(Scan<String, Long> scan, String process) {
    this.index = scan.index();
    scan.items().forEach(item -> add(item, process));
  }

  private void add(Scan.Item<String, Long> item, String process) {
    String key = item.key();
    long value = item.value();
    if (key.equals(LimitKeys.MARK)) {
      markVersion = item.version();
      markedLimit = value;
    } else if (key.equals(LimitKeys.OPEN)) {
      slotIsOpen = true;
    } else if (key.startsWith(LimitKeys.USED)) {
      taken += value;
      slots.put(key, value);
      if (item.version() > newestSlotVersion) {
        newestSlot = key;
        newestSlotVersion = item.version();
      }
    } else if (key.equals(LimitKeys.HELD + process)) {
      held = value;
    } else if (key.startsWith(LimitKeys.HELD)) {
      taken += value;
      reservations.put(key.substring(LimitKeys.HELD.length()), value);
    } else if (key.startsWith(LimitKeys.NAMED)) {
      String[] parts = key.split("/", 4);
      Name name = new Name(Long.parseLong(parts[1]), Long.parseLong(parts[2]));
      if (parts[3].equals(process)) {
        nameVersion = ownNames.isEmpty() ? item.version() : nameVersion;
        ownNames.add(name);
      } else {
        names.put(parts[3], name);
      }
    } else if (key.startsWith(LimitKeys.WAITING)) {
      othersWait |= !key.equals(LimitKeys.WAITING + process);
    } else if (!key.startsWith(LimitKeys.NEED)) {
      // A stopped cluster of an earlier release may have left used permits under other keys.
      taken += value;
    } else if (!key.equals(LimitKeys.NEED + process)) {
      needs.add(value);
    }
  }

  /** The log index of this state. */
  long index() {
    return index;
  }

  /** The version of the key that every reservation changes; 0 if there is none. */
  long markVersion() {
    return markVersion;
  }

  /** The limit that was in force at the last reservation; 0 if there is none. */
  long markedLimit() {
    return markedLimit;
  }

  /** The stored reservation of this process; 0 if there is none. */
  long held() {
    return held;
  }

  /** All permits that are used or reserved, except for {@link #held}. */
  long taken() {
    return taken;
  }

  /** The permits that other running processes have reserved. */
  long heldByOthers() {
    return names.keySet().stream().mapToLong(other -> reservations.getOrDefault(other, 0L)).sum();
  }

  /** The number of running processes, including this one. */
  int processes() {
    return names.size() + 1;
  }

  /** The name that takes precedence among those of the other processes. */
  Optional<Name> leadingName() {
    return names.values().stream().max(Name.PRECEDENCE);
  }

  /** The stored names of this process. */
  List<Name> ownNames() {
    return List.copyOf(ownNames);
  }

  /** The version of the first of the {@link #ownNames}; 0 if there is none. */
  long nameVersion() {
    return nameVersion;
  }

  /** The permits that each other process with a shortage would like to use in a period. */
  List<Long> needs() {
    return List.copyOf(needs);
  }

  /** Returns whether callers of another process wait for permits. */
  boolean othersWait() {
    return othersWait;
  }

  int slotCount() {
    return slots.size();
  }

  /** The key of the slot that still accepts used permits, if there is one. */
  Optional<String> openSlot() {
    return slotIsOpen && !slots.isEmpty() ? Optional.of(newestSlot) : Optional.empty();
  }

  /** The used permits under {@code slot}; 0 if there is no such key. */
  long usedIn(String slot) {
    return slots.getOrDefault(slot, 0L);
  }
}
