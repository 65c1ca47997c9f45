package io.quorate.examples.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** How nodes find each other: at the addresses of {@code --cluster}, or through {@code --peers}. */
@Tag("slow")
class NodeAddressesTest {
  @TempDir private Path directory;

  private NodeCluster cluster;

  @AfterEach
  void stop() throws IOException {
    cluster.close();
  }

  @Test
  void a_node_serves_its_eventual_store_before_the_others_have_started() throws Exception {
    cluster = new NodeCluster(directory, 2).patient(1);
    cluster.embed(1, "--cluster", cluster.members(1));

    cluster.awaitStatus(1, "PUT", "/eventual/k", "first", 204);
    assertThat(cluster.status(1).get("members")).hasToString("[\"n1\",\"n2\"]");
    assertThat(cluster.send(1, "GET", "/ready", "").headers().firstValue("Quorate-Outcome"))
        .hasValue("refused");

    cluster.embed(2, "--cluster", cluster.members(2));
    assertThat(cluster.awaitStatus(2, "GET", "/eventual/k", "", 200).body()).isEqualTo("first");
  }

  @Test
  void a_member_is_dialled_only_at_its_address_in_the_list() throws Exception {
    cluster = new NodeCluster(directory, 2).patient(2);
    for (int node = 1; node <= 2; node++) {
      cluster.embed(node, "--cluster", cluster.members(node));
    }
    cluster.awaitStatus(1, "GET", "/ready", "", 200);
    cluster.awaitStatus(2, "GET", "/ready", "", 200);

    // Both nodes have announced their own addresses, at which they still listen.
    cluster.between(1, 2).forEach(Relay::cut);

    assertThat(cluster.send(1, "PUT", "/eventual/k", "v").statusCode()).isEqualTo(204);
    assertThat(cluster.send(1, "PUT", "/strong/k", "v").statusCode()).isEqualTo(503);
    assertThat(cluster.send(2, "GET", "/eventual/k", "").statusCode()).isEqualTo(404);
    cluster.between(1, 2).forEach(Relay::heal);
    cluster.awaitStatus(2, "GET", "/eventual/k", "", 200);
  }

  @Test
  void with_peers_nodes_find_each_other_and_a_member_that_has_moved() throws Exception {
    cluster = new NodeCluster(directory, 3);
    String[] arguments = {"--cluster", "n1,n2,n3", "--peers", cluster.address(2)};
    for (int node = 1; node <= 3; node++) {
      cluster.embed(node, arguments);
    }
    cluster.awaitStatus(3, "PUT", "/strong/greeting", "hello", 204);

    cluster.closeEmbedded(3);
    cluster.move(3);
    cluster.embed(3, arguments);

    assertThat(cluster.awaitStatus(3, "GET", "/strong/greeting", "", 200).body())
        .isEqualTo("hello");
    cluster.closeEmbedded(1);
    cluster.awaitStatus(2, "PUT", "/strong/greeting", "again", 204);
  }

  @Test
  void two_members_begin_although_peers_name_them_again() throws Exception {
    cluster = new NodeCluster(directory, 2);
    String aliases = cluster.direct(1, 2).replaceAll("n.=127.0.0.1", "localhost");

    for (int node = 1; node <= 2; node++) {
      cluster.embed(node, "--cluster", cluster.direct(1, 2), "--peers", aliases);
    }

    cluster.awaitStatus(1, "PUT", "/strong/k", "v", 204);
  }

  @Test
  void a_single_member_may_be_listed_under_another_address_of_its_own() throws Exception {
    cluster = new NodeCluster(directory, 1);

    cluster.embed(1, "--cluster", cluster.direct(1).replace("127.0.0.1", "localhost"));

    cluster.awaitStatus(1, "PUT", "/strong/k", "v", 204);
  }
}
