package io.quorate.compatibility;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.core.Environment;
import io.quorate.core.transport.InMemoryNetwork;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Writes or checks a whole {@link Cluster} of three nodes: {@code DIRECTORY MODE}. The modes {@code
 * stopped} and {@code killed} write, and then close the nodes or halt. The mode {@code check} opens
 * the directory again. The exit code is 1 if data is missing or wrong.
 */
public final class ClusterData {
  private static final String MEMBERS = "a=127.0.0.1:1,b=127.0.0.1:2,c=127.0.0.1:3";

  /** Marks a directory with dead letters, a split, pins and replicas; that of 0.3.0 has none. */
  private static final String EXTENDED = "extended";

  private ClusterData() {}

  public static void main(String[] arguments) throws Exception {
    Version.exitIfMainFails();
    Path directory = Path.of(arguments[0]);
    String mode = arguments[1];
    Components.require(mode.matches("stopped|killed|check"), "unknown mode " + mode);
    List<Cluster> nodes = open(directory);
    List<ClusterStores> stores = nodes.stream().map(ClusterStores::new).toList();
    ClusterModels models = new ClusterModels(nodes);
    ClusterRuns runs = new ClusterRuns(nodes);
    ClusterPins pins = new ClusterPins(nodes);
    nodes.forEach(node -> Services.await(node.ready()));
    if (mode.equals("check")) {
      for (ClusterStores node : stores) {
        node.check();
      }
      ClusterMessages.check(nodes.get(1).topics());
      models.check();
      runs.check();
      if (Files.exists(directory.resolve(EXTENDED))) {
        ClusterLetters.check(nodes.get(1).topics());
        models.checkSplit();
        pins.check();
        ClusterReplicas.check(nodes);
      }
    } else {
      stores.get(0).write();
      for (ClusterStores node : stores) {
        node.check();
      }
      models.write();
      models.writeSplit();
      pins.write();
      ClusterLetters.write(nodes.getFirst().topics());
      ClusterMessages.write(nodes);
      runs.write();
      ClusterReplicas.write(nodes);
      Files.createFile(directory.resolve(EXTENDED));
      if (mode.equals("stopped")) {
        nodes.parallelStream().forEach(Cluster::close);
      }
    }
    Runtime.getRuntime().halt(0);
  }

  private static List<Cluster> open(Path directory) {
    InMemoryNetwork network = new InMemoryNetwork();
    List<Cluster> nodes = new ArrayList<>();
    for (String name : List.of("a", "b", "c")) {
      ClusterOptions options =
          ClusterOptions.of(name, MEMBERS)
              .withDirectory(directory.resolve(name))
              .withRaft(
                  RaftOptions.defaults()
                      .withOperationTimeout(Services.PATIENCE)
                      .withSnapshotLogBytes(4 << 20));
      nodes.add(Cluster.open(Environment.inMemory(options.environment(), network), options));
    }
    return nodes;
  }
}
