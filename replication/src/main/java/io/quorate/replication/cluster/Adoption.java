package io.quorate.replication.cluster;

import io.quorate.core.AgreedValue;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * A component as its cluster sees it. The nodes of the last completed change are an agreed value,
 * so that any leader knows which nodes leave: a count (varint), then the nodes (texts), after a
 * version byte of 1.
 */
public final class Adoption implements ClusterNode.Component {
  /** The steps of a component that differ from those of its users. */
  public interface Steps {
    /** Completes once this node has its data; needs no other node if the data is on its disk. */
    CompletableFuture<Void> hasData();

    /** As {@link ClusterNode.Component#use}; {@code former} is empty before the first change. */
    CompletableFuture<?> use(List<ListedNode> nodes, List<NodeId> former);
  }

  private final AgreedValue<byte[]> used;
  private final Lifecycle component;
  private final Steps steps;

  /** Creates the view of {@code component}, whose last nodes are kept in {@code used}. */
  public Adoption(AgreedValue<byte[]> used, Lifecycle component, Steps steps) {
    this.used = used;
    this.component = component;
    this.steps = steps;
  }

  /** The names of {@code nodes}. */
  public static List<NodeId> idsOf(List<ListedNode> nodes) {
    return nodes.stream().map(ListedNode::id).toList();
  }

  /** The zones of those {@code nodes} that have stated one. */
  public static Map<NodeId, String> zonesOf(List<ListedNode> nodes) {
    Map<NodeId, String> zones = new TreeMap<>();
    nodes.forEach(node -> node.zone().ifPresent(zone -> zones.put(node.id(), zone)));
    return zones;
  }

  @Override
  public CompletableFuture<?> use(List<ListedNode> nodes) {
    return used.read()
        .thenCompose(
            found -> {
              List<NodeId> former = found.map(its -> decode(its.value())).orElse(List.of());
              long version = found.map(AgreedValue.Version::version).orElse(0L);
              return steps.use(nodes, former).thenCompose(done -> record(version, idsOf(nodes)));
            });
  }

  /** A lost race is harmless: the winner has recorded a change that is complete too. */
  private CompletableFuture<Boolean> record(long version, List<NodeId> nodes) {
    return used.compareAndSet(
        version, NodeLists.write(new ByteWriter().int8(1), nodes).toByteArray());
  }

  private static List<NodeId> decode(byte[] bytes) {
    ByteReader in = new ByteReader(bytes);
    in.expectVersion(1, "nodes of a component");
    return NodeLists.read(in);
  }

  @Override
  public CompletableFuture<Void> ready() {
    return steps.hasData();
  }

  @Override
  public CompletableFuture<Void> ended() {
    return component.ended();
  }

  @Override
  public CompletableFuture<Void> shutdown() {
    return component.shutdown();
  }

  @Override
  public void close() {
    component.close();
  }
}
