package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.identity.Identity;
import io.quorate.core.storage.Storage;
import io.quorate.core.transport.Address;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Copies and moves of real directories, which start with the settings of their original. */
@Tag("slow")
@Timeout(180)
class UnforkedCopiesTest {
  private static final NodeId N3 = NodeId.of("n3");

  @TempDir private Path directory;
  private final Map<String, Cluster> nodes = new TreeMap<>();
  private String initialMembers;

  @BeforeEach
  void startProductionAndStopOneNode() throws IOException {
    initialMembers =
        "n1=127.0.0.1:%s,n2=127.0.0.1:%s,n3=127.0.0.1:%s".formatted(Running.freePorts(3).toArray());
    List.of("n1", "n2", "n3").forEach(name -> start(name, name));
    nodes.values().forEach(node -> node.ready().join());
    stop("n3");
  }

  @AfterEach
  void stopAll() {
    nodes.values().forEach(Cluster::close);
  }

  private Cluster start(String name, String folder) {
    nodes.put(
        folder,
        Cluster.open(
            ClusterOptions.of(name, initialMembers).withDirectory(directory.resolve(folder))));
    return nodes.get(folder);
  }

  private void stop(String folder) {
    nodes.remove(folder).close();
  }

  /** Runs n3 until it is ready and has reached both other nodes. */
  private void rejoinAndStop(String folder) throws InterruptedException {
    Cluster node = start("n3", folder);
    node.ready().join();
    Running.await(() -> reaches(node, "n1") && reaches(node, "n2"));
    stop(folder);
  }

  private static boolean reaches(Cluster from, String to) {
    return Admin.of(from.environment())
        .ask(NodeId.of(to), "report", Report.EMPTY, Duration.ofSeconds(2))
        .handle((report, failure) -> failure == null)
        .join();
  }

  private void assertRefused(String folder, String by) throws InterruptedException {
    Cluster copy = start("n3", folder);
    Identity judge = Identity.of(nodes.get(by).environment());
    Running.await(() -> reaches(copy, by) || judge.foreign().containsKey(N3));
    assertThat(reaches(copy, by)).as("the copy is admitted").isFalse();
    stop(folder);
  }

  private void copy(String from, String to) throws IOException {
    try (Stream<Path> files = Files.walk(directory.resolve(from))) {
      for (Path file : files.toList()) {
        Files.copy(file, directory.resolve(to).resolve(directory.resolve(from).relativize(file)));
      }
    }
  }

  @Test
  void a_copy_does_not_take_the_place_of_a_node_that_is_down_but_a_move_does() throws Exception {
    copy("n3", "staging");
    rejoinAndStop("n3");

    assertRefused("staging", "n1");
    assertRefused("staging", "n2");

    copy("n3", "moved");
    rejoinAndStop("moved");
    assertRefused("staging", "n1");
    Files.delete(directory.resolve("staging/cluster-lineage"));
    rejoinAndStop("staging");
  }

  @Test
  void a_recovered_snapshot_does_not_reach_a_node_without_a_leader() throws Exception {
    rejoinAndStop("n3");
    stop("n2");
    // Like the snapshot of a volume, renamed files keep their numbers and times.
    Path snapshot = Files.move(directory.resolve("n3"), directory.resolve("snapshot"));
    assertThat(
            Output.of(
                    options -> options.connect(Map.of()),
                    "recover",
                    snapshot.toString(),
                    "--execute")
                .text())
        .doesNotContain("is a copy");

    assertRefused("snapshot", "n1");

    Files.move(snapshot, directory.resolve("n3"));
    Cluster survivor = start("n3", "n3");
    Running.await(() -> reaches(survivor, "n1"));
  }

  @Test
  void the_original_takes_its_place_back_from_a_running_copy_and_no_write_is_lost()
      throws Exception {
    rejoinAndStop("n3");
    copy("n3", "staging");
    Address elsewhere = new Address("127.0.0.1", Running.freePorts(1).get(0));
    Cluster copy =
        Cluster.open(
            ClusterOptions.of("n3", initialMembers)
                .withDirectory(directory.resolve("staging"))
                .withEnvironment(node -> node.withListen(elsewhere)));
    nodes.put("staging", copy);
    copy.ready().join();
    nodes.get("n1").coordination().counter("orders").add(5).join();

    Cluster original = start("n3", "n3");
    Running.await(() -> reaches(original, "n1") && reaches(original, "n2"));
    original.ready().join();

    assertThat(List.of("n1", "n2")).noneMatch(peer -> reaches(copy, peer));
    Running.await(() ->
        Output.of(
                    options ->
                        options.connect(
                            Map.of(
                                "QUORATE_NODE",
                                nodes.get("n2").environment().transport().advertised().toString())),
                    "can-stop",
                    "n1")
                .code()
            == 0);
    stop("n1");
    assertThat(original.coordination().counter("orders").get().join()).isEqualTo(5);
  }

  @Test
  void a_copy_in_a_users_storage_loses_the_connections_from_before_its_files_were_read()
      throws Exception {
    copy("n3", "staging");
    rejoinAndStop("n3");
    ClusterOptions options = ClusterOptions.of("n3", initialMembers);
    EnvironmentOptions given = options.environment();
    try (Storage files = Storage.directory(directory.resolve("staging"));
        Environment base =
            Environment.real(
                EnvironmentOptions.of(N3, given.cluster()).withTransport(given.transport()))) {
      Running.await(() -> reaches(nodes.get("n1"), "n3"));
      Environment own =
          (Environment)
              Proxy.newProxyInstance(
                  getClass().getClassLoader(),
                  new Class<?>[] {Environment.class},
                  (self, method, arguments) ->
                      method.getName().equals("storage") ? files : method.invoke(base, arguments));
      try (Cluster copy = Cluster.open(own, options)) {
        Running.await(() ->
            !reaches(copy, "n1")
                && Identity.of(nodes.get("n1").environment()).foreign().containsKey(N3));
        assertThat(reaches(copy, "n1")).isFalse();
      }
    }
  }
}
