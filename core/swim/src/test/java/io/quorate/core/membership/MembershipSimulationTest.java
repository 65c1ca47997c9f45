package io.quorate.core.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.NodeId;
import io.quorate.core.membership.MembershipEvent.Kind;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import java.lang.ref.WeakReference;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The driver, over real datagrams of bytes, on virtual time. */
@Tag("slow")
class MembershipSimulationTest {
  private static final int PORT = 7_946;

  private final Simulation sim = Simulation.seeded(7);
  private final List<SimNode<Membership>> nodes = new ArrayList<>();
  private final List<String> heard = new ArrayList<>();

  @Test
  void members_join_by_a_seed_and_all_views_agree() {
    startNodes(5);

    for (SimNode<Membership> node : nodes) {
      assertThat(node.service().ready()).isCompleted();
      assertThat(node.service().view().present()).hasSize(5);
    }
  }

  @Test
  void one_name_that_leads_to_all_members_and_so_to_each_itself_is_seed_enough() {
    List<NodeId> ids = List.of(NodeId.of("n0"), NodeId.of("n1"), NodeId.of("n2"));
    sim.network().name("headless", ids);
    List<Address> seeds = List.of(new Address("headless", PORT));

    for (NodeId id : ids) {
      nodes.add(
          sim.node(
              id,
              environment ->
                  Membership.open(
                      environment,
                      MembershipOptions.of("test", addressOf(id.value()))
                          .withKey(new byte[32])
                          .withSeeds(seeds))));
      // The first is alone for a while, and not in doubt about it.
      sim.run(Duration.ofSeconds(3));
      assertThat(nodes.get(0).service().ready()).isCompleted();
    }

    for (SimNode<Membership> node : nodes) {
      assertThat(node.service().view().present()).hasSize(3);
    }
  }

  @Test
  void a_first_node_without_seeds_knows_all_others_again_soon_after_a_restart() {
    startNodes(10);

    nodes.get(0).kill();
    sim.run(Duration.ofSeconds(2));
    nodes.get(0).restart();
    sim.run(Duration.ofSeconds(2));

    assertThat(nodes.get(0).service().view().present()).hasSize(10);
  }

  @Test
  void a_restarted_member_whose_seed_is_gone_joins_through_members_that_remember_it() {
    startNodes(4);
    nodes.get(0).stop();
    sim.run(Duration.ofSeconds(10));

    nodes.get(3).kill();
    nodes.get(3).restart();
    sim.run(Duration.ofSeconds(30));

    assertThat(nodes.get(3).service().ready()).isCompleted();
    for (SimNode<Membership> node : nodes.subList(1, 4)) {
      assertThat(node.service().view().present()).hasSize(3);
    }
  }

  @Test
  void members_can_talk_to_each_other_without_having_been_named() {
    startNodes(3);
    List<String> received = new ArrayList<>();
    for (SimNode<Membership> node : nodes) {
      Environment environment = node.environment();
      Endpoint endpoint =
          environment
              .transport()
              .open(
                  "greetings",
                  environment.eventLoop("greetings"),
                  new Handler() {
                    @Override
                    public void onMessage(NodeId from, byte[] payload) {
                      received.add(from + ">" + environment.self());
                    }
                  });
      sim.at(
          Duration.ofMillis(10),
          () -> nodes.forEach(other -> endpoint.send(other.id(), new byte[0])));
    }

    sim.run(Duration.ofSeconds(1));

    assertThat(received)
        .containsExactlyInAnyOrder("n0>n1", "n0>n2", "n1>n0", "n1>n2", "n2>n0", "n2>n1");
    assertThat(nodes.get(0).service().view().present())
        .as("what members say for their transports is not shown as theirs")
        .allSatisfy(member -> assertThat(member.metadata()).isEmpty());
  }

  @Test
  void a_crash_is_noticed_everywhere_and_a_restart_is_a_member_again() {
    startNodes(5);

    nodes.get(3).crash();
    sim.run(Duration.ofSeconds(15));
    assertThat(nodes.get(1).service().view().member(NodeId.of("n3")).orElseThrow().state())
        .isEqualTo(MemberState.DEAD);

    nodes.get(3).restart();
    sim.run(Duration.ofSeconds(5));

    for (SimNode<Membership> node : nodes) {
      assertThat(node.service().view().present()).hasSize(5);
    }
  }

  @Test
  void a_listener_hears_of_those_present_and_then_of_every_change_in_order() {
    startNodes(4);
    Environment environment = nodes.get(0).environment();
    Membership membership = nodes.get(0).service();

    membership.listen(
        environment.eventLoop("listener"),
        event -> heard.add(event.kind() + " " + event.member().id()));
    sim.run(Duration.ofMillis(100));
    nodes.get(2).service().setMetadata(Map.of("zone", "b"));
    sim.run(Duration.ofSeconds(2));
    nodes.get(2).service().leave();
    sim.run(Duration.ofSeconds(3));

    assertThat(heard)
        .containsExactly(
            Kind.JOINED + " n0",
            Kind.JOINED + " n1",
            Kind.JOINED + " n2",
            Kind.JOINED + " n3",
            Kind.UPDATED + " n2",
            Kind.LEFT + " n2");
    assertThat(nodes.get(2).service().view().present()).hasSize(3);
  }

  @Test
  void a_listener_that_throws_does_not_stop_the_others_or_the_protocol() {
    startNodes(3);
    Environment environment = nodes.get(0).environment();

    nodes.get(0).service().listen(
        environment.eventLoop("bad"),
        event -> {
          throw new IllegalStateException("a bad listener");
        });
    nodes.get(0).service().listen(
        environment.eventLoop("good"),
        event -> heard.add(event.kind() + " " + event.member().id()));
    sim.run(Duration.ofMillis(100));
    nodes.get(1).service().leave();
    sim.run(Duration.ofSeconds(3));

    assertThat(heard).contains(Kind.LEFT + " n1");
    assertThat(nodes.get(0).service().view().present()).hasSize(2);
  }

  @Test
  void p24_a_slow_listener_hears_everything_in_order_and_delays_nobody() {
    startNodes(4);
    List<Runnable> later = new ArrayList<>();
    nodes.get(0).service().listen(
        later::add,
        event -> heard.add(event.kind() + " " + event.member().id() + " "
            + event.member().metadata().getOrDefault("v", "")));
    sim.run(Duration.ofMillis(100));
    for (int i = 0; i < 20; i++) {
      nodes.get(2).service().setMetadata(Map.of("v", "" + i));
      sim.run(Duration.ofSeconds(2));
    }
    nodes.get(3).crash();
    sim.run(Duration.ofSeconds(10));

    // It has not run at all, and still the view has gone on.
    assertThat(heard).isEmpty();
    assertThat(nodes.get(0).service().view().present()).hasSize(3);
    while (!later.isEmpty()) {
      later.remove(0).run();
    }
    List<String> expected = new ArrayList<>(
        List.of("JOINED n0 ", "JOINED n1 ", "JOINED n2 ", "JOINED n3 "));
    for (int i = 0; i < 20; i++) {
      expected.add("UPDATED n2 " + i);
    }
    expected.addAll(List.of("SUSPECTED n3 ", "DIED n3 "));
    assertThat(heard).containsExactlyElementsOf(expected);
  }

  @Test
  void a_listener_that_is_too_far_behind_is_given_up_and_counted() {
    startNodes(1);
    MetricsRegistry metrics = new MetricsRegistry();
    Listening listening =
        new Listening(
            task -> {},
            event -> heard.add("never"),
            metrics.counter("membership_failed_listeners_total"));
    View view = nodes.get(0).service().view();
    MembershipEvent event =
        new MembershipEvent(Kind.UPDATED, view.present().get(0), view);

    for (int i = 0; i < Membership.MAX_WAITING_EVENTS; i++) {
      listening.tell(event);
    }
    assertThat(listening.isClosed()).isFalse();
    listening.tell(event);

    assertThat(listening.isClosed()).isTrue();
    assertThat(metrics.value("membership_failed_listeners_total")).isEqualTo(1);
    assertThat(heard).isEmpty();
  }

  @Test
  void an_error_of_a_listener_on_a_direct_executor_costs_no_listener_an_event() {
    startNodes(2);
    List<String> heardByFailing = new ArrayList<>();
    Membership membership = nodes.get(0).service();
    membership.listen(
        Runnable::run,
        event -> {
          heardByFailing.add(event.kind() + " " + event.member().id());
          if (event.kind() == Kind.UPDATED) {
            throw new NoClassDefFoundError("a broken listener");
          }
        });
    membership.listen(Runnable::run, event -> heard.add(event.kind() + " " + event.member().id()));
    sim.run(Duration.ofMillis(100));

    nodes.get(1).service().setMetadata(Map.of("zone", "b"));
    sim.run(Duration.ofSeconds(2));
    nodes.get(1).service().leave();
    sim.run(Duration.ofSeconds(3));

    assertThat(heard).containsExactly("JOINED n0", "JOINED n1", "UPDATED n1", "LEFT n1");
    assertThat(heardByFailing).isEqualTo(heard);
    MetricsRegistry metrics = (MetricsRegistry) nodes.get(0).environment().metrics();
    assertThat(metrics.value("membership_failed_listeners_total")).isEqualTo(1);
  }

  @Test
  void a_failing_executor_costs_no_other_listener_an_event() {
    startNodes(1);
    Membership membership = nodes.get(0).service();
    membership.listen(
        task -> {
          throw new IllegalStateException("a broken executor");
        },
        event -> heard.add("never"));
    membership.listen(Runnable::run, event -> heard.add(event.kind() + " " + event.member().id()));

    sim.run(Duration.ofMillis(100));

    assertThat(heard).containsExactly("JOINED n0");
    MetricsRegistry metrics = (MetricsRegistry) nodes.get(0).environment().metrics();
    assertThat(metrics.value("membership_failed_listeners_total")).isEqualTo(1);
  }

  @Test
  void no_call_throws_after_the_environment_has_closed() {
    startNodes(1);
    Membership membership = nodes.get(0).service();
    nodes.get(0).stop();

    membership.listen(Runnable::run, event -> heard.add("never")).close();
    membership.setMetadata(Map.of("zone", "b"));
    membership.close();

    assertThat(membership.leave()).isCompleted();
    assertThat(heard).isEmpty();
  }

  @Test
  void of_two_live_nodes_with_one_id_the_newcomer_is_told_and_the_first_stays() {
    startNodes(3);
    Membership second =
        Membership.open(
            nodes.get(2).environment(),
            MembershipOptions.of("test", new Address(addressOf("n2").host(), PORT + 1))
                .withKey(new byte[32])
                .withSeeds(List.of(addressOf("n0"))));

    sim.run(Duration.ofSeconds(5));

    assertThat(second.ready()).isCompletedExceptionally();
    assertThatThrownBy(() -> second.ended().join())
        .hasMessageContaining("node id n2 is taken by a live node");
    assertThat(nodes.get(0).service().view().present()).hasSize(3);
    assertThat(nodes.get(2).service().ended()).isNotDone();
  }

  @Test
  void beyond_this_machine_a_key_is_needed_or_to_be_told_otherwise() {
    startNodes(1);
    Environment environment = nodes.get(0).environment();
    MembershipOptions open =
        MembershipOptions.of("test", new Address(addressOf("n0").host(), PORT + 2));

    assertThatThrownBy(() -> Membership.open(environment, open))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("key is required to join at");

    Membership.open(environment, open.unauthenticated()).close();
  }

  @Test
  void leaving_completes_and_closing_is_idempotent() {
    startNodes(3);
    Membership leaver = nodes.get(2).service();

    sim.await(leaver.leave(), Duration.ofSeconds(5));
    leaver.close();
    leaver.close();

    assertThat(leaver.ended()).isCompleted();
  }

  @Test
  void garbage_and_datagrams_of_other_clusters_keys_and_versions_are_dropped_and_counted() {
    startNodes(2);
    Environment stranger = sim.environment(NodeId.of("stranger"));
    stranger
        .datagrams()
        .bind(new Address(SimNode.addressOf(NodeId.of("stranger")).host(), PORT),
            stranger.eventLoop("garbage"), (from, payload) -> {})
        .send(addressOf("n0"), new byte[] {1, 2, 3});
    Membership.open(
        stranger,
        MembershipOptions.of("other", new Address(addressOf("stranger").host(), PORT + 1))
            .withKey(new byte[32])
            .withSeeds(List.of(addressOf("n0"))));
    Membership.open(
        stranger,
        MembershipOptions.of("test", new Address(addressOf("stranger").host(), PORT + 2))
            .withKey("another shared key".getBytes(StandardCharsets.US_ASCII))
            .withSeeds(List.of(addressOf("n0"))));

    sim.run(Duration.ofSeconds(2));

    assertThat(nodes.get(0).service().view().present()).hasSize(2);
    // The garbage, and what the two strangers asked several times.
    MetricsRegistry metrics = (MetricsRegistry) nodes.get(0).environment().metrics();
    assertThat(metrics.value("membership_dropped_datagrams_total")).isGreaterThan(4);
  }

  @Test
  void a_member_that_returns_after_a_partition_makes_no_healthy_member_dead() {
    startNodes(8);
    for (SimNode<Membership> node : nodes.subList(0, 7)) {
      node.service()
          .listen(
              Runnable::run,
              event -> {
                if (event.kind() == MembershipEvent.Kind.DIED) {
                  heard.add(event.member().id().value());
                }
              });
    }
    sim.network().isolate(nodes.get(7).id());
    sim.run(Duration.ofMinutes(2));
    assertThat(nodes.get(7).service().view().present()).hasSize(1);

    sim.network().heal();
    sim.run(Duration.ofMinutes(1));

    assertThat(heard).containsOnly("n7");
    nodes.forEach(node -> assertThat(node.service().view().present()).hasSize(8));
  }

  @Test
  void a_node_that_closes_is_gone_within_a_second_and_found_again_without_seeds() {
    startNodes(6);

    nodes.get(0).environment().close();
    sim.run(Duration.ofSeconds(1));
    nodes.subList(1, 6).forEach(node -> assertThat(node.service().view().present()).hasSize(5));

    nodes.get(0).restart();
    sim.run(Duration.ofSeconds(5));
    nodes.forEach(node -> assertThat(node.service().view().present()).hasSize(6));
  }

  @Test
  void a_closed_listener_is_released_although_the_members_do_not_change() {
    startNodes(1);
    MembershipListener listener = event -> heard.add("event");
    WeakReference<MembershipListener> reference = new WeakReference<>(listener);
    nodes.get(0).service().listen(Runnable::run, listener).close();
    listener = null;
    sim.run(Duration.ofSeconds(1));

    for (int i = 0; i < 10 && reference.get() != null; i++) {
      System.gc();
    }

    assertThat(reference.get()).isNull();
  }

  @Test
  void nonsensical_options_are_refused_by_name() {
    Address bind = new Address("127.0.0.1", 0);
    MembershipOptions all = MembershipOptions.of("c", new Address("0.0.0.0", 1));
    assertThatThrownBy(() -> MembershipOptions.of("", bind)).hasMessageContaining("cluster");
    assertThatThrownBy(() -> all.requireAdvertised()).hasMessageContaining("advertise");
    all.withAdvertise("pod-1").requireAdvertised();
    assertThatThrownBy(() -> MembershipOptions.of("c", bind).withKey(new byte[3]))
        .hasMessageContaining("key must be at least 16 bytes, was 3");
    assertThatThrownBy(
            () -> MembershipOptions.of("c", bind).withMetadata(Map.of("m", "x".repeat(600))))
        .hasMessageContaining("metadata must be at most 512 bytes");
    assertThat(MembershipOptions.of("c", bind).withKey(new byte[16]).toString())
        .doesNotContain("key");
    // A name may begin as a number does.
    assertThatThrownBy(
            () -> MembershipOptions.of("c", new Address("127.a.b", 1)).requireAuthenticated())
        .hasMessageContaining("key is required");
    assertThatThrownBy(() -> timing(Duration.ZERO, Duration.ofHours(1)))
        .hasMessageContaining("probeInterval must be more than 0 and at most PT1H, was PT0S");
    assertThatThrownBy(
            () -> timing(Duration.ofSeconds(1), ChronoUnit.FOREVER.getDuration()))
        .hasMessageContaining("forgetAfter must be more than 0 and at most");
  }

  @Test
  void a_seed_that_lists_itself_becomes_a_member_while_the_other_seed_is_down() {
    List<Address> seeds = List.of(addressOf("n0"), addressOf("down"));
    for (String name : List.of("n0", "n1")) {
      MembershipOptions options =
          MembershipOptions.of("test", addressOf(name)).withKey(new byte[32]).withSeeds(seeds);
      nodes.add(sim.node(NodeId.of(name), environment -> Membership.open(environment, options)));
    }

    sim.run(Duration.ofSeconds(10));

    assertThat(nodes.get(0).service().ready()).isCompleted();
    assertThat(nodes.get(1).service().view().present()).hasSize(2);
  }

  @Test
  void the_view_of_a_quiet_cluster_loses_a_member_that_is_forgotten() {
    startNodes(2);
    nodes.get(1).crash();
    sim.run(Duration.ofHours(23));
    assertThat(nodes.get(0).service().view().members()).hasSize(2);

    sim.run(Duration.ofHours(2));

    assertThat(nodes.get(0).service().view().members()).hasSize(1);
  }

  private static MembershipOptions.Timing timing(Duration probeInterval, Duration forgetAfter) {
    Duration shortly = Duration.ofMillis(1);
    return new MembershipOptions.Timing(
        probeInterval, shortly, 3, shortly, 3, 4, shortly, forgetAfter);
  }

  private void startNodes(int count) {
    for (int i = 0; i < count; i++) {
      nodes.add(sim.node(NodeId.of("n" + i), this::join));
    }
    sim.run(Duration.ofSeconds(3));
  }

  private Membership join(Environment environment) {
    String self = environment.self().value();
    MembershipOptions options =
        MembershipOptions.of("test", addressOf(self)).withKey(new byte[32]);
    return Membership.open(
        environment,
        self.equals("n0") ? options : options.withSeeds(List.of(addressOf("n0"))));
  }

  private static Address addressOf(String node) {
    return new Address(SimNode.addressOf(NodeId.of(node)).host(), PORT);
  }
}
