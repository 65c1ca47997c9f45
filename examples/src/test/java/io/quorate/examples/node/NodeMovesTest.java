package io.quorate.examples.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.identity.Identity;
import io.quorate.core.storage.Storage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.json.JsonMapper;

/** Nodes that return with another address, as containers do, and nodes that find each other. */
@Tag("slow")
class NodeMovesTest {
  @TempDir private Path directory;

  private NodeCluster cluster;

  @AfterEach
  void stop() throws IOException {
    cluster.close();
  }

  @Test
  void a_founder_that_comes_back_elsewhere_takes_part_again() throws Exception {
    cluster = new NodeCluster(directory, 3).patient();
    cluster.startAll();
    cluster.awaitStatus(1, "PUT", "/strong/greeting", "hello", 204);
    while (!cluster.awaitStatus(1, "GET", "/cluster", "", 200).body().contains("\"n3\":{")) {
      Thread.sleep(50);
    }
    cluster.kill(3);
    cluster.move(3);

    cluster.start(3);
    cluster.awaitReady(3);

    assertThat(cluster.awaitStatus(3, "GET", "/strong/greeting", "", 200).body())
        .isEqualTo("hello");
    cluster.awaitStatus(3, "PUT", "/quorum/later?consistency=linearizable", "v", 204);
    for (int node = 1; node <= 3; node++) {
      awaitAddress(node, "n3", "127.0.0.1:" + cluster.peerPort(3));
    }

    // The others have stored its address: after their restart, only its messages can reach them.
    try (Storage files = Storage.directory(cluster.data(1))) {
      while (!Home.find(files).orElseThrow().peers().containsKey(NodeId.of("n3"))) {
        Thread.sleep(50);
      }
    }
    cluster.kill(1);
    cluster.start(1);
    cluster.awaitReady(1);
    cluster.kill(2);
    cluster.awaitStatus(1, "PUT", "/strong/greeting", "again", 204);
  }

  @Test
  void a_founder_that_moves_before_it_has_registered_takes_part() throws Exception {
    cluster = new NodeCluster(directory, 4);
    cluster.start(1);
    cluster.awaitReady(1);
    // Two of four have no quorum, so n3 announces its address, but cannot register.
    cluster.start(3);
    cluster.awaitReady(3);
    String address = "\"n3\":\"127.0.0.1:" + cluster.peerPort(3) + "\"";
    while (!cluster.awaitStatus(1, "GET", "/cluster", "", 200).body().contains(address)) {
      Thread.sleep(50);
    }
    cluster.kill(3);
    cluster.move(3);

    for (int node = 2; node <= 4; node++) {
      cluster.start(node);
    }
    for (int node = 2; node <= 4; node++) {
      cluster.awaitReady(node);
    }

    cluster.awaitStatus(1, "PUT", "/strong/greeting", "hello", 204);
    cluster.awaitStatus(3, "GET", "/ready", "", 200);
    assertThat(cluster.awaitStatus(3, "GET", "/strong/greeting", "", 200).body())
        .isEqualTo("hello");
  }

  @Test
  void a_founder_with_an_empty_disk_follows_a_leader_that_has_joined_later() throws Exception {
    cluster = new NodeCluster(directory, 2, 5).patient();
    cluster.startAll();
    cluster.awaitStatus(1, "PUT", "/strong/greeting", "hello", 204);
    for (int node = 3; node <= 5; node++) {
      cluster.join(node, 1);
      cluster.awaitReady(node);
      while (!cluster.output(node).contains("join done")) {
        Thread.sleep(100);
      }
    }
    cluster.kill(1);
    cluster.kill(2);
    Files.move(cluster.data(2), directory.resolve("lost"));

    cluster.start(2);
    cluster.awaitReady(2);

    cluster.awaitStatus(2, "GET", "/ready", "", 200);
    assertThat(cluster.awaitStatus(2, "GET", "/strong/greeting", "", 200).body())
        .isEqualTo("hello");
  }

  @Test
  void nodes_that_are_told_one_address_of_all_find_each_other() throws Exception {
    cluster = new NodeCluster(directory, 3).patient();
    for (int node = 1; node <= 3; node++) {
      cluster.start(node, "--cluster", "n1,n2,n3", "--peers", "127.0.0.1:" + cluster.peerPort(2));
    }
    for (int node = 1; node <= 3; node++) {
      cluster.awaitReady(node);
    }
    cluster.awaitStatus(1, "PUT", "/strong/greeting", "hello", 204);
    assertThat(cluster.awaitStatus(3, "GET", "/strong/greeting", "", 200).body())
        .isEqualTo("hello");
  }

  @Test
  void ids_without_addresses_need_a_place_to_look() throws Exception {
    cluster = new NodeCluster(directory, 3);
    Process process =
        cluster.launch(
            "alone",
            "--id",
            "n1",
            "--listen",
            "127.0.0.1:0",
            "--http",
            "127.0.0.1:0",
            "--dir",
            directory.resolve("alone").toString(),
            "--cluster",
            "n1,n2");

    assertThat(process.waitFor()).isEqualTo(2);
    assertThat(cluster.errors("alone"))
        .containsExactly("--cluster must be id=host:port,... without --peers, was n1,n2");
  }

  /** Waits until {@code node} reports that {@code member} is at {@code address}. */
  private void awaitAddress(int node, String member, String address) throws Exception {
    String said = "";
    for (int round = 0; round < 1_200; round++) {
      said =
          JsonMapper.shared()
              .readTree(cluster.awaitStatus(node, "GET", "/cluster", "", 200).body())
              .get("members")
              .get(member)
              .get("address")
              .asString();
      if (said.equals(address)) {
        return;
      }
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(50));
    }
    assertThat(said).as("address of " + member + " as n" + node + " says").isEqualTo(address);
  }

  @Test
  void a_fork_neither_keeps_nor_relearns_the_addresses_of_its_original() throws Exception {
    cluster = new NodeCluster(directory, 1, 2).patient();
    cluster.start(1);
    cluster.awaitReady(1);
    cluster.join(2, 1);
    cluster.awaitReady(2);
    try (Storage files = Storage.directory(cluster.data(1))) {
      while (!files.exists("cluster-id") || Home.find(files).orElseThrow().peers().isEmpty()) {
        Thread.sleep(50);
      }
    }
    cluster.kill(1);
    cluster.kill(2);
    try (Environment stopped =
        Environment.real(
            EnvironmentOptions.of(NodeId.of("n1"), "stopped").withDataDirectory(cluster.data(1)))) {
      Identity.of(stopped).fork("staging");
    }

    cluster.start(1);
    while (cluster
        .sendAsync(1, "GET", "/status", "")
        .handle((reply, down) -> down != null)
        .join()) {
      Thread.sleep(50);
    }
    cluster.awaitStatus(1, "PUT", "/recovery/members", "n1", 204);
    // The node has read the registry once it lists the second member.
    while (cluster.status(1).get("members").size() < 2) {
      Thread.sleep(50);
    }
    cluster.kill(1);

    try (Storage files = Storage.directory(cluster.data(1))) {
      assertThat(Home.find(files).orElseThrow().peers()).isEmpty();
    }
  }
}
