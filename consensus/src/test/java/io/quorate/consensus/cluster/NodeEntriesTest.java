package io.quorate.consensus.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.topic.TopicsOptions;
import io.quorate.core.NodeId;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.transport.Address;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class NodeEntriesTest {
  private final Nodes nodes = new Nodes(1, "n1", "n2", "n3");

  @AfterEach
  void close() {
    nodes.close();
  }

  @Test
  void addresses_zones_and_labels_survive_a_restart_of_all_nodes_while_one_stays_down() {
    nodes.zone("eu", "n1", "n2");
    nodes.zone("us", "n3");
    nodes.application = cluster -> cluster.label("http", "http://" + cluster.environment().self());
    nodes.run("n1", "n2", "n3");
    Stream.of("n1", "n2", "n3").forEach(name -> nodes.node(name).crash());

    nodes.run("n1", "n2");

    ListedNode down = nodes.await(nodes.on("n1").listedNodes()).get(2);
    assertThat(down.address()).contains(nodes.node("n3").address());
    assertThat(down.zone()).contains("us");
    assertThat(nodes.on("n2").labels("http"))
        .containsExactly("http://n1", "http://n2", "http://n3");
  }

  @Test
  void labels_follow_the_list_and_listeners_begin_with_the_present_nodes() {
    nodes.application = cluster -> cluster.label("http", "http://" + cluster.environment().self());
    nodes.run("n1", "n2", "n3");
    nodes.start("n4");
    nodes.await(nodes.on("n1").nodes().replace(NodeId.of("n3"), NodeId.of("n4"), Nodes.LONG));
    nodes.pass(5);
    assertThat(nodes.on("n1").labels("http"))
        .containsExactly("http://n1", "http://n2", "http://n4");

    List<NodeId> heard = new ArrayList<>();
    nodes.application =
        cluster -> {
          cluster.nodes().listen(heard::addAll);
          cluster.watchNodes(listed -> listed.forEach(node -> heard.add(node.id())));
        };
    nodes.node("n2").stop();
    nodes.run("n2");
    nodes.pass(5);

    assertThat(heard).extracting(NodeId::value).containsOnly("n1", "n2", "n4");
  }

  @Test
  void components_use_the_list_again_when_a_node_states_another_zone() {
    List<List<ListedNode>> used = new ArrayList<>();
    nodes.application = cluster -> cluster.adopt("own", "one", new Recording(used));
    nodes.run("n1", "n2", "n3");
    nodes.pass(5);

    nodes.node("n3").stop();
    nodes.zone("us", "n3");
    nodes.run("n3");
    nodes.pass(10);

    assertThat(used.get(0).get(2).zone()).isEmpty();
    assertThat(used.get(used.size() - 1).get(2).zone()).contains("us");
  }

  private record Recording(List<List<ListedNode>> used) implements ClusterNode.Component {
    @Override
    public CompletableFuture<?> use(List<ListedNode> nodes) {
      return CompletableFuture.completedFuture(used.add(nodes));
    }

    @Override
    public CompletableFuture<Void> ready() {
      return CompletableFuture.completedFuture(null);
    }

    @Override
    public CompletableFuture<Void> ended() {
      return new CompletableFuture<>();
    }

    @Override
    public void close() {}
  }

  @Test
  void an_entry_has_fixed_bytes() {
    ListedNode node =
        new ListedNode(
            NodeId.of("a"),
            Optional.of(new Address("h", 7)),
            Optional.of("z"),
            new TreeMap<>(Map.of("k", "v")));
    byte[] bytes = HexFormat.of().parseHex("01" + "0161" + "03683a37" + "017a" + "01016b0176");

    assertThat(NodeAddressRegistry.CODEC.encode(node)).isEqualTo(bytes);
    assertThat(NodeAddressRegistry.CODEC.decode(bytes)).isEqualTo(node);
  }

  @Test
  void further_peers_are_added_to_the_founders() {
    ClusterOptions options =
        ClusterOptions.of("n4=d:4", " n1 = a:1; n2=b:2 n3=LOCALHOST:3,")
            .withName("shop")
            .withEnvironment(node -> node.withPeers(Address.parse("e:5")));

    assertThat(options.environment().cluster()).isEqualTo("shop");
    assertThat(options.environment().transport().peers().orElseThrow())
        .extracting(Address::port)
        .containsExactly(1, 2, 3, 5);
    assertThat(ClusterOptions.of("n1", "n1=LOCALHOST:3").environment().transport().listen().host())
        .isEqualToIgnoringCase("localhost");
  }

  @Test
  void other_options_for_open_topics_are_refused() {
    nodes.start("n1");

    assertThatThrownBy(() -> nodes.on("n1").topics(TopicsOptions.defaults().withOnDisk(true)))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContaining("ClusterOptions.withTopics");
  }
}
