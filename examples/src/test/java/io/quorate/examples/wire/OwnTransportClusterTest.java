package io.quorate.examples.wire;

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
import io.quorate.core.transport.InMemoryNetwork;
import io.quorate.core.transport.Transport;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("slow")
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class OwnTransportClusterTest {
  private static final String INITIAL_MEMBERS = "a=127.0.0.1:1,b=127.0.0.1:2,c=127.0.0.1:3";

  @TempDir private Path directory;
  private final InMemoryNetwork network = new InMemoryNetwork();
  private final List<AutoCloseable> opened = new ArrayList<>();

  @AfterEach
  void close() throws Exception {
    Collections.reverse(opened);
    for (AutoCloseable each : opened) {
      each.close();
    }
    opened.clear();
  }

  @Test
  void unix_sockets_carry_a_cluster_and_refuse_a_foreign_node() throws Exception {
    check(options ->
        Cluster.open(options.withEnvironment(node -> node.withWire(new UnixSockets(directory)))));
  }

  @Test
  void a_transport_with_default_methods_carries_a_cluster_and_refuses_a_foreign_node()
      throws Exception {
    check(options -> Cluster.open(environment(options, false), options));
  }

  @Test
  void an_environment_with_default_methods_does_the_same() throws Exception {
    check(options -> Cluster.open(environment(options, true), options));
  }

  @ParameterizedTest
  @ValueSource(strings = {"transport", "defaults", "storage"})
  void an_outdated_copy_is_refused_and_a_moved_directory_is_admitted(String ownPart)
      throws Exception {
    BiFunction<String, String, Cluster> start =
        (name, files) -> {
          ClusterOptions options =
              ClusterOptions.of(name, INITIAL_MEMBERS).withDirectory(directory.resolve(files));
          Cluster node =
              Cluster.open(
                  ownPart.equals("storage")
                      ? withOwnStorage(options)
                      : environment(options, ownPart.equals("defaults")),
                  options);
          opened.add(node);
          return node;
        };
    List<Cluster> nodes = Stream.of("a", "b", "c").map(name -> start.apply(name, name)).toList();
    nodes.forEach(node -> node.ready().join());
    nodes.get(2).close();
    try (Stream<Path> files = Files.walk(directory.resolve("c"))) {
      for (Path file : files.toList()) {
        Files.copy(
            file, directory.resolve("copy").resolve(directory.resolve("c").relativize(file)));
      }
    }
    for (String files : List.of("c", "copy", "moved")) {
      if (files.equals("moved")) {
        Files.move(directory.resolve("c"), directory.resolve(files));
      }
      try (Cluster third = start.apply("c", files)) {
        boolean isCopy = files.equals("copy");
        Identity judge = Identity.of(nodes.get(0).environment());
        while (!reachesFirst(third) && !(isCopy && !judge.foreign().isEmpty())) {
          Thread.sleep(20);
        }
        assertThat(reachesFirst(third)).as(files).isEqualTo(!isCopy);
      }
    }
  }

  private static boolean reachesFirst(Cluster node) {
    return Admin.of(node.environment())
        .ask(NodeId.of("a"), "report", Report.EMPTY, Duration.ofSeconds(5))
        .handle((report, failure) -> failure == null)
        .join();
  }

  private Environment withOwnStorage(ClusterOptions options) {
    EnvironmentOptions given = options.environment();
    return Environment.inMemory(
        EnvironmentOptions.of(given.self(), given.cluster()).withTransport(given.transport()),
        network,
        Storage.directory(given.dataDirectory().orElseThrow()));
  }

  private void check(Function<ClusterOptions, Cluster> opener) throws Exception {
    BiFunction<ClusterOptions, String, Cluster> start =
        (options, files) -> {
          Cluster node = opener.apply(options.withDirectory(directory.resolve(files)));
          opened.add(node);
          return node;
        };
    start.apply(ClusterOptions.of("c", "c=127.0.0.1:3"), "foreign").ready().join();
    close();
    List<Cluster> nodes =
        Stream.of("a", "b", "c")
            .map(name -> start.apply(ClusterOptions.of(name, INITIAL_MEMBERS), name))
            .toList();
    nodes.forEach(node -> node.ready().join());
    nodes.get(0).coordination().counter("orders").add(5).join();
    assertThat(nodes.get(1).coordination().counter("orders").get().join()).isEqualTo(5);
    Admin admin = Admin.of(nodes.get(0).environment());
    assertThat(admin.gather(Duration.ofSeconds(30)).join().reports("nodes"))
        .extracting(node -> node.text("state"))
        .containsExactly("up", "up", "up");

    nodes.get(2).close();
    NodeId foreign =
        start.apply(ClusterOptions.of("c", INITIAL_MEMBERS), "foreign").environment().self();
    String outcome = "";
    while (!outcome.contains("is of cluster")) {
      Thread.sleep(20);
      outcome =
          admin
              .ask(foreign, "report", Report.EMPTY, Duration.ofSeconds(5))
              .handle((report, failure) -> failure == null ? "admitted" : failure.getMessage())
              .join();
      assertThat(outcome).isNotEqualTo("admitted");
    }
  }

  /** The transport comes from a second node without an id, so it admits every peer. */
  private Environment environment(ClusterOptions options, boolean withDefaults) {
    EnvironmentOptions given = options.environment();
    EnvironmentOptions plain =
        EnvironmentOptions.of(given.self(), given.cluster()).withListen(given.transport().listen());
    Environment carrier = Environment.inMemory(plain, network);
    Environment base =
        Environment.inMemory(
            plain.withDataDirectory(given.dataDirectory().orElseThrow()), new InMemoryNetwork());
    Transport own =
        proxy(
            Transport.class,
            (self, method, arguments) -> {
              if (method.getName().equals("open")) {
                arguments[0] = "own." + arguments[0];
              }
              return method.isDefault()
                  ? InvocationHandler.invokeDefault(self, method, arguments)
                  : call(carrier.transport(), method, arguments);
            });
    base.ended().thenRun(carrier::close);
    return proxy(
        Environment.class,
        (self, method, arguments) -> {
          if (withDefaults && method.isDefault()) {
            return InvocationHandler.invokeDefault(self, method, arguments);
          }
          return method.getName().equals("transport") ? own : call(base, method, arguments);
        });
  }

  private static <T> T proxy(Class<T> type, InvocationHandler handler) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
  }

  private static Object call(Object target, Method method, Object[] arguments) throws Throwable {
    try {
      return method.invoke(target, arguments);
    } catch (InvocationTargetException e) {
      throw e.getCause();
    }
  }
}
