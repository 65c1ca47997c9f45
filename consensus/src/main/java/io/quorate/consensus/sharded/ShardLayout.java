package io.quorate.consensus.sharded;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.partitioning.Member;
import io.quorate.partitioning.Partitioner;
import io.quorate.partitioning.PlacementOptions;
import io.quorate.partitioning.SlotOptions;
import io.quorate.partitioning.SlotTable;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The nodes that should store each shard. All nodes agree on it.
 *
 * <pre>
 * bytes  field
 * 1      version of the format, 1
 * n      number of the layout, a varint
 * 1      1 while the shards are being formed, then 0
 * 1      separator of groups of keys, 0 for none
 * 1      wanted replicas
 * n      length of the table, then the encoded {@link SlotTable}
 * n      only if nodes were removed: their count, then their ids as texts
 * </pre>
 *
 * @param number increases with each change
 * @param forming whether some shard may not have had a leader yet
 * @param replicas the number of owners of a shard, as soon as there are enough nodes
 * @param removed the latest nodes that were removed, the oldest first; they may still have shards
 */
record ShardLayout(
    long number,
    boolean forming,
    char separator,
    int replicas,
    SlotTable<NodeId> table,
    List<NodeId> removed) {
  private static final int VERSION = 1;
  private static final int MAX_REMOVED = 256;

  static ShardLayout of(Collection<NodeId> nodes, ShardOptions options) {
    return of(nodes, options, Map.of());
  }

  /** The first layout; {@code zones} has the nodes whose zones are known. */
  static ShardLayout of(Collection<NodeId> nodes, ShardOptions options, Map<NodeId, String> zones) {
    if (nodes.isEmpty()) {
      throw new IllegalArgumentException("nodes must not be empty");
    }
    return new ShardLayout(
        1,
        true,
        options.separator().orElse('\0'),
        options.replicas(),
        table(
            nodes.stream().map(node -> member(node, zones)).toList(),
            options.shards(),
            options.replicas()),
        List.of());
  }

  private static Member<NodeId> member(NodeId node, Map<NodeId, String> zones) {
    return Member.of(node, node.value()).withZone(zones.getOrDefault(node, ""));
  }

  private static SlotTable<NodeId> table(List<Member<NodeId>> nodes, int shards, int replicas) {
    PlacementOptions placement =
        PlacementOptions.defaults().withReplicas(Math.min(replicas, nodes.size()));
    return SlotTable.of(nodes, new SlotOptions(shards, placement));
  }

  byte[] encode() {
    ByteWriter out =
        new ByteWriter()
            .int8(VERSION)
            .varint(number)
            .bool(forming)
            .int8(separator)
            .int8(replicas)
            .block(table.encode());
    if (!removed.isEmpty()) {
      out.varint(removed.size());
      removed.forEach(node -> out.text(node.value()));
    }
    return out.toByteArray();
  }

  static ShardLayout decode(byte[] encoded) {
    ByteReader in = new ByteReader(encoded);
    in.expectVersion(VERSION, "layout of shards");
    long number = in.varint();
    boolean forming = in.bool();
    char separator = (char) in.uint8();
    int replicas = in.uint8();
    Partitioner<NodeId> table = Partitioner.decode(in.block(), NodeId::of);
    List<NodeId> removed = new ArrayList<>();
    for (int left = in.remaining() == 0 ? 0 : in.varint(MAX_REMOVED, "removed nodes");
        left > 0;
        left--) {
      removed.add(NodeId.of(in.text()));
    }
    in.expectEnd();
    if (table instanceof SlotTable<NodeId> slots) {
      return new ShardLayout(number, forming, separator, replicas, slots, List.copyOf(removed));
    }
    throw in.malformed("a placement without slots");
  }

  ShardLayout formed() {
    return new ShardLayout(number + 1, false, separator, replicas, table, removed);
  }

  List<NodeId> members() {
    return table.members().stream().map(Member::node).toList();
  }

  /** The layout after {@code node} was added; the same if it is a member. */
  ShardLayout with(NodeId node) {
    return with(node, Map.of());
  }

  /** As above; {@code zones} has the zone of {@code node} if that is known. */
  ShardLayout with(NodeId node, Map<NodeId, String> zones) {
    if (members().contains(node)) {
      return this;
    }
    List<Member<NodeId>> all = new ArrayList<>(table.members());
    all.add(member(node, zones));
    return next(
        table.replicas() < replicas
            ? table(all, shards(), replicas)
            : table.with(member(node, zones)).after());
  }

  /** The layout with exactly {@code nodes} as members; the same if it has these. */
  ShardLayout on(List<NodeId> nodes, Map<NodeId, String> zones) {
    ShardLayout next = this;
    for (NodeId node : nodes) {
      next = next.with(node, zones);
    }
    for (NodeId member : members()) {
      next = nodes.contains(member) ? next : next.without(member);
    }
    return next;
  }

  /** The layout after {@code node} was removed; the same if it is no member. */
  ShardLayout without(NodeId node) {
    if (!members().contains(node)) {
      return this;
    }
    List<Member<NodeId>> rest = new ArrayList<>(table.members());
    rest.removeIf(member -> member.node().equals(node));
    if (rest.isEmpty()) {
      throw new IllegalArgumentException("node " + node + " is the last member");
    }
    return next(
        rest.size() < table.replicas()
            ? table(rest, shards(), replicas)
            : table.without(node.value()).after());
  }

  /**
   * The layout for the present zones of the members. It stays the same unless all zones are known,
   * so that shards move once while the nodes receive their zones one after another.
   */
  ShardLayout inZones(Map<NodeId, String> zones) {
    if (!members().stream().allMatch(zones::containsKey)
        || table.members().stream()
            .allMatch(member -> member.zone().equals(zones.get(member.node())))) {
      return this;
    }
    return next(
        table.withMembers(members().stream().map(node -> member(node, zones)).toList()).after());
  }

  /** The node that should lead {@code shard}; empty if no owner is in the preferred zone. */
  Optional<NodeId> leader(int shard, Optional<String> zone) {
    if (zone.isEmpty()) {
      return Optional.of(table.ownerOfHash(firstHash(shard)));
    }
    return owners(shard).stream().filter(owner -> isInZone(owner, zone.get())).findFirst();
  }

  private boolean isInZone(NodeId node, String zone) {
    return table.members().stream()
        .anyMatch(member -> member.node().equals(node) && member.zone().equals(zone));
  }

  private ShardLayout next(Partitioner<NodeId> changed) {
    List<NodeId> gone = nodes();
    changed.members().forEach(member -> gone.remove(member.node()));
    List<NodeId> latest = gone.subList(Math.max(0, gone.size() - MAX_REMOVED), gone.size());
    return new ShardLayout(
        number + 1, forming, separator, replicas, (SlotTable<NodeId>) changed, List.copyOf(latest));
  }

  /** All nodes that may have shards: the removed ones, then the members. */
  List<NodeId> nodes() {
    List<NodeId> nodes = new ArrayList<>(removed);
    nodes.addAll(members());
    return nodes;
  }

  /** Returns whether nodes were added or removed since the store was formed. */
  boolean hasChanged() {
    return number > 2;
  }

  /** Returns whether this layout replaces {@code other}. */
  boolean isAfter(ShardLayout other) {
    return number > other.number;
  }

  /** Returns whether this layout finds all keys in the same shards as {@code other} does. */
  boolean hasShardsOf(ShardLayout other) {
    return shards() == other.shards() && separator == other.separator;
  }

  int shards() {
    return table.slots();
  }

  /** The nodes that should store {@code shard}. */
  List<NodeId> owners(int shard) {
    return table.ownersOfHash(firstHash(shard));
  }

  private long firstHash(int shard) {
    return (long) shard << Long.SIZE - Integer.numberOfTrailingZeros(shards());
  }

  int shardOf(byte[] key) {
    return table.slotOf(table.keyHash().hash(key, 0, groupLength(key)));
  }

  /** Returns whether {@code prefix} names a whole group, so that all its keys are in one shard. */
  boolean hasGroup(byte[] prefix) {
    return groupLength(prefix) < prefix.length;
  }

  private int groupLength(byte[] key) {
    for (int i = 0; separator != 0 && i < key.length; i++) {
      if (key[i] == separator) {
        return i;
      }
    }
    return key.length;
  }
}
