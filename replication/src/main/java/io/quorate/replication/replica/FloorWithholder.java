package io.quorate.replication.replica;

import io.quorate.core.NodeId;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * Keeps a replica from reporting its floor after an accepted loss. A replica with a floor claims
 * that every older key which it lacks was deleted, and an old copy then drops these keys. But a new
 * disk adopts the floor of a peer before it has the peer's keys, and may serve without them.
 *
 * <p>The floor is valid again once, for each set of replicas, this replica has synced with all
 * other members, or with one that reports a floor itself. Only serving peers count, because an old
 * copy holds back its keys. The disk records the state, so it outlasts a restart. Owned by the
 * table's event loop.
 */
final class FloorWithholder {
  private final NodeId self;
  private final CellTable table;
  private final Repair.DiskRecord disk;

  /** The serving peers whose keys this replica has received, and those of them with a floor. */
  private final Set<NodeId> synced = new TreeSet<>();

  private final Set<NodeId> syncedWithFloor = new TreeSet<>();
  private boolean isWithheld;

  FloorWithholder(NodeId self, CellTable table, Repair.DiskRecord disk) {
    this.self = self;
    this.table = table;
    this.disk = disk;
    this.isWithheld = disk.withholdsFloor();
  }

  /** The floor that peers may rely on. */
  long floor() {
    return isWithheld ? 0 : table.floor();
  }

  /** Records that the replica will serve without some of its keys. */
  void withhold() {
    isWithheld = true;
    topologyChanged();
    disk.withholdFloor(true);
  }

  /** Discards all syncs so far: under a new topology, the peers share other keys. */
  void topologyChanged() {
    synced.clear();
    syncedWithFloor.clear();
  }

  /** Records a complete comparison with {@code peer}, whose keys are durable here. */
  void synced(NodeId peer, RepairMessage.Standing standing) {
    if (!isWithheld || !standing.serving()) {
      return;
    }
    synced.add(peer);
    if (standing.floor() > 0) {
      syncedWithFloor.add(peer);
    }
    if (table.topology().sourcesWith(self).stream().allMatch(this::hasKeysOf)) {
      isWithheld = false;
      disk.withholdFloor(false);
    }
  }

  private boolean hasKeysOf(List<NodeId> set) {
    return set.stream().anyMatch(syncedWithFloor::contains)
        || set.stream().allMatch(member -> member.equals(self) || synced.contains(member));
  }
}
