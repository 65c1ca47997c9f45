package io.quorate.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.coordination.NodeList;
import io.quorate.consensus.coordination.SharedLimit;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.SharedCounter;
import io.quorate.consensus.topic.TopicsOptions;
import io.quorate.core.Environment;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.callback.CallerBackpressure;
import io.quorate.core.codec.Codec;
import io.quorate.core.process.StablePorts;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.micrometer.ResilienceMeters;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.quorum.ReadOptions;
import io.quorate.replication.quorum.WriteOptions;
import io.quorate.resilience.BreakerRegistry;
import io.quorate.resilience.CircuitBreaker;
import io.quorate.resilience.CircuitBreakerOptions;
import io.quorate.resilience.Outcome;
import io.quorate.resilience.Tried;
import io.quorate.resilience.balance.LoadBalancer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.LazyInitializationBeanFactoryPostProcessor;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.availability.ApplicationAvailabilityBean;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.LivenessState;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

class QuorateAutoConfigurationTest {
  @TempDir private Path directory;
  private ApplicationContextRunner application;

  @BeforeEach
  void configure() {
    application =
        new ApplicationContextRunner()
            .withConfiguration(AutoConfigurations.of(QuorateAutoConfiguration.class))
            .withBean(ApplicationAvailabilityBean.class)
            .withPropertyValues("quorate.directory=" + directory.resolve("data"));
  }

  @Test
  void without_settings_a_node_keeps_a_value_by_itself() {
    application.run(context -> {
      try (ConsistentStore<String, String> store = prices(context)) {
        store.put("tea", "9.50").get(1, TimeUnit.MINUTES);
        assertThat(store.get("tea").get(1, TimeUnit.MINUTES).orElseThrow().value())
            .isEqualTo("9.50");
      }
      assertThat(context).hasSingleBean(MessageBus.class);
    });
  }

  @Test
  void the_settings_give_the_zone_of_the_node_and_of_the_leaders() {
    application
        .withPropertyValues("quorate.zone=us", "quorate.leader-zone=eu")
        .run(context -> {
          Raft raft = context.getBean(Raft.class);
          assertThat(raft.environment().zone()).contains("us");
          assertThat(raft.options().leaderZone()).contains("eu");
        });
  }

  @Test
  void a_setting_makes_calls_non_blocking() {
    application
        .withPropertyValues("quorate.non-blocking-calls=true")
        .run(context ->
            assertThat(CallerBackpressure.of(context.getBean(Raft.class).environment()))
                .isEqualTo(CallerBackpressure.REFUSE));
  }

  @Test
  void an_empty_zone_is_none_and_a_wrong_one_names_its_setting() {
    application
        .withPropertyValues("quorate.zone=")
        .run(context -> assertThat(context.getBean(Raft.class).environment().zone()).isEmpty());
    application
        .withPropertyValues("quorate.leader-zone=eu west")
        .run(context ->
            assertThat(context)
                .getFailure()
                .rootCause()
                .hasMessageContainingAll("quorate.leader-zone", "eu west"));
  }

  @Configuration
  static class Shop {
    @Bean
    QuorumStore<String, String> profiles(Cluster cluster) {
      return QuorumStore.open(cluster, "profiles", Codec.STRING, Codec.STRING);
    }

    @Bean
    QuorumStore<String, String> carts(Cluster cluster) {
      return QuorumStore.open(cluster, "carts", Codec.STRING, Codec.STRING);
    }

    @Bean
    EventualStore<String, String> seen(Cluster cluster) {
      return EventualStore.open(cluster, "seen", Codec.STRING, Codec.STRING);
    }

    @Bean
    EventualStore<String, String> liked(Cluster cluster) {
      return EventualStore.open(cluster, "liked", Codec.STRING, Codec.STRING);
    }
  }

  @Test
  void an_application_may_have_several_stores_of_each_kind() {
    application
        .withUserConfiguration(Shop.class)
        .run(context -> {
          assertThat(context).hasNotFailed();
          context.getBean(Cluster.class).ready().get(1, TimeUnit.MINUTES);
          assertThat(quorumHints(context)).containsExactlyInAnyOrder("profiles", "carts");
        });
  }

  private ApplicationContextRunner member(String name, int... ports) {
    return application.withPropertyValues(
        "quorate.node=" + name,
        "quorate.directory=" + directory.resolve(name.equals("local") ? "data" : name),
        "quorate.initial-members=local",
        "quorate.members.local=127.0.0.1:" + ports[0],
        "quorate.members.b=127.0.0.1:" + ports[1],
        "quorate.members.c=127.0.0.1:" + ports[2]);
  }

  private static ConsistentStore<String, String> prices(ApplicationContext context) {
    Cluster cluster = context.getBean(Cluster.class);
    ConsistentStore<String, String> store =
        ConsistentStore.open(cluster.raft(), "prices", List.of(), Codec.STRING, Codec.STRING);
    cluster.follow(store.node());
    return store;
  }

  @Test
  void a_cluster_of_one_grows_and_keeps_its_data() throws Exception {
    application.run(context -> prices(context).put("tea", "9.50").get(1, TimeUnit.MINUTES));
    int[] ports = StablePorts.free(3);

    member("b", ports)
        .run(b -> {
          ConsistentStore<String, String> added = prices(b);
          member("c", ports)
              .run(c -> {
                prices(c);
                member("local", ports)
                    .run(local -> {
                      prices(local);
                      added.ready().get(1, TimeUnit.MINUTES);
                      assertThat(added.get("tea").get(1, TimeUnit.MINUTES)).isPresent();
                    });
              });
        });
  }

  static class Jobs {
    @Bean
    SharedLimit mails(Coordination shared) {
      return shared.limit("mails", 100, Duration.ofMinutes(1));
    }

    @Bean
    Registration invoices(Coordination shared, Runnable billing) {
      return shared.daily(
          "invoices", LocalTime.of(2, 30), ZoneId.of("Europe/Berlin"), run -> billing.run());
    }
  }

  @Test
  void coordination_is_a_bean_and_counts_for_the_health() {
    application
        .withBean(Runnable.class, () -> () -> {})
        .withUserConfiguration(Jobs.class)
        .run(context -> {
          Duration timeout = Duration.ofMinutes(1);
          Coordination shared = context.getBean(Coordination.class);

          assertThat(shared.lock("stock").acquire(timeout).join()).isPresent();
          assertThat(shared.semaphore("gpus", 2).acquire(2, timeout).join()).isPresent();
          assertThat(context.getBean(SharedLimit.class).acquire(1, timeout).join()).isTrue();
          assertThat(context.getBean(NodeList.class).current().join())
              .containsExactly(NodeId.of("local"));
          assertThat(context.getBean(QuorateHealthIndicator.class).node().details())
              .containsKey("coordination");
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void the_application_may_open_the_coordination_outside_a_bean(boolean storeFirst) {
    application.run(context -> {
      if (storeFirst) {
        context.getBean(Cluster.class);
      }
      Raft raft = context.getBean(Raft.class);
      Coordination own = Coordination.open(raft, List.of(raft.self()));

      prices(context).put("tea", "9.50").get(1, TimeUnit.MINUTES);
      assertThat(own.lock("stock").acquire(Duration.ofMinutes(1)).join()).isPresent();
      assertThatThrownBy(() -> Coordination.open(raft, List.of(raft.self())))
          .hasMessageContaining("already open");
    });
  }

  @Test
  void added_members_join_the_list_of_nodes_and_share_its_counters() throws Exception {
    application.run(context -> orders(context).add(7).get(1, TimeUnit.MINUTES));
    int[] ports = StablePorts.free(3);

    member("b", ports)
        .run(b -> {
          orders(b);
          member("c", ports)
              .run(c -> {
                SharedCounter added = orders(c);
                member("local", ports)
                    .run(local -> {
                      awaitThreeVoters(local.getBean(Coordination.class));
                      c.getBean(Coordination.class).ready().get(1, TimeUnit.MINUTES);
                      assertThat(added.get().get(1, TimeUnit.MINUTES)).isEqualTo(7);
                      assertThat(c.getBean(NodeList.class).current().join()).hasSize(3);
                    });
              });
        });
  }

  private static SharedCounter orders(ApplicationContext context) {
    return context.getBean(Coordination.class).counter("orders");
  }

  private static void awaitThreeVoters(Coordination coordination) throws Exception {
    CompletableFuture<Void> grown = new CompletableFuture<>();
    coordination
        .node()
        .listen(status -> {
          if (status.configuration().voters().size() == 3) {
            grown.complete(null);
          }
        });
    grown.get(2, TimeUnit.MINUTES);
  }

  @Test
  void settings_alone_replace_a_dead_founder_and_old_settings_undo_nothing() throws Exception {
    int[] ports = StablePorts.free(3);
    String successor = "quorate.members.d=127.0.0.1:" + StablePorts.free(1)[0];
    application.run(alone -> prices(alone).put("tea", "9.50").get(1, TimeUnit.MINUTES));
    member("local", ports)
        .run(local -> {
          prices(local).ready().get(1, TimeUnit.MINUTES);
          Coordination shared = local.getBean(Coordination.class);
          member("b", ports)
              .run(b -> {
                prices(b);
                member("c", ports).run(c -> awaitVoters(prices(c), "b", "c", "local"));
                ApplicationContextRunner newcomer =
                    application.withPropertyValues(
                        "quorate.node=d",
                        "quorate.directory=" + directory.resolve("d"),
                        "quorate.initial-members=local",
                        "quorate.members.local=127.0.0.1:" + ports[0],
                        "quorate.members.b=127.0.0.1:" + ports[1],
                        successor);
                // It restarts while it still waits for an answer from c.
                newcomer.run(d -> prices(d).ready().get(1, TimeUnit.MINUTES));
                newcomer.run(d -> {
                  ConsistentStore<String, String> moved = prices(d);
                  awaitRemoval(shared.nodes(), NodeId.of("c"));
                  awaitVoters(moved, "b", "d", "local");
                });
              });
          member("b", ports)
              .run(b -> {
                assertThat(prices(b).get("tea").get(1, TimeUnit.MINUTES)).isPresent();
                assertThat(shared.nodes().current().join()).doesNotContain(NodeId.of("c"));
                assertThat(b.getBean(QuorateEndpoint.class).nodes().toString())
                    .contains("node=local, state=up", "node=d, state=silent")
                    .doesNotContain("9.50");
              });
        });
  }

  private static void awaitRemoval(NodeList nodes, NodeId node) throws Exception {
    CompletableFuture<Void> removed = new CompletableFuture<>();
    nodes.listen(perhapsOld ->
        nodes
            .current()
            .whenComplete((listed, failure) -> {
              if (failure == null && !listed.contains(node)) {
                removed.complete(null);
              }
            }));
    removed.get(2, TimeUnit.MINUTES);
  }

  private static void awaitVoters(ConsistentStore<?, ?> store, String... names) throws Exception {
    List<NodeId> wanted = Arrays.stream(names).map(NodeId::of).toList();
    CompletableFuture<Void> changed = new CompletableFuture<>();
    store
        .node()
        .listen(status -> {
          if (List.copyOf(status.configuration().voters()).equals(wanted)
              && !status.configuration().isJoint()) {
            changed.complete(null);
          }
        });
    changed.get(2, TimeUnit.MINUTES);
    store.ready().get(1, TimeUnit.MINUTES);
  }

  @Test
  void topics_use_the_options_of_the_application() {
    application
        .withBean(TopicsOptions.class, () -> TopicsOptions.defaults().withMaxCommandBytes(1_024))
        .run(context -> {
          MessageBus bus = context.getBean(MessageBus.class);
          bus.create("mails", TopicOptions.of(TopicKind.DURABLE)).join();

          assertThatThrownBy(() -> bus.publish("mails", Message.of("x".repeat(2_000))).join())
              .hasCauseInstanceOf(RefusedException.class);
        });
  }

  private static QuorumStore<String, String> profiles(ApplicationContext context) {
    return QuorumStore.open(context.getBean(Cluster.class), "profiles", Codec.STRING, Codec.STRING);
  }

  @Test
  void keys_of_a_quorum_store_move_to_added_members() throws Exception {
    WriteOptions write = WriteOptions.at(Consistency.QUORUM).withTimeout(Duration.ofMinutes(1));
    ReadOptions read = ReadOptions.at(Consistency.QUORUM).withTimeout(Duration.ofMinutes(1));
    application.run(
        context -> profiles(context).put("ada", "London", write).get(1, TimeUnit.MINUTES));
    int[] ports = StablePorts.free(3);

    member("local", ports)
        .run(local -> {
          QuorumStore<String, String> first = profiles(local);
          assertThat(first.get("ada", read).get(1, TimeUnit.MINUTES).value()).hasValue("London");
          member("b", ports)
              .run(b -> {
                profiles(b);
                member("c", ports)
                    .run(c -> {
                      QuorumStore<String, String> added = profiles(c);
                      // A move may end before a node that starts slowly has its keys.
                      while (added.placement().get(1, TimeUnit.MINUTES).isMoving()
                          || added.placement().join().nodes().size() < 3
                          || added.status().join().keys() == 0) {
                        TimeUnit.MILLISECONDS.sleep(50);
                      }
                      assertThat(added.status().join().keys()).isEqualTo(1);
                    });
              });
        });
    application.run(context ->
        assertThat(profiles(context).placement().get(1, TimeUnit.MINUTES).nodes())
            .as("without the settings of the grown cluster")
            .hasSize(3));
  }

  private static List<String> quorumHints(ApplicationContext context) {
    return context.getBean(MetricsRegistry.class).readings().stream()
        .filter(reading -> reading.name().equals("quorum_hints"))
        .map(reading -> reading.labels().getOrDefault("store", ""))
        .toList();
  }

  @Test
  void the_host_name_is_not_asked_for_if_the_node_is_named() {
    QuorateProperties named =
        new QuorateProperties(
            "a", "c", "d", null, Map.of("a", "127.0.0.1:0"), false, null, Map.of());
    assertThat(
            named.self(() -> {
              throw new IllegalStateException("this host has no name");
            }))
        .isEqualTo(NodeId.of("a"));
  }

  @Test
  void no_bean_has_a_name_that_others_might_use() {
    application.run(context ->
        assertThat(
                Arrays.stream(context.getBeanDefinitionNames())
                    .filter(name -> {
                      Class<?> type = context.getType(name);
                      return type != null && type.getName().startsWith("io.quorate");
                    }))
            .isNotEmpty()
            .allMatch(name -> name.startsWith("quorate") || name.contains("io.quorate.")));
  }

  @Test
  void a_wrong_setting_is_named_with_its_value() {
    application
        .withPropertyValues("quorate.node=b", "quorate.members.a=127.0.0.1:0")
        .run(context ->
            assertThatThrownBy(() -> context.getBean(Environment.class))
                .rootCause()
                .hasMessage("quorate.node must be one of quorate.members [a], was b"));
    application
        .withPropertyValues("quorate.node=a", "quorate.members.a=nowhere")
        .run(context ->
            assertThatThrownBy(() -> context.getBean(Environment.class))
                .rootCause()
                .hasMessageContaining("nowhere"));
    application
        .withPropertyValues("quorate.node=a", "quorate.members.a=shop-0:7400")
        .run(context ->
            assertThatThrownBy(() -> context.getBean(Environment.class))
                .rootCause()
                .hasMessageContaining("quorate.tls is missing"));
    application
        .withPropertyValues("quorate.tls.certificates=tls.crt", "quorate.tls.private-key=tls.key")
        .run(context ->
            assertThatThrownBy(() -> context.getBean(Environment.class))
                .rootCause()
                .hasMessageContaining("quorate.tls.authorities is missing"));
  }

  @Test
  void an_application_without_a_leader_refuses_traffic() throws IOException {
    try (ServerSocket unreachable = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      application
          .withPropertyValues(
              "quorate.node=a",
              "quorate.members.a=127.0.0.1:0",
              "quorate.members.b=127.0.0.1:" + unreachable.getLocalPort())
          .run(context -> {
            prices(context);
            AvailabilityChangeEvent.publish(context, ReadinessState.ACCEPTING_TRAFFIC);
            assertThat(readiness(context.getBean(ApplicationAvailabilityBean.class)))
                .isEqualTo(ReadinessState.REFUSING_TRAFFIC);
          });
    }
  }

  @Test
  void balancers_come_from_the_settings() {
    application
        .withPropertyValues("quorate.balancers.models.urls=http://m1,http://m2,")
        .run(context -> {
          QuorateBalancers balancers = context.getBean(QuorateBalancers.class);
          assertThat(balancers.get("models").state(URI.create("http://m2"))).isPresent();
          assertThat(balancers.get("models").stats().replicas()).hasSize(2);
        });
  }

  @Test
  void a_node_of_the_application_takes_the_place_of_ours() {
    application
        .withBean("mine", Environment.class, () -> QuorateAutoConfigurationTest.node())
        .run(context ->
            assertThat(context.getBean(Environment.class).self().value()).isEqualTo("mine"));
  }

  private static Environment node() {
    return Environment.real(
        io.quorate.core.EnvironmentOptions.of(io.quorate.core.NodeId.of("mine"), "test"));
  }

  private static ReadinessState readiness(ApplicationAvailabilityBean availability) {
    return availability.getReadinessState();
  }

  record Mailer(MessageBus bus) {}

  @Test
  void stores_and_topics_open_at_the_start_despite_lazy_initialization() {
    application
        .withInitializer(context ->
            context.addBeanFactoryPostProcessor(new LazyInitializationBeanFactoryPostProcessor()))
        .withUserConfiguration(Shop.class, Mailer.class)
        .run(context ->
            assertThat(context.getBeanFactory().getSingletonNames())
                .contains("profiles", "seen", "quorateTopics")
                .doesNotContain("quorateCoordination"));
  }

  /** Declares beans by types of other libraries, as users of the adapters do. */
  @Configuration
  static class Adapters {
    @Bean
    Supplier<SharedCounter> visits(Coordination shared) {
      return () -> shared.counter("visits");
    }

    @Bean
    Supplier<String> title() {
      return () -> "shop";
    }
  }

  @Test
  void a_bean_that_is_made_from_the_coordination_opens_despite_lazy_initialization() {
    application
        .withInitializer(context ->
            context.addBeanFactoryPostProcessor(new LazyInitializationBeanFactoryPostProcessor()))
        .withUserConfiguration(Adapters.class)
        .run(context ->
            assertThat(context.getBeanFactory().getSingletonNames())
                .contains("visits", "quorateCoordination")
                .doesNotContain("title"));
  }

  @Test
  void a_store_that_the_application_has_closed_does_not_count_for_the_health() {
    application.run(context -> {
      ConsistentStore<String, String> store = prices(context);
      store.ready().get(1, TimeUnit.MINUTES);
      store.close();
      long endNanos = System.nanoTime() + Duration.ofMinutes(1).toNanos();
      while (store.node().failure().isEmpty()) {
        assertThat(endNanos - System.nanoTime()).as("time left to wait").isPositive();
        Thread.onSpinWait();
      }
      store.ended().get(1, TimeUnit.MINUTES);
      context.getBean(Cluster.class).ready().get(1, TimeUnit.MINUTES);
      assertThat(context.getBean(QuorateHealthIndicator.class).node().state().condition())
          .isEqualTo(QuorateHealth.Condition.UP);
      assertThat(context.getBean(QuorateHealthIndicator.class).node().details())
          .doesNotContainKey("prices");
    });
  }

  @Test
  void the_health_names_a_store_that_has_no_quorum() {
    application.run(context -> {
      Cluster cluster = context.getBean(Cluster.class);
      cluster.ready().get(1, TimeUnit.MINUTES);
      Report alone =
          Report.of("ready", true).with("spare", 1).with("members", List.of("local", "b", "c"));
      Admin.of(cluster.environment())
          .register("quorum", "features", () -> CompletableFuture.completedFuture(alone));

      QuorateHealth.State state = context.getBean(QuorateHealthIndicator.class).node().state();

      assertThat(state.condition()).isEqualTo(QuorateHealth.Condition.OUT_OF_SERVICE);
      assertThat(state.details()).containsEntry("problem", "quorum features has no quorum");
    });
  }

  @Test
  void the_hooks_of_the_environment_run_before_spring_closes_the_stores() {
    CompletableFuture<Long> written = new CompletableFuture<>();
    application.run(context -> {
      QuorumStore<String, String> store = profiles(context);
      Cluster cluster = context.getBean(Cluster.class);
      cluster.ready().get(1, TimeUnit.MINUTES);
      cluster
          .environment()
          .onClose(() -> store.put("last", "words").thenRun(() -> written.complete(1L)));
    });

    assertThat(written).isCompleted();
  }

  @Test
  void work_under_a_lock_can_publish_while_spring_closes() {
    CompletableFuture<Void> published = new CompletableFuture<>();
    application.run(context -> {
      Coordination shared = context.getBean(Coordination.class);
      MessageBus bus = context.getBean(MessageBus.class);
      context.getBean(Cluster.class).ready().get(1, TimeUnit.MINUTES);
      bus.create("bills", TopicOptions.of(TopicKind.DURABLE)).get(1, TimeUnit.MINUTES);
      CompletableFuture<Void> begun = new CompletableFuture<>();
      shared
          .lock("billing")
          .withLock(
              Duration.ofMinutes(1),
              held -> {
                begun.complete(null);
                return held.lost()
                    .thenCompose(asked -> bus.publish("bills", Message.of("last")))
                    .thenRun(() -> published.complete(null));
              });
      begun.get(1, TimeUnit.MINUTES);
    });

    assertThat(published).isCompleted();
  }

  @Test
  void the_health_indicator_can_be_disabled_like_those_of_spring_boot() {
    for (String name : List.of("quorate", "defaults")) {
      application
          .withPropertyValues("management.health." + name + ".enabled=off")
          .run(context -> assertThat(context).doesNotHaveBean("quorateHealthIndicator"));
    }
  }

  @Test
  void empty_values_count_as_missing() {
    application
        .withPropertyValues("quorate.node=", "quorate.listen=")
        .run(context -> assertThat(context.getBean(Environment.class).self()).hasToString("local"));
  }

  @Test
  void members_on_the_ipv6_loopback_address_need_no_tls() {
    QuorateProperties local =
        new QuorateProperties(
            "a", "c", "d", null, Map.of("a", "[::1]:7400"), false, null, Map.of());
    assertThat(local.listen(NodeId.of("a")).host()).isEqualTo("::1");
  }

  @Test
  void a_url_that_cannot_be_checked_is_refused() {
    application
        .withPropertyValues(
            "quorate.balancers.models.urls=localhost:8080",
            "quorate.balancers.models.health-path=/up")
        .run(context ->
            assertThat(context)
                .getFailure()
                .rootCause()
                .hasMessageContaining("quorate.balancers.models.urls"));
  }

  @Test
  void a_relative_health_path_is_appended_to_the_url() {
    assertThat(QuorateBalancers.healthUrl(URI.create("http://m1/app"), "up"))
        .hasToString("http://m1/app/up");
    assertThat(QuorateBalancers.healthUrl(URI.create("http://m1"), "up"))
        .hasToString("http://m1/up");
    assertThat(QuorateBalancers.healthUrl(URI.create("http://m1/app"), "/up"))
        .hasToString("http://m1/up");
  }

  @Test
  void only_singletons_are_measured() {
    application
        .withBean(SimpleMeterRegistry.class, SimpleMeterRegistry::new)
        .withBean(
            "each",
            CircuitBreaker.class,
            () -> {
              throw new IllegalStateException("no request");
            },
            definition -> definition.setScope("prototype"))
        .run(context -> assertThat(context).hasNotFailed().hasBean("quorateResilienceMeters"));
  }

  @Test
  void a_child_context_reports_the_stores_of_its_parent() {
    application.run(parent -> {
      prices(parent);
      application
          .withParent(parent)
          .run(child ->
              assertThat(child.getBean(QuorateHealthIndicator.class).node().details())
                  .containsKey("prices"));
    });
  }

  static class Clients {
    @Bean
    BreakerRegistry inner() {
      return BreakerRegistry.create(CircuitBreakerOptions.defaults());
    }

    @Bean
    BreakerRegistry outer() {
      return BreakerRegistry.create(CircuitBreakerOptions.defaults());
    }

    @Bean
    LoadBalancer<URI> models(QuorateBalancers balancers) {
      return balancers.get("models");
    }
  }

  private ApplicationContextRunner clients() {
    return application
        .withBean(SimpleMeterRegistry.class, SimpleMeterRegistry::new)
        .withPropertyValues("quorate.balancers.models.urls=http://m1")
        .withUserConfiguration(Clients.class);
  }

  @Test
  void the_health_lists_the_open_breakers_of_every_registry() {
    clients()
        .run(context -> {
          context.getBean("outer", BreakerRegistry.class).breaker("mail").forceOpen();
          assertThat(context.getBean(QuorateHealthIndicator.class).node().details())
              .containsEntry("openBreakers", List.of("mail"));
        });
  }

  @Test
  void a_configured_balancer_that_is_also_a_bean_counts_once() {
    clients()
        .run(context -> {
          LoadBalancer<URI> models = context.getBean(QuorateBalancers.class).get("models");
          long now = System.nanoTime();
          models.done(models.pick(0, Tried.none(), now), Outcome.SUCCESS, now);
          SimpleMeterRegistry registry = context.getBean(SimpleMeterRegistry.class);
          context.getBean(ResilienceMeters.class).bindTo(registry);
          assertThat(registry.get("resilience.balancer.replica.calls").functionCounter().count())
              .isEqualTo(1);
        });
  }

  private static final class Client implements SmartLifecycle {
    private volatile boolean running;

    @Override
    public void start() {
      running = true;
    }

    @Override
    public void stop() {
      running = false;
    }

    @Override
    public boolean isRunning() {
      return running;
    }

    @Override
    public int getPhase() {
      return 0;
    }
  }

  @Test
  void the_node_drains_before_its_clients_stop() {
    Client client = new Client();
    CompletableFuture<Boolean> usable = new CompletableFuture<>();
    application
        .withBean(Client.class, () -> client)
        .run(context ->
            context
                .getBean(Cluster.class)
                .environment()
                .onClose(() -> {
                  usable.complete(client.isRunning());
                  return usable;
                }));

    assertThat(usable).isCompletedWithValue(true);
  }

  @Test
  void properties_become_cluster_options_and_the_only_node_may_not_stop() {
    application
        .withPropertyValues(
            "quorate.bootstrap=all", "quorate.stores-on-disk=true", "quorate.removal-after=1h")
        .run(context -> {
          prices(context).put("tea", "9.50").get(1, TimeUnit.MINUTES);
          Raft raft = context.getBean(Raft.class);
          ClusterOptions options =
              context
                  .getBean(ClusterProperties.class)
                  .options(raft, new TreeSet<>(List.of(raft.self())), Optional.empty());

          assertThat(options.stores().onDisk()).isTrue();
          assertThat(options.witnesses()).isEmpty();
          assertThat(options.removalAfter()).contains(Duration.ofHours(1));
          assertThat(context.getBean(QuorateEndpoint.class).probe("can-stop").getStatus())
              .isEqualTo(503);
        });
  }

  @Test
  void a_stopped_component_breaks_the_liveness() {
    application.run(context -> {
      CompletableFuture<Object> liveness = new CompletableFuture<>();
      context.addApplicationListener(event -> {
        if (event instanceof AvailabilityChangeEvent<?> change
            && change.getState() instanceof LivenessState) {
          liveness.complete(change.getState());
        }
      });
      Admin.of(context.getBean(Cluster.class).environment())
          .register(
              "quorum",
              "features",
              () -> CompletableFuture.completedFuture(Report.of("failure", "disk")));
      AvailabilityChangeEvent.publish(context, ReadinessState.ACCEPTING_TRAFFIC);

      assertThat(liveness.get(1, TimeUnit.MINUTES)).isEqualTo(LivenessState.BROKEN);
    });
  }
}
