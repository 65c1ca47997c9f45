package io.quorate.core.status;

import io.quorate.core.catalog.ComponentId;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;

/**
 * The state of one node, or the reason why it is unknown.
 *
 * @param reason the failure of the request; empty if the node is up
 * @param host empty unless the node is up
 * @param fields the whole report, for output as JSON
 */
public record NodeStatus(
    String name,
    State state,
    String reason,
    Optional<Host> host,
    List<ReportedComponent> parts,
    Map<String, Object> fields) {
  /** Writes with the default timeout have failed by then. */
  private static final long HUNG_DISK_MILLIS = 10_000;

  /** The outcome of a request for a node's report. */
  public enum State {
    UP,
    /** The node is unreachable, or has not opened its service. Reports contain this name. */
    SILENT
  }

  /**
   * The facts about a node's process and machine.
   *
   * @param cluster the agreed id of the node's cluster
   * @param diskOverdueMillis the delay of the oldest unfinished write or sync
   * @param foreign the cluster of each node that this node has lately refused
   * @param unrestricted true if peers on other machines need no grants
   */
  public record Host(
      Optional<String> address,
      Optional<String> zone,
      Optional<String> cluster,
      Optional<String> release,
      Optional<Long> wallMillis,
      Optional<Long> certificateExpiryMillis,
      Optional<Long> usableBytes,
      long diskOverdueMillis,
      SortedMap<String, String> foreign,
      boolean unrestricted) {}

  public boolean isUp() {
    return state == State.UP;
  }

  long diskOverdueMillis() {
    return host.map(Host::diskOverdueMillis).orElse(0L);
  }

  /** Returns whether no quorum can rely on this node, because a write or sync does not end. */
  boolean hasHungDisk() {
    return diskOverdueMillis() >= HUNG_DISK_MILLIS;
  }

  public Optional<String> address() {
    return host.flatMap(Host::address);
  }

  public Optional<String> zone() {
    return host.flatMap(Host::zone);
  }

  public Optional<String> cluster() {
    return host.flatMap(Host::cluster);
  }

  public Optional<ReportedComponent> part(ComponentId id) {
    return parts.stream().filter(part -> part.id().equals(id)).findFirst();
  }

  /** Empty for a node without a {@code Cluster}, or without a report of it. */
  public Optional<ComponentDetail.Cluster> membership() {
    return part(ComponentKinds.CLUSTER).flatMap(part -> part.detail(ComponentDetail.Cluster.class));
  }

  /** The entries that the application has not opened; none without a cluster. */
  public ComponentDetail.Closed closed() {
    return membership().map(ComponentDetail.Cluster::closed).orElse(ComponentDetail.Closed.NONE);
  }

  /** Returns whether the node has opened {@code id}, or the store of this shard, by itself. */
  public boolean maintains(ComponentId id) {
    List<ComponentId> maintained = closed().maintained();
    return maintained.contains(id)
        || id.kind().equals("group") && maintained.contains(ComponentKinds.storeOfShard(id));
  }

  /** Returns whether the node has opened {@code id}. */
  public boolean hasOpened(ComponentId id) {
    return part(id).isPresent()
        || membership().filter(cluster -> cluster.opened().contains(id)).isPresent();
  }
}
