package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.rights.AccessRules;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.TransportLimits;
import io.quorate.core.transport.TransportOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Mishaps of daily operation that need real files or sockets. */
class RealNodesTest {
  private static final NodeId A = NodeId.of("a");
  private static final NodeId B = NodeId.of("b");
  private static final RaftOptions PATIENT =
      RaftOptions.defaults().withOperationTimeout(Duration.ofMinutes(1));

  @TempDir Path directory;
  private final Deque<Environment> open = new ArrayDeque<>();

  @AfterEach
  void close() {
    open.forEach(Environment::close);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void a_node_whose_directory_is_gone_stops_acknowledging_writes(boolean onDisk)
      throws IOException {
    StoreOptions options =
        onDisk ? StoreOptions.defaults().withOnDisk(true) : StoreOptions.defaults();
    Raft raft = Raft.open(start(member(A)), PATIENT);
    ConsistentStore<String, String> store =
        ConsistentStore.open(raft, "kv", List.of(A), Codec.STRING, Codec.STRING, options);
    await(store.ready());
    await(store.put("k", "v"));

    Files.move(directory.resolve("a"), directory.resolve("gone"));

    assertThatThrownBy(() ->
            Stream.generate(() -> "w").limit(3_000).forEach(value -> await(store.put("k", value))))
        .hasMessageContaining(directory.resolve("a").toString());
  }

  @Test
  void clients_that_use_all_connections_do_not_lock_out_a_member() {
    // The refused client dials again, which takes one handshake of the shared address.
    TransportLimits two = TransportLimits.defaults().withMaxConnections(2, 2);
    Environment a = start(member(A).withTransport(TransportOptions.defaults().withLimits(two)));
    ConsistentStore<String, String> atA = open(a);
    Environment first = start(EnvironmentOptions.of(NodeId.of("first"), "test"));
    Environment second = start(EnvironmentOptions.of(NodeId.of("second"), "test"));
    Environment third = start(EnvironmentOptions.of(NodeId.of("third"), "test"));
    assertThat(refusalBy(a, first)).contains("no service");
    assertThat(refusalBy(a, second)).contains("no service");
    assertThat(refusalBy(a, third)).contains("limit of 2 connections (maxConnections)");
    PeerAuthorizer.of(a).use(AccessRules.parse("operators ada"));
    try (Environment operator = start(EnvironmentOptions.of(NodeId.of("ada"), "test"))) {
      assertThat(refusalBy(a, operator)).contains("no service");
    }

    Environment b = start(member(B));
    a.transport().setPeer(B, b.transport().address());
    b.transport().setPeer(A, a.transport().address());
    open(b);

    await(atA.ready());
  }

  @Tag("slow")
  @Test
  void a_second_process_with_the_id_of_a_member_fails_with_the_reason() {
    Environment a = start(member(A).withPeers());
    ConsistentStore<String, String> atA = open(a);
    ConsistentStore<String, String> first =
        open(start(member(B).withPeers(a.transport().address())));
    await(atA.ready());
    await(first.ready());

    // Its write must fail, so it keeps the short default timeout.
    ConsistentStore<String, String> second =
        open(
            start(
                member(B)
                    .withPeers(a.transport().address())
                    .withDataDirectory(directory.resolve("second"))),
            RaftOptions.defaults());

    assertThatThrownBy(() -> await(second.put("k", "v")))
        .hasMessageContaining("another process is connected as b");
    await(first.put("k", "v"));
  }

  private static String refusalBy(Environment server, Environment client) {
    client.transport().setPeer(server.self(), server.transport().address());
    return await(
        client
            .transport()
            .open("test", client.eventLoop("test"), new Handler() {})
            .request(server.self(), new byte[0], Duration.ofMinutes(1))
            .handle((answer, error) -> error.getMessage()));
  }

  private EnvironmentOptions member(NodeId id) {
    return EnvironmentOptions.of(id, "test").withDataDirectory(directory.resolve(id.value()));
  }

  private Environment start(EnvironmentOptions options) {
    open.push(Environment.real(options));
    return open.peek();
  }

  private static ConsistentStore<String, String> open(Environment environment) {
    return open(environment, PATIENT);
  }

  private static ConsistentStore<String, String> open(Environment node, RaftOptions options) {
    return ConsistentStore.open(
        Raft.open(node, options), "kv", List.of(A, B), Codec.STRING, Codec.STRING);
  }

  private static <T> T await(CompletableFuture<T> future) {
    return future.orTimeout(2, TimeUnit.MINUTES).join();
  }
}
