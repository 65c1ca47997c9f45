package io.quorate.core.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.checksum.ChecksummedFile;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.identity.ClusterId;
import io.quorate.core.identity.Identity;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.core.storage.Storage;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the identity of nodes without a {@code Cluster}, on real sockets. */
class StoreIdentityTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  @TempDir private Path directory;
  private final List<Environment> open = new ArrayList<>();

  @AfterEach
  void close() {
    open.forEach(Environment::close);
  }

  private Environment start(String system, String name) {
    Environment node =
        Environment.real(
            EnvironmentOptions.of(NodeId.of(name), "shop")
                .withDataDirectory(directory.resolve(system).resolve(name)));
    open.add(node);
    return node;
  }

  private static void connect(Environment one, Environment other) {
    one.transport().setPeer(other.self(), other.transport().address());
    other.transport().setPeer(one.self(), one.transport().address());
  }

  /** Starts two nodes that share a component, and waits for their id. */
  private List<Environment> found(String system, String first, String second) {
    List<Environment> nodes = List.of(start(system, first), start(system, second));
    connect(nodes.get(0), nodes.get(1));
    Report store = Report.of("members", List.of(first, second));
    nodes.forEach(node ->
        Admin.of(node).register("store", "s", () -> CompletableFuture.completedFuture(store)));
    for (Environment node : nodes) {
      new Scope(node.eventLoop("test"), node.clock(), "test")
          .repeat(
              () -> CompletableFuture.completedFuture(Identity.of(node).id().orElseThrow()),
              StepRetryRule.pausing(5_000_000, 5_000_000)
                  .within(TIMEOUT.toNanos())
                  .after(any -> true))
          .join();
    }
    return nodes;
  }

  private static Report ask(Environment from, Environment to) {
    from.transport().setPeer(to.self(), to.transport().address());
    return Admin.of(from).ask(to.self(), "report", Report.EMPTY, TIMEOUT).join();
  }

  @Test
  void a_directory_of_another_system_with_equal_names_is_refused() {
    List<Environment> production = found("production", "a", "b");
    found("staging", "a", "b").forEach(Environment::close);
    production.get(1).close();

    Environment stray = start("staging", "b");

    assertThatThrownBy(() -> ask(stray, production.get(0))).hasMessageContaining("b is of cluster");
    assertThat(ask(start("production", "b"), production.get(0)).text("node")).isEqualTo("a");
  }

  @Test
  void components_of_one_system_that_share_no_node_still_talk() {
    List<Environment> stores = found("production", "a", "b");
    List<Environment> others = found("production", "c", "d");

    assertThat(Identity.of(stores.get(1)).id()).isNotEqualTo(Identity.of(others.get(1)).id());
    assertThat(ask(others.get(1), stores.get(1)).text("node")).isEqualTo("b");
  }

  @Test
  void an_empty_node_takes_the_id_of_the_other_members() {
    List<Environment> first = found("production", "a", "b");
    Optional<ClusterId> id = Identity.of(first.get(1)).id();
    first.forEach(Environment::close);
    Storage.directory(directory.resolve("production/a")).delete("cluster-id");

    assertThat(Identity.of(found("production", "a", "b").get(0)).id()).isEqualTo(id);
  }

  @Test
  void the_id_has_fixed_bytes_and_a_newer_file_is_refused() {
    byte[] bytes =
        HexFormat.of()
            .parseHex("01" + "0161" + "0000000000000002" + "0000000000000003" + "00000004");
    assertThat(ClusterId.CODEC.encode(new ClusterId("a", 2, 3, 4))).isEqualTo(bytes);

    bytes[0] = 2;
    try (Storage files = Storage.directory(directory.resolve("newer/a"))) {
      ChecksummedFile.write(files, "cluster-id", new ByteWriter().bytes(bytes));
    }

    assertThatThrownBy(() -> start("newer", "a")).hasMessageContaining("newer release");
  }
}
