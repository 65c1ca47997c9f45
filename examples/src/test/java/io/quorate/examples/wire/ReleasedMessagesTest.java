package io.quorate.examples.wire;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Transport;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.QuorumStore;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Golden bytes of the small services that have no codec of their own, as {@code 3244aec8} sends
 * them. Every exchange of a running cluster must match a pattern, and every pattern must occur.
 */
@Tag("slow")
class ReleasedMessagesTest {
  private static final Duration LIMIT = Duration.ofMinutes(5);
  private static final List<NodeId> NODES = Stream.of("a", "b", "c", "d").map(NodeId::of).toList();

  private static final String TAG = "\\w{32}01\\w\\w";
  private static final String MEMBERS = "01" + TAG + "0(40161016201630164|3016101620163)01\\w{12}";
  private static final String CELL = "0001a3185\\w{25}0161";

  /** Service, request and answer. Clocks and random numbers are left open. */
  private static final List<String> GOLDEN =
      List.of(
          "dir-quorum-repair.q 01(\\w{16})>01\\w{16}\\1",
          // The generation of the node that asks may have advanced since its request.
          "dir-quorum-repair.q 01\\w{16}>01\\w{32}",
          "eventual-members.e " + MEMBERS + ">" + MEMBERS,
          "quorate.founders >",
          "quorate.list.f99f8980e1aa85a >04000871756f72756d2f710a6576656e7475616c2f65"
              + "0e71756f726174652d746f70696373",
          "quorum-handover.q 01\\w{16}03016101620163>0100",
          "quorum-handover.q 01\\w{16}03016101620163>0101",
          "quorum-placement.q 010[0-2]>0101(63|\\w\\w01)01\\w{6}5e51504c43\\w+",
          "quorum-placement.q 010\\w>0100",
          "quorum-scan.q 010100808004>0180800400",
          "quorum-scan.q 010100808004>0180800401016b" + CELL + "0000",
          "quorum-scan.q 02016b>" + CELL + "00080000000000000007",
          "quorum-zones.q 01017a>010[2-4](016[1-4]017a)+",
          // The first byte is the level. 0.4.0 has 7, and accepts any higher one.
          "topics-quorate-topics >08000001a318\\w{6}");

  private final SortedSet<String> exchanges = new TreeSet<>();

  /** The endpoints of the first node. */
  private final Map<String, Endpoint> endpoints = new TreeMap<>();

  @Test
  void the_small_services_send_the_bytes_of_the_latest_release() {
    try (Simulation sim = Simulation.seeded(1)) {
      operate(sim);
    }

    Set<String> services =
        GOLDEN.stream().map(ReleasedMessagesTest::service).collect(Collectors.toSet());
    assertThat(exchanges)
        .filteredOn(line -> services.stream().anyMatch(service(line)::matches))
        .filteredOn(line -> GOLDEN.stream().noneMatch(line::matches))
        .isEmpty();
    assertThat(GOLDEN)
        .filteredOn(golden -> exchanges.stream().noneMatch(line -> line.matches(golden)))
        .isEmpty();
  }

  private static String service(String line) {
    return line.substring(0, line.indexOf(' '));
  }

  private void operate(Simulation sim) {
    String initialMembers =
        NODES.stream().map(id -> id + "=" + SimNode.addressOf(id)).collect(Collectors.joining(","));
    NODES.forEach(id -> sim.network().zone("z", id));
    List<Cluster> clusters = new ArrayList<>();
    List<QuorumStore<String, Long>> stores = new ArrayList<>();
    for (NodeId id : NODES) {
      ClusterOptions options = ClusterOptions.of(id.value(), initialMembers);
      Cluster cluster = sim.node(id, node -> Cluster.open(tapped(node), options)).service();
      clusters.add(cluster);
      stores.add(QuorumStore.open(cluster, "q", Codec.STRING, Codec.LONG));
      EventualStore.open(cluster, "e", Codec.STRING, Codec.LONG);
    }
    clusters.forEach(cluster -> sim.await(cluster.ready(), LIMIT));
    sim.await(stores.get(0).put("k", 7L), LIMIT);
    sim.await(stores.get(0).forEach((key, value) -> {}), LIMIT);
    // A healthy cluster does not ask for a single value, or for a placement that it has.
    send(sim, "quorum-scan.q", "02016b");
    send(sim, "quorum-placement.q", "0100");
    send(sim, "quorum-placement.q", "0109");
    endpoints.keySet().stream()
        .filter(name -> name.startsWith("quorate.list."))
        .forEach(name -> send(sim, name, ""));
    sim.await(clusters.get(0).topics().create("t", TopicOptions.of(TopicKind.DURABLE)), LIMIT);
    sim.await(clusters.get(0).topics().delete("t"), LIMIT);
    sim.await(clusters.get(0).nodes().remove(NODES.get(3), LIMIT), LIMIT);
  }

  private void send(Simulation sim, String service, String request) {
    byte[] payload = HexFormat.of().parseHex(request);
    for (NodeId peer : NODES.subList(1, NODES.size())) {
      sim.await(
          endpoints.get(service).request(peer, payload, LIMIT).exceptionally(notAReplica -> null),
          LIMIT);
    }
  }

  private Environment tapped(Environment node) {
    Transport transport =
        proxy(
            Transport.class,
            (self, method, arguments) -> {
              Object result = invoke(method, node.transport(), arguments);
              if (!(result instanceof Endpoint opened)) {
                return result;
              }
              Endpoint endpoint = tapped((String) arguments[0], opened);
              endpoints.putIfAbsent((String) arguments[0], endpoint);
              return endpoint;
            });
    return proxy(
        Environment.class,
        (self, method, arguments) ->
            method.getName().equals("transport") ? transport : invoke(method, node, arguments));
  }

  private Endpoint tapped(String service, Endpoint endpoint) {
    HexFormat hex = HexFormat.of();
    return proxy(
        Endpoint.class,
        (self, method, arguments) -> {
          Object result = invoke(method, endpoint, arguments);
          if (!(result instanceof CompletableFuture<?> answered)) {
            return result;
          }
          String request = service + " " + hex.formatHex((byte[]) arguments[1]);
          return answered.whenComplete((answer, failure) -> {
            if (answer instanceof byte[] bytes) {
              exchanges.add(request + ">" + hex.formatHex(bytes));
            }
          });
        });
  }

  private static <T> T proxy(Class<T> type, InvocationHandler calls) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, calls));
  }

  private static Object invoke(Method method, Object target, Object[] arguments) throws Throwable {
    try {
      return method.invoke(target, arguments);
    } catch (InvocationTargetException e) {
      throw e.getCause();
    }
  }
}
