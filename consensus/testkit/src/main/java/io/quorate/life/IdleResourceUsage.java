package io.quorate.life;

import io.quorate.core.MemoryBudget;

/** The resources that an idle cluster uses. */
record IdleResourceUsage(long bytesPerSecond, long tasksPerSecond, long largestDiskBytes) {
  private static final int SECONDS = 4;

  /** Compaction frees a log in segments, so a used disk may keep some. */
  private static final long DISK_ALLOWANCE = 192 << 20;

  private static final long HEAP_ALLOWANCE = 1 << 20;

  static IdleResourceUsage measure(SimulatedSite<?> site) {
    long bytes = site.simulation.network().sentBytes();
    long events = site.simulation.eventCount();
    site.run(1_000L * SECONDS);
    return new IdleResourceUsage(
        (site.simulation.network().sentBytes() - bytes) / SECONDS,
        (site.simulation.eventCount() - events) / SECONDS,
        site.members.stream().mapToLong(member -> member.node.disk().usedBytes()).max().orElse(0));
  }

  boolean isLike(IdleResourceUsage fresh) {
    return bytesPerSecond <= 3 * fresh.bytesPerSecond + 2_000
        && tasksPerSecond <= 3 * fresh.tasksPerSecond
        && largestDiskBytes <= fresh.largestDiskBytes + DISK_ALLOWANCE;
  }

  /** Requires that {@code site} comes to rest like a {@code fresh} cluster within two minutes. */
  static void require(SimulatedSite<?> site, IdleResourceUsage fresh) {
    for (int attempt = 1; ; attempt++) {
      IdleResourceUsage now = measure(site);
      if (now.isLike(fresh)) {
        return;
      } else if (attempt == 6) {
        throw Check.REST.violated("the idle cluster uses " + now + ", and a fresh one " + fresh);
      }
      site.run(20_000);
    }
  }

  /**
   * Requires that the nodes need about as much of their {@link MemoryBudget} as new processes with
   * the same data. Restarts all nodes to find out, unless they need little.
   */
  static void requireHeap(SimulatedSite<?> site) {
    long used = largestHeapBytes(site);
    if (used > HEAP_ALLOWANCE) {
      site.eventLog.tell("all nodes restart, to compare their heaps");
      site.life.calmSinceNanos = Long.MAX_VALUE;
      site.members.forEach(SimulatedMachine::beginStop);
      site.members.forEach(SimulatedMachine::stop);
      site.found();
      site.run(1_000L * SECONDS);
      long restarted = largestHeapBytes(site);
      if (used > 2 * restarted + HEAP_ALLOWANCE) {
        throw Check.REST.violated(
            "an idle node holds " + used + " bytes of heap, and " + restarted + " after a restart");
      }
    }
  }

  private static long largestHeapBytes(SimulatedSite<?> site) {
    return site.members.stream()
        .filter(SimulatedMachine::runs)
        .mapToLong(member -> MemoryBudget.of(member.node.environment()).usedBytes())
        .max()
        .orElse(0);
  }
}
