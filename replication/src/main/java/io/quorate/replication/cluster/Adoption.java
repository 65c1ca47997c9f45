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
import java.util.stream.Stream;

/**
 * A component as its cluster sees it. The nodes of the last completed change are an agreed value,
 * so that any leader knows which nodes leave: a version byte of 1, these nodes, and the nodes that
 * unfinished changes have begun to add. Each list is a count (varint), then texts.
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
    List<NodeId> ids = idsOf(nodes);
    return used.read()
        .thenCompose(
            found -> {
              Used last = found.map(its -> Used.decode(its.value())).orElse(Used.NONE);
              long version = found.map(AgreedValue.Version::version).orElse(0L);
              Used begun = last.adding(ids);
              if (!begun.equals(last)) {
                return used.compareAndSet(version, begun.encode())
                    .thenCompose(recorded -> use(nodes).thenRun(() -> {}));
              }
              // A lost race is harmless: the winner has recorded a later change.
              return steps
                  .use(nodes, last.former(ids))
                  .thenCompose(
                      done -> used.compareAndSet(version, new Used(ids, List.of()).encode()))
                  .thenRun(() -> {});
            });
  }

  private record Used(List<NodeId> nodes, List<NodeId> added) {
    static final Used NONE = new Used(List.of(), List.of());

    static Used decode(byte[] bytes) {
      ByteReader in = new ByteReader(bytes);
      in.expectVersion(1, "nodes of a component");
      return new Used(NodeLists.read(in), NodeLists.read(in));
    }

    byte[] encode() {
      return NodeLists.write(NodeLists.write(new ByteWriter().int8(1), nodes), added).toByteArray();
    }

    Used adding(List<NodeId> next) {
      Stream<NodeId> joining = next.stream().filter(id -> !nodes.isEmpty() && !nodes.contains(id));
      return new Used(nodes, Stream.concat(added.stream(), joining).distinct().sorted().toList());
    }

    /** A node may have taken writes before its addition had finished, so it hands over too. */
    List<NodeId> former(List<NodeId> next) {
      return Stream.concat(nodes.stream(), added.stream().filter(id -> !next.contains(id)))
          .toList();
    }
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
