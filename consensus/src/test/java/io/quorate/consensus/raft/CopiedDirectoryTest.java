package io.quorate.consensus.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.Test;

/** Tests directories that were restored from a copy, or moved. */
class CopiedDirectoryTest extends SimCluster<RaftNode<Long, Long, Counter>> {
  private static final Duration LIMIT = Duration.ofSeconds(30);
  private static final List<String> DIRECTORIES =
      List.of("raft/log", "raft/counter", "raft-premises");

  /** Changes to a node's files before its next start. */
  private final Map<NodeId, Runnable> before = new HashMap<>();

  CopiedDirectoryTest() {
    super(Simulation.seeded(12), LIMIT);
  }

  private void start(int size) {
    List<NodeId> ids = numbered(0, size);
    startAll(ids, environment -> open(environment, ids));
  }

  private RaftNode<Long, Long, Counter> open(Environment environment, List<NodeId> ids) {
    storages.put(environment.self(), environment.storage());
    Runnable change = before.remove(environment.self());
    if (change != null) {
      change.run();
    }
    connect(environment, ids);
    return Raft.open(environment)
        .group("counter")
        .members(ids)
        .open(new Counter(), Codec.LONG, Codec.LONG);
  }

  private final Map<NodeId, Storage> storages = new HashMap<>();

  private void restartAfter(int node, String from, String to) {
    NodeId id = nodes.get(node).id();
    before.put(id, () -> copy(storages.get(id), from, to));
    nodes.get(node).restart();
  }

  /** Copies like {@code cp -r} and most backup programs: the copies are new files. */
  private static void copy(Storage storage, String from, String to) {
    for (String directory : DIRECTORIES) {
      storage.createDirectories(to + directory);
      storage.list(to + directory).forEach(name -> storage.delete(to + directory + "/" + name));
      for (String name : storage.list(from + directory)) {
        ByteBuffer bytes;
        try (StorageFile file = storage.open(from + directory + "/" + name)) {
          bytes = ByteBuffer.allocate((int) file.size());
          file.read(0, bytes);
        }
        try (StorageFile file = storage.create(to + directory + "/" + name)) {
          file.write(0, bytes.flip());
          file.force(true);
        }
      }
      storage.syncDirectory(to + directory);
    }
  }

  private long add(int node, long amount) {
    return await(service(node).submit(amount));
  }

  private long read(int node) {
    return await(service(node).read(Counter::value, Read.LINEARIZABLE));
  }

  @Test
  void an_old_copy_put_back_has_no_vote_until_it_has_caught_up() {
    start(3);
    add(0, 1);
    nodes.forEach(SimNode::stop);
    restartAfter(0, "", "backup/");
    nodes.get(1).restart();
    assertThat(add(1, 10)).isEqualTo(11);
    simulation.run(Duration.ofSeconds(1));
    nodes.get(0).stop();
    nodes.get(1).stop();

    restartAfter(0, "backup/", "");
    nodes.get(2).restart();
    CompletableFuture<Long> old = nodes.get(0).service().read(Counter::value, Read.LINEARIZABLE);
    simulation.runUntil(old::isDone, LIMIT);

    // These two nodes have lost promises that the third knows.
    Throwable failure = old.handle((value, error) -> error).join();
    assertThat(failure instanceof CompletionException ? failure.getCause() : failure)
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("is a copy");
    nodes.get(1).restart();
    assertThat(read(0)).isEqualTo(11);
    assertThat(add(2, 1)).isEqualTo(12);
    simulation.run(Duration.ofSeconds(1));
    nodes.get(1).stop();
    assertThat(add(0, 1)).isEqualTo(13);
  }

  @Test
  void three_nodes_that_were_all_moved_go_on() {
    goesOnAfterMoving(3);
  }

  @Test
  void a_node_alone_that_was_moved_goes_on() {
    goesOnAfterMoving(1);
  }

  private void goesOnAfterMoving(int size) {
    start(size);
    add(0, 1);
    simulation.run(Duration.ofSeconds(1));
    nodes.forEach(SimNode::stop);
    for (int i = 0; i < size; i++) {
      restartAfter(i, "", "moved/");
      nodes.get(i).stop();
      restartAfter(i, "moved/", "");
    }

    assertThat(add(size - 1, 1)).isEqualTo(2);
    simulation.run(Duration.ofSeconds(1));
    nodes.forEach(SimNode::stop);
    nodes.forEach(SimNode::restart);
    assertThat(read(0)).isEqualTo(2);
  }
}
