package io.quorate.core.peers;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.InMemoryNetwork;
import io.quorate.core.transport.Request;
import io.quorate.core.transport.failure.NoServiceException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class PeerFinderTest {
  private static final NodeId A = NodeId.of("a");
  private static final NodeId B = NodeId.of("b");
  private static final NodeId C = NodeId.of("c");
  private static final Duration SECOND = Duration.ofSeconds(1);

  private static final Handler ECHO =
      new Handler() {
        @Override
        public void onRequest(Request request) {
          request.respond(request.payload());
        }
      };

  private final List<Environment> started = new ArrayList<>();

  @AfterEach
  void close() {
    started.forEach(Environment::close);
  }

  @Test
  void nodes_that_know_one_address_find_each_other_over_sockets() throws Exception {
    findEachOther(Environment::real);
  }

  @Test
  void nodes_that_know_one_address_find_each_other_within_a_process() throws Exception {
    InMemoryNetwork network = new InMemoryNetwork();
    findEachOther(options -> Environment.inMemory(options, network));
  }

  private void findEachOther(Function<EnvironmentOptions, Environment> start) throws Exception {
    // The first node gets an address that never answers.
    Endpoint a = start(start, A, new Address("127.0.0.1", 1));
    Address met = started.get(0).transport().address();
    Endpoint b = start(start, B, met);
    Endpoint c = start(start, C, met);

    awaitAnswer(b, C);
    awaitAnswer(c, B);
    awaitAnswer(a, C);
  }

  @Test
  void a_node_that_comes_back_at_another_address_is_found_there() throws Exception {
    start(Environment::real, A, new Address("127.0.0.1", 1));
    Address met = started.get(0).transport().address();
    Endpoint b = start(Environment::real, B, met);
    start(Environment::real, C, met);
    awaitAnswer(b, C);
    Environment former = started.get(2);
    // The old port stays in use, so that the node must return at another one.
    try (ServerSocket taken = new ServerSocket()) {
      former.close();
      taken.bind(new InetSocketAddress("127.0.0.1", former.transport().address().port()));

      start(Environment::real, C, met);

      awaitAnswer(b, C);
    }
  }

  @Test
  void a_request_to_a_node_that_is_still_to_come_waits_for_it() throws Exception {
    Endpoint a = start(Environment::real, A, new Address("127.0.0.1", 1));
    CompletableFuture<byte[]> answer = a.request(B, new byte[] {7}, Duration.ofSeconds(60));
    CompletableFuture<byte[]> never = a.request(C, new byte[] {7}, Duration.ofMillis(10));

    start(Environment::real, B, started.get(0).transport().address());

    // The node can be found before it has opened its service. That refusal comes from the node too.
    Throwable failure = answer.handle((bytes, thrown) -> thrown).get(60, TimeUnit.SECONDS);
    if (!(FailureInspector.cause(failure) instanceof NoServiceException)) {
      assertThat(answer.join()).containsExactly(7);
    }
    assertThat(never)
        .failsWithin(Duration.ofSeconds(60))
        .withThrowableThat()
        .withCauseInstanceOf(RefusedException.class)
        .withMessageContaining("c was not found in time");
  }

  private Endpoint start(Function<EnvironmentOptions, Environment> start, NodeId id, Address peer) {
    Environment environment = start.apply(EnvironmentOptions.of(id, "peers").withPeers(peer));
    started.add(environment);
    return environment.transport().open("echo", environment.eventLoop("echo"), ECHO);
  }

  private static void awaitAnswer(Endpoint from, NodeId peer) throws Exception {
    CompletableFuture<byte[]> answer = new CompletableFuture<>();
    ask(from, peer, answer);
    assertThat(answer.get(60, TimeUnit.SECONDS)).containsExactly(7);
  }

  /** Sends requests until {@code peer} has been found and answers. */
  private static void ask(Endpoint from, NodeId peer, CompletableFuture<byte[]> answer) {
    from.request(peer, new byte[] {7}, SECOND)
        .whenComplete((value, failure) -> {
          if (failure == null) {
            answer.complete(value);
          } else {
            CompletableFuture.delayedExecutor(10, TimeUnit.MILLISECONDS)
                .execute(() -> ask(from, peer, answer));
          }
        });
  }

  @Test
  void a_name_that_leads_to_all_nodes_is_enough_and_a_second_is_too() {
    for (int seed = 0; seed < 20; seed++) {
      try (Simulation sim = Simulation.seeded(seed)) {
        sim.network().name("headless", List.of(A, B, C));
        List<Address> places = List.of(new Address("headless", 7_100));
        List<String> received = new ArrayList<>();
        for (NodeId id : List.of(A, B, C)) {
          sim.node(id, environment -> listening(environment, places, received));
        }

        sim.run(SECOND);
        sendToAll(sim);
        sim.run(SECOND);
        assertThat(received).as("seed " + seed).hasSize(6);

        sim.node(B).kill();
        sim.node(B).restart();
        sim.run(SECOND);
        sendToAll(sim);
        sim.run(SECOND);
        assertThat(received).as("seed " + seed).hasSize(12);
      }
    }
  }

  @Test
  void a_node_that_has_closed_is_forgotten_and_new_nodes_do_not_learn_of_it() {
    List<Address> first = List.of(SimNode.addressOf(A));
    try (Simulation sim = Simulation.seeded(1)) {
      List<SimNode<PeerFinder>> nodes = new ArrayList<>();
      for (NodeId id : List.of(A, B, C)) {
        nodes.add(
            sim.node(id, environment -> PeerFinder.begin(environment, first, Optional.empty())));
      }
      sim.run(SECOND);
      assertThat(nodes.get(1).service().known()).containsExactly(A, C);

      nodes.get(2).stop();
      sim.run(SECOND);
      SimNode<PeerFinder> late =
          sim.node(
              NodeId.of("d"),
              environment -> PeerFinder.begin(environment, first, Optional.empty()));
      sim.run(SECOND);

      assertThat(nodes.get(1).service().known()).containsExactly(A, late.id());
      assertThat(late.service().known()).containsExactly(A, B);
    }
  }

  @Test
  void a_restarted_node_finds_others_while_all_configured_addresses_are_away() {
    List<Address> first = List.of(SimNode.addressOf(A));
    try (Simulation sim = Simulation.seeded(1)) {
      Function<Environment, PeerFinder> start =
          environment -> PeerFinder.begin(environment, first, Optional.of(environment.storage()));
      List.of(A, B, C).forEach(id -> sim.node(id, start::apply));
      sim.run(Duration.ofSeconds(3));

      sim.node(A).kill();
      sim.node(B).stop();
      sim.run(SECOND);
      sim.node(B).restart();
      sim.run(Duration.ofSeconds(3));

      assertThat(((PeerFinder) sim.node(B).service()).known()).contains(C);
      assertThat(((PeerFinder) sim.node(C).service()).known()).contains(B);
    }
  }

  @Test
  void the_only_node_among_twelve_configured_addresses_is_found_within_two_seconds() {
    List<Address> places = new ArrayList<>(List.of(SimNode.addressOf(A)));
    for (int i = 0; i < 11; i++) {
      places.add(SimNode.addressOf(NodeId.of("gone" + i)));
    }
    for (int seed = 0; seed < 20; seed++) {
      try (Simulation sim = Simulation.seeded(seed)) {
        sim.node(A, environment -> PeerFinder.begin(environment, List.of(), Optional.empty()));
        SimNode<PeerFinder> node =
            sim.node(B, environment -> PeerFinder.begin(environment, places, Optional.empty()));
        sim.run(Duration.ofSeconds(2));

        assertThat(node.service().known()).as("seed " + seed).containsExactly(A);
      }
    }
  }

  @Test
  void with_tls_only_a_member_reports_the_addresses_and_departures_of_others() {
    try (Simulation sim = Simulation.seeded(1)) {
      PeerFinder finder = sim.node(A, node -> findWithTls(node, List.of(A, B))).service();
      Environment member = sim.environment(B);
      Environment client = sim.environment(NodeId.of("web"));

      reportC(sim, client, PeerFinder.SERVICE);
      assertThat(finder.known()).isEmpty();
      reportC(sim, member, PeerFinder.SERVICE);
      assertThat(finder.known()).containsExactly(C);
      reportC(sim, client, PeerFinder.DEPARTURES);
      assertThat(finder.known()).containsExactly(C);
      reportC(sim, member, PeerFinder.DEPARTURES);
      assertThat(finder.known()).isEmpty();
    }
  }

  private static PeerFinder findWithTls(Environment node, List<NodeId> members) {
    node.shared(PeerAuthorizer.class, () -> new PeerAuthorizer(node.self(), node.clock(), true))
        .follow(
            new PeerAuthorizer.Membership() {
              @Override
              public boolean contains(NodeId peer) {
                return members.contains(peer);
              }

              @Override
              public boolean isCurrent() {
                return true;
              }
            });
    return PeerFinder.begin(node, List.of(), Optional.empty());
  }

  private static void reportC(Simulation sim, Environment sender, String service) {
    AnnouncedAddress entry = new AnnouncedAddress(C, 1, SimNode.addressOf(C));
    sender
        .transport()
        .open(service, sender.eventLoop("test"), new Handler() {})
        .send(A, AnnouncedAddress.MESSAGE.encode(List.of(entry)));
    sim.run(SECOND);
  }

  private static Endpoint listening(
      Environment environment, List<Address> places, List<String> received) {
    PeerFinder.start(environment, places, Optional.empty());
    return environment
        .transport()
        .open(
            "test",
            environment.eventLoop("test"),
            new Handler() {
              @Override
              public void onMessage(NodeId from, byte[] payload) {
                received.add(from + ">" + environment.self());
              }
            });
  }

  private static void sendToAll(Simulation sim) {
    for (NodeId from : List.of(A, B, C)) {
      for (NodeId to : List.of(A, B, C)) {
        if (!from.equals(to)) {
          ((Endpoint) sim.node(from).service()).send(to, new byte[0]);
        }
      }
    }
  }
}
