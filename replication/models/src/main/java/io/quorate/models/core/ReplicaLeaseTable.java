package io.quorate.models.core;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.transport.Address;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The processes that hold a lease with the driver, and those that have ended lately. The table is
 * not stored: heartbeats rebuild it for a new driver. Pure, and not thread-safe.
 */
public final class ReplicaLeaseTable {
  static final long LEASE_NANOS = 15_000_000_000L;

  /** The longest time for which the driver holds a heartbeat. */
  public static final long HOLD_NANOS = 2_000_000_000L;

  /** The time for which a crash counts. */
  public static final long MEMORY_NANOS = 600_000_000_000L;

  /** The rest of the lease of a process whose connection has closed. */
  private static final long RECONNECT_NANOS = 4_000_000_000L;

  private static final long MOMENT_NANOS = 500_000_000L;

  enum Fate {
    RUNNING,
    /** The process has announced an orderly stop. */
    LEFT,
    /** Its lease has expired. It has crashed, or is cut off and may return. */
    UNREACHABLE,
    /** Another process has its name or its address. */
    REPLACED
  }

  /** One process of a replica. */
  public static final class Lease {
    public final NodeId node;
    public final long process;
    public RegistryReplicaState state;
    Fate fate = Fate.RUNNING;
    public boolean isConnected;

    /** The time of the first heartbeat. */
    public final long beganNanos;

    /** True if the connection closed while heartbeats were due. A cut link is silent first. */
    private boolean isClosedAbruptly;

    /** The time of the last heartbeat. */
    public long heardNanos;

    private long expiryNanos;

    private Lease(NodeId node, long process, RegistryReplicaState state, long beganNanos) {
      this.state = state;
      this.beganNanos = beganNanos;
      this.node = node;
      this.process = process;
    }

    public boolean isRunning() {
      return fate == Fate.RUNNING;
    }

    public boolean isLost() {
      return fate == Fate.UNREACHABLE || fate == Fate.REPLACED;
    }

    /** Returns whether the process is known to have ended, and is not merely unreachable. */
    boolean hasEnded() {
      return fate == Fate.REPLACED || (fate == Fate.UNREACHABLE && isClosedAbruptly);
    }
  }

  private final Map<Long, Lease> leases = new LinkedHashMap<>();
  private final Map<NodeId, Lease> byName = new HashMap<>();
  private final Map<Address, Lease> byAddress = new HashMap<>();
  private final long beganNanos;
  private Set<NodeId> members = Set.of();

  /** The nodes that have found this driver in its first seconds. */
  private final Set<NodeId> early = new HashSet<>();

  private long nowNanos;

  public ReplicaLeaseTable(long nowNanos) {
    this.beganNanos = nowNanos;
    this.nowNanos = nowNanos;
  }

  public void useMembers(Set<NodeId> listed) {
    members = listed;
  }

  public boolean hasAllMembers() {
    return byName.keySet().containsAll(members);
  }

  public boolean isMember(NodeId node) {
    return members.contains(node);
  }

  /**
   * Renews or begins a lease.
   *
   * @throws RefusedException if the first heartbeat of a process has no state
   */
  public Lease renew(NodeId node, long process, Optional<RegistryReplicaState> state) {
    Lease lease = leases.get(process);
    if (lease == null) {
      RegistryReplicaState first =
          state.orElseThrow(() -> new RefusedException("the driver is new"));
      lease = new Lease(node, process, first, nowNanos);
      leases.put(process, lease);
      if (ageNanos() < RECONNECT_NANOS) {
        early.add(node);
      }
      Stream.of(byName.put(node, lease), byAddress.put(first.address(), lease))
          .filter(former -> former != null && former.fate != Fate.LEFT)
          // Replicas that listen on loopback have equal addresses on different machines.
          .filter(former -> former.node.equals(node) || !former.isConnected || former.isLost())
          .forEach(former -> former.fate = Fate.REPLACED);
    } else if (!lease.node.equals(node)) {
      throw new RefusedException("the lease belongs to " + lease.node);
    }
    lease.state = state.orElse(lease.state);
    lease.fate = lease.fate == Fate.LEFT ? Fate.LEFT : Fate.RUNNING;
    lease.isConnected = true;
    lease.isClosedAbruptly = false;
    lease.heardNanos = nowNanos;
    lease.expiryNanos = nowNanos + LEASE_NANOS;
    return lease;
  }

  public void leave(NodeId node, long process) {
    find(process)
        .filter(lease -> lease.node.equals(node))
        .ifPresent(lease -> lease.fate = Fate.LEFT);
  }

  public void disconnect(NodeId node) {
    Lease lease = byName.get(node);
    if (lease != null && lease.isConnected) {
      lease.isConnected = false;
      lease.isClosedAbruptly = nowNanos - lease.heardNanos < HOLD_NANOS + MOMENT_NANOS * 2;
      lease.expiryNanos = nowNanos + Math.min(RECONNECT_NANOS, lease.expiryNanos - nowNanos);
    }
  }

  /** Advances the time, and ends the leases that have expired. */
  public void tick(long nextNanos) {
    // A driver that was paused has heard no heartbeats, through no fault of the replicas.
    long pausedNanos = nextNanos - nowNanos > RECONNECT_NANOS / 2 ? nextNanos - nowNanos : 0;
    nowNanos = nextNanos;
    for (Lease lease : leases.values()) {
      lease.expiryNanos += pausedNanos;
      if (lease.isRunning() && nowNanos - lease.expiryNanos > 0) {
        lease.fate = Fate.UNREACHABLE;
      }
    }
    Predicate<Lease> isOld =
        lease -> !lease.isRunning() && nowNanos - lease.heardNanos > MEMORY_NANOS;
    if (leases.values().removeIf(isOld)) {
      byName.values().removeIf(isOld);
      byAddress.values().removeIf(isOld);
    }
  }

  public long nowNanos() {
    return nowNanos;
  }

  long ageNanos() {
    return nowNanos - beganNanos;
  }

  /**
   * Returns whether the replicas have had time to find this driver. Members learn of it at once. A
   * fleet of clients needs longer, but its first client arrives within a moment.
   */
  public boolean isComplete() {
    if (!members.containsAll(early)) {
      return ageNanos() >= LEASE_NANOS;
    }
    return ageNanos() >= (early.containsAll(members) ? MOMENT_NANOS : RECONNECT_NANOS);
  }

  public Optional<Lease> find(long process) {
    return Optional.ofNullable(leases.get(process));
  }

  public Collection<Lease> all() {
    return leases.values();
  }

  public List<Lease> running() {
    return leases.values().stream().filter(Lease::isRunning).toList();
  }
}
