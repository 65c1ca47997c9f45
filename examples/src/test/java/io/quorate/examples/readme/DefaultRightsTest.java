package io.quorate.examples.readme;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.codec.Codec;
import io.quorate.core.process.StablePorts;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.TlsOptions;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The rights of peers with TLS and without an access control file. */
@Tag("slow")
@Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class DefaultRightsTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);

  @TempDir private Path directory;
  private final int[] ports = StablePorts.free(6);
  private final List<Environment> open = new ArrayList<>();

  @BeforeEach
  void issueCertificates() throws Exception {
    OperatingPages.run(
        "examples/manual/security/tls.md",
        directory,
        text -> text.replace("n1 n2 n3", "n1 n2 n3 n4 n5 web"));
  }

  @AfterEach
  void close() {
    open.forEach(Environment::close);
  }

  private static NodeId id(int node) {
    return NodeId.of("n" + node);
  }

  private Address address(int node) {
    return new Address("127.0.0.1", ports[node]);
  }

  private TlsOptions tls(String name) {
    return TlsOptions.of(
        directory.resolve(name + ".crt"),
        directory.resolve(name + ".key"),
        directory.resolve("ca.crt"));
  }

  /** Starts a node of the cluster that n1 has founded, with the addresses of further peers. */
  private Cluster start(int node, Address... peers) {
    Cluster cluster =
        Cluster.open(
            ClusterOptions.of(id(node) + "=" + address(node), "n1=" + address(1))
                .withDirectory(directory.resolve("data" + node))
                .withTls(tls(id(node).value()))
                .withEnvironment(options -> options.withPeers(peers)));
    open.add(cluster.environment());
    return cluster;
  }

  private Environment start(EnvironmentOptions options) {
    Environment node = Environment.real(options.withTls(tls(options.self().value())));
    open.add(node);
    return node;
  }

  private static ConsistentStore<String, Long> prices(Coordination shared) {
    return shared.store("prices", Codec.STRING, Codec.LONG);
  }

  @Test
  void another_certificate_gets_no_data_and_is_told_the_missing_line() {
    Cluster n1 = start(1);
    n1.ready().join();
    prices(n1.coordination()).put("mug", 250L).join();
    Environment web =
        start(EnvironmentOptions.of(NodeId.of("web"), "quorate").withPeers(address(1)));
    Coordination remote = Coordination.remote(web, List.of(id(1)));

    assertThatThrownBy(() -> prices(remote).get("mug").join())
        .hasMessageContaining("add 'client web read store/prices'");
    assertThatThrownBy(() -> prices(remote).delete("mug").join())
        .hasMessageContaining("add 'client web write store/prices'");
    assertThatThrownBy(() -> remote.nodes().set(List.of(id(2)), MINUTE).join())
        .hasMessageContaining("has no right");
  }

  @Test
  void nodes_join_after_the_initial_member_has_left_and_one_that_missed_this_catches_up() {
    Cluster n1 = start(1, address(2));
    Cluster n2 = start(2);
    Cluster n3 = start(3);
    n1.nodes().add(id(2), MINUTE).join();
    n1.nodes().add(id(3), MINUTE).join();
    n3.ready().join();
    n3.close();

    Cluster n4 = start(4);
    n2.nodes().add(id(4), MINUTE).join();
    n1.nodes().remove(id(1), MINUTE).join();
    n1.close();
    Cluster n5 = start(5, address(2));
    n4.nodes().add(id(5), MINUTE).join();
    prices(n5.coordination()).put("mug", 250L).join();

    Cluster returned = start(3);
    returned.ready().join();
    assertThat(prices(returned.coordination()).get("mug").join()).isPresent();
  }

  @Test
  void a_node_that_knows_no_present_member_joins_once_an_operator_has_introduced_them() {
    Cluster n1 = start(1, address(2));
    Cluster n2 = start(2);
    n1.nodes().add(id(2), MINUTE).join();
    n1.nodes().remove(id(1), MINUTE).join();
    n1.close();
    Cluster n3 = start(3);
    Admin.of(n3.environment()).allow(List.of(NodeId.of("web")));
    Environment operator = start(EnvironmentOptions.of(NodeId.of("web"), "quorate"));
    operator.transport().setPeer(id(3), address(3));
    Report arguments =
        Report.of("members", List.of("n2"))
            .with("kind", "list")
            .with("name", n2.coordination().node().group());

    Admin.of(operator).ask(id(3), "introduce", arguments, MINUTE).join();
    n2.environment().transport().suggestPeer(id(3), address(3));
    n2.nodes().add(id(3), MINUTE).join();

    assertThat(n3.nodes().current().join()).containsExactly(id(2), id(3));
  }

  @Test
  void without_a_cluster_the_members_of_a_group_serve_each_other_and_no_other_peer() {
    List<NodeId> members = List.of(id(1), id(2));
    List<ConsistentStore<String, Long>> stores = new ArrayList<>();
    for (int node = 1; node <= 2; node++) {
      EnvironmentOptions options =
          EnvironmentOptions.of(id(node), "quorate")
              .withListen(address(node))
              .withPeers(address(1))
              .withDataDirectory(directory.resolve("data" + node));
      stores.add(
          ConsistentStore.open(Raft.open(start(options)), "kv", members, Codec.STRING, Codec.LONG));
    }
    stores.get(0).ready().join();
    stores.get(0).put("mug", 250L).join();
    Environment web =
        start(EnvironmentOptions.of(NodeId.of("web"), "quorate").withPeers(address(1)));

    assertThat(stores.get(1).get("mug").join()).isPresent();
    assertThatThrownBy(() ->
            ConsistentStore.remote(web, "kv", members, Codec.STRING, Codec.LONG).get("mug").join())
        .hasMessageContaining("web has no right to read");
  }

  @Test
  void insecure_and_tls_exclude_each_other() {
    EnvironmentOptions plain = EnvironmentOptions.of(id(1), "quorate");

    assertThatIllegalStateException().isThrownBy(() -> plain.withTls(tls("n1")).insecure());
    assertThatIllegalStateException().isThrownBy(() -> plain.insecure().withTls(tls("n1")));
  }
}
