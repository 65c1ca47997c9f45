package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.QuorumStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Backs up and restores running nodes of release 0f55ed9e. The property {@code released.path} may
 * name the class path of that release; otherwise the compatibility check builds it.
 */
@Tag("campaign")
@Timeout(900)
class OlderNodesTest {
  private static final List<String> STORES = List.of("prices", "accounts", "features", "clicks");

  @TempDir private Path directory;
  private final List<Process> processes = new ArrayList<>();
  private String address;

  /** Runs on the older release. Arguments: the node and the founders. */
  static final class Service {
    private Service() {}

    public static void main(String[] arguments) throws InterruptedException {
      Cluster cluster = Cluster.open(ClusterOptions.of(arguments[0], arguments[1]));
      cluster.store("prices", Codec.STRING, Codec.LONG);
      cluster.sharded(
          "accounts", Codec.STRING, Codec.LONG, new ShardOptions(2, 2, Optional.empty()));
      QuorumStore.open(cluster, "features", Codec.STRING, Codec.LONG);
      EventualStore.open(cluster, "clicks", Codec.STRING, Codec.LONG);
      CheckpointStore.open(cluster, "ranker");
      cluster.ready().join();
      cluster.topics().create("orders", TopicOptions.of(TopicKind.DURABLE)).join();
      cluster.topics().publish("orders", Message.of("order")).join();
      System.out.println("ready");
      Thread.currentThread().join();
    }
  }

  private static String releasedPath() throws IOException, InterruptedException {
    String given = System.getProperty("released.path");
    if (given != null) {
      return given;
    }
    String commit =
        Files.readAllLines(Path.of("../../../.ci/released")).stream()
            .filter(line -> line.startsWith("0f55ed9"))
            .findFirst()
            .orElseThrow();
    Process build =
        new ProcessBuilder("../../../.ci/compatibility/released", commit)
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    String home = build.inputReader().readLine();
    assertThat(build.waitFor()).isZero();
    return home + "/jars/*:" + home + "/lib/*";
  }

  private void startCluster(String name) throws IOException, InterruptedException {
    String path = releasedPath() + ":" + Path.of("target/test-classes").toAbsolutePath();
    String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
    List<Integer> ports = Running.freePorts(2);
    address = "127.0.0.1:" + ports.get(0);
    String founders = "n1=" + address + ",n2=127.0.0.1:" + ports.get(1);
    Path site = Files.createDirectory(directory.resolve(name));
    for (String node : List.of("n1", "n2")) {
      processes.add(
          new ProcessBuilder(
                  java,
                  "-XX:TieredStopAtLevel=1",
                  "-cp",
                  path,
                  Service.class.getName(),
                  node,
                  founders)
              .directory(site.toFile())
              .redirectError(ProcessBuilder.Redirect.INHERIT)
              .start());
    }
    for (Process process : processes) {
      assertThat(process.inputReader().readLine()).isEqualTo("ready");
    }
  }

  @AfterEach
  void stopCluster() {
    processes.forEach(process -> process.destroyForcibly().onExit().join());
    processes.clear();
  }

  private Output quorate(String line) {
    return Output.of(
        options -> options.connect(Map.of("QUORATE_NODE", address)),
        (line + " --silence=20s").split(" "));
  }

  private void put(String store, String key, long value) {
    quorate("put " + store + " " + key + " " + value + " --execute").text();
  }

  @Test
  void a_restore_needs_a_flag_only_if_it_would_mix_two_states() throws Exception {
    String restore = "restore " + directory.resolve("archive") + " --execute";
    startCluster("first");
    STORES.forEach(store -> put(store, "balance", 1));
    assertThat(quorate("backup " + directory.resolve("archive")).text()).contains("older release");
    for (String store : STORES) {
      put(store, "balance", 2);
      quorate(restore).text();
      assertThat(quorate("get " + store + " balance").text()).isEqualTo("1");
      put(store, "marker", 2);
      quorate(restore).text();
      put(store, "balance", 2);
      assertThat(quorate(restore).text(Main.FAILED)).contains("mix two", "--replace", "--merge");
      assertThat(quorate(restore + " --replace").text(Main.FAILED)).contains("upgrade");
      assertThat(quorate("get " + store + " balance").text()).isEqualTo("2");
      quorate(restore + " --merge").text();
      quorate("delete " + store + " marker --execute").text();
    }
    // The logs in this archive are longer than those of a new cluster.
    Files.delete(directory.resolve("archive"));
    quorate("backup " + directory.resolve("archive")).text();
    stopCluster();
    startCluster("second");

    quorate(restore + " --from-cluster quorate").text();

    assertThat(STORES).allMatch(store -> quorate("get " + store + " balance").text().equals("1"));
  }
}
