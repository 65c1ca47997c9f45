package io.quorate.examples.platform;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.replication.checkpoint.CheckpointStore;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/**
 * Five nodes that only train. They are in one region, since each step would otherwise take a round
 * trip between regions. Thread-safe.
 */
final class TrainingCluster implements AutoCloseable {
  static final List<NodeId> NODES =
      Stream.of("w0", "w1", "w2", "w3", "w4").map(NodeId::of).toList();

  private final Wiring wiring = new Wiring();
  private final Map<NodeId, Cluster> running = new ConcurrentHashMap<>();
  private final Map<NodeId, CompletableFuture<Void>> closing = new ConcurrentHashMap<>();

  /** Starts all nodes and their checkpoint stores, with their files below {@code root}. */
  void start(Path root) {
    for (NodeId id : NODES) {
      EnvironmentOptions options =
          PlatformNode.options(id, Platform.REGIONS.get(0), root.resolve(id.value()));
      running.put(id, PlatformNode.join(wiring.add(Environment.real(options)), options, NODES));
      CheckpointStore.open(node(id), PlatformApplication.JOB);
    }
  }

  Cluster node(NodeId id) {
    return running.get(id);
  }

  boolean isUp(NodeId id) {
    return running.containsKey(id);
  }

  /** Ends a node without waiting. It loses its network first, so it hands nothing over. */
  synchronized void kill(NodeId id) {
    Cluster node = running.remove(id);
    if (node != null) {
      wiring.remove(id);
      closing.put(id, CompletableFuture.runAsync(node::close, work -> new Thread(work).start()));
    }
  }

  void killAll() {
    NODES.forEach(this::kill);
  }

  /** Ends all nodes, and waits until they have released their files. */
  @Override
  public void close() {
    killAll();
    closing.values().forEach(CompletableFuture::join);
    wiring.close();
  }
}
