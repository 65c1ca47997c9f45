package io.quorate.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import io.quorate.clients.BalancingInterceptor;
import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.TypedTopic;
import io.quorate.replication.quorum.QuorumStore;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.availability.ApplicationAvailabilityBean;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.env.YamlPropertySourceLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.env.PropertySource;
import org.springframework.core.io.ByteArrayResource;
import org.springframework.http.HttpStatus;
import org.springframework.web.client.HttpClientErrorException;
import org.springframework.web.client.RestClient;

/** The beans of the manual run, and its settings are bound without starting a node. */
class ReadmeTest {
  private static final Map<String, Integer> YAML_BLOCKS =
      Map.of("spring-boot", 2, "spring-guards", 2, "spring-topics", 1);

  @Configuration
  static class Prices {
    @Bean
    ConsistentStore<String, String> prices(Cluster cluster) {
      return cluster.store("prices", Codec.STRING, Codec.STRING);
    }

    @Bean
    QuorumStore<String, String> carts(Cluster cluster) {
      return QuorumStore.open(cluster, "carts", Codec.STRING, Codec.STRING);
    }
  }

  @Configuration
  static class Clients {
    @Bean
    RestClient rankerClient(QuorateBalancers balancers, QuorateGuards guards) {
      return RestClient.builder()
          .baseUrl("http://ranker")
          .requestInterceptor(
              BalancingInterceptor.of(balancers.get("ranker"), guards.get("ranker-replicas")))
          .build();
    }
  }

  static class Ranker {
    @Autowired RestClient client;

    @Guarded(value = "ranker", fallback = "bestsellers")
    String rank(String user) {
      return client.get().uri("/rank/{user}", user).retrieve().body(String.class);
    }

    String bestsellers(String user) {
      return "tea,coffee";
    }
  }

  static class StrictRanker extends Ranker {
    String bestsellers(String user, HttpClientErrorException invalid) {
      throw invalid;
    }
  }

  @Configuration
  static class Orders {
    record Order(String customer, long cents) {}

    @Bean
    TypedTopic<Order> orders(QuorateTopics topics) {
      return topics.get("orders", Order.class); // orders.publish(order.customer(), order)
    }

    final BlockingQueue<String> mails = new LinkedBlockingQueue<>();

    @TopicListener(topic = "orders", group = "mail", concurrency = "4")
    void confirm(Order order) {
      mails.add("Thank you, " + order.customer());
    }
  }

  @Test
  @SuppressWarnings("unchecked") // The only such bean.
  void the_listener_receives_a_published_order(@TempDir Path directory) throws IOException {
    PropertySource<?> settings = source("spring-topics", 0);
    GuardedTest.application()
        .withPropertyValues("quorate.directory=" + directory)
        .withInitializer(context -> context.getEnvironment().getPropertySources().addLast(settings))
        .withUserConfiguration(Orders.class)
        .run(context -> {
          TopicListenerTest.started(context);
          context.getBean(TypedTopic.class).publish("ada", new Orders.Order("ada", 950)).join();

          assertThat(context.getBean(Orders.class).mails.poll(1, TimeUnit.MINUTES))
              .isEqualTo("Thank you, ada");
        });
  }

  @Test
  void an_overload_passes_an_ignored_exception_on_to_the_caller() {
    RuntimeException notFound = new HttpClientErrorException(HttpStatus.NOT_FOUND);
    RestClient client =
        RestClient.builder()
            .baseUrl("http://127.0.0.1")
            .requestInterceptor((request, body, next) -> {
              throw notFound;
            })
            .build();
    GuardedTest.application("bulkhead=1")
        .withBean(RestClient.class, () -> client)
        .withBean(StrictRanker.class)
        .run(context ->
            assertThatThrownBy(() -> context.getBean(Ranker.class).rank("ada")).isSameAs(notFound));
  }

  @Test
  void the_guarded_client_calls_its_replica_and_falls_back() throws IOException {
    HttpServer replica = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    replica.createContext(
        "/rank/ada",
        exchange -> {
          exchange.sendResponseHeaders(200, 4);
          exchange.getResponseBody().write("mate".getBytes(StandardCharsets.UTF_8));
          exchange.close();
        });
    replica.start();
    List<PropertySource<?>> settings =
        List.of(source("spring-guards", 0), source("spring-guards", 1));
    try {
      GuardedTest.application("timeout=1m")
          .withPropertyValues(
              "quorate.guards.ranker-replicas.timeout=1m",
              "quorate.balancers.ranker.urls=http://127.0.0.1:" + replica.getAddress().getPort())
          .withInitializer(
              context -> settings.forEach(context.getEnvironment().getPropertySources()::addLast))
          .withUserConfiguration(Clients.class, Ranker.class)
          .run(context -> {
            Ranker ranker = context.getBean(Ranker.class);
            assertThat(ranker.rank("ada")).isEqualTo("mate");
            assertThat(ranker.rank("unknown")).isEqualTo("tea,coffee");
            assertThat(context.getBean(QuorateGuards.class).get("ranker").stats().retries())
                .as("retries of status 404")
                .isZero();
          });
    } finally {
      replica.stop(0);
    }
  }

  @Test
  void the_first_beans_become_ready(@TempDir Path directory) {
    new ApplicationContextRunner()
        .withConfiguration(AutoConfigurations.of(QuorateAutoConfiguration.class))
        .withBean(ApplicationAvailabilityBean.class)
        .withPropertyValues("quorate.directory=" + directory)
        .withUserConfiguration(Prices.class)
        .run(context -> {
          ConsistentStore<?, ?> prices = context.getBean(ConsistentStore.class);
          assertThat(prices.ready()).succeedsWithin(Duration.ofMinutes(1));
          QuorumStore<?, ?> carts = context.getBean(QuorumStore.class);
          assertThat(carts.ready()).succeedsWithin(Duration.ofMinutes(1));
        });
  }

  @Test
  void a_host_finds_itself_in_the_settings_of_three_nodes() throws IOException {
    QuorateProperties settings = yaml(0).bind("quorate", QuorateProperties.class).get();

    assertThat(settings.addresses()).hasSize(3);
    assertThat(settings.listen(settings.self(() -> "shop-1")).port()).isEqualTo(7400);
    assertThat(settings.directory()).isEqualTo("/var/lib/shop");
  }

  @Test
  void the_initial_member_of_the_growing_cluster_is_the_former_single_node() throws IOException {
    NodeId single =
        new Binder(List.of()).bindOrCreate("quorate", QuorateProperties.class).self(() -> "shop-0");

    assertThat(yaml(1).bind("quorate", ClusterProperties.class).get().initialMembers())
        .containsExactly(single.value());
    assertThat(yaml(1).bind("quorate", QuorateProperties.class).get().addresses())
        .hasSize(3)
        .containsKey(single);
  }

  private static Binder yaml(int index) throws IOException {
    return new Binder(ConfigurationPropertySources.from(source("spring-boot", index)));
  }

  private static PropertySource<?> source(String page, int index) throws IOException {
    List<MatchResult> blocks =
        Pattern.compile("(?s)```yaml(.*?)```")
            .matcher(
                Files.readString(Path.of("../../../examples/manual/integrations/" + page + ".md")))
            .results()
            .toList();
    assertThat(blocks).as("each block needs a test").hasSize(YAML_BLOCKS.get(page));
    byte[] text = blocks.get(index).group(1).getBytes(StandardCharsets.UTF_8);
    return new YamlPropertySourceLoader().load(page + index, new ByteArrayResource(text)).get(0);
  }
}
