package io.quorate.core.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.sim.Simulation;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Certificates;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests access to the service, and its streams, on real sockets. */
class AdminTest {
  private static final NodeId NODE = NodeId.of("node");
  private static final Report VAULT = Report.of("kind", "vault").with("name", "main");

  @TempDir private Path directory;
  private final List<Environment> open = new ArrayList<>();
  private final List<String> calls = new CopyOnWriteArrayList<>();
  private final CompletableFuture<IOException> backupEnded = new CompletableFuture<>();

  /** Has a backup without end, and restores nothing. */
  private final class Vault implements Operable {
    @Override
    public CompletableFuture<Report> report() {
      return CompletableFuture.completedFuture(Report.of("doors", 2));
    }

    @Override
    public CompletableFuture<Report> act(String action, Report arguments) {
      calls.add(action + " by " + arguments.text("operator"));
      return CompletableFuture.completedFuture(Report.of("value", "secret"));
    }

    @Override
    public CompletableFuture<Long> backup(OutputStream out, Report arguments) {
      calls.add("backup");
      try {
        while (true) {
          out.write(new byte[100_000]);
        }
      } catch (IOException e) {
        backupEnded.complete(e);
        return CompletableFuture.failedFuture(e);
      }
    }

    @Override
    public CompletableFuture<Long> restore(InputStream in) {
      calls.add("restore");
      throw new RefusedException("the vault is full");
    }
  }

  @AfterEach
  void close() {
    open.forEach(Environment::close);
  }

  private Environment start(EnvironmentOptions options) {
    Environment environment = Environment.real(options);
    if (open.isEmpty()) {
      Admin.of(environment).register("vault", "main", new Vault());
    } else {
      int port = open.get(0).transport().address().port();
      environment.transport().setPeer(NODE, new Address("127.0.0.1", port));
    }
    open.add(environment);
    return environment;
  }

  private static EnvironmentOptions named(String name) {
    return EnvironmentOptions.of(NodeId.of(name), "shop");
  }

  private static Report ask(Environment from, String action, Report arguments) {
    return Admin.of(from).ask(NODE, action, arguments, Duration.ofMinutes(1)).join();
  }

  @Test
  void a_valid_certificate_of_another_name_reads_reports_and_nothing_else() throws Exception {
    Certificates authority = new Certificates(directory, "shop");
    Environment node = start(named("node").withTls(authority.node("node")));
    Environment ada = start(named("ada").withTls(authority.node("ada")));
    Environment client = start(named("client").withTls(authority.node("client")));
    assertThatThrownBy(() -> ask(ada, "get", VAULT)).hasMessageContaining("not an operator");

    Admin.of(node).allow(List.of(NodeId.of("ada")));
    Report transfer = ask(ada, "backup", VAULT);
    assertThat(ask(ada, "read", transfer).bytes("chunk")).hasSize(ChunkPipe.CHUNK_BYTES);

    for (String action : List.of("get", "put", "backup", "restore", "read", "write", "cancel")) {
      assertThatThrownBy(() -> ask(client, action, VAULT.with(transfer).with("operator", "ada")))
          .hasCauseInstanceOf(RefusedException.class)
          .hasMessageContaining("client is not an operator of node node");
    }
    assertThat(ask(client, "gather", Report.EMPTY).toJson())
        .contains("\"doors\":2", "certificateExpiryMillis")
        .doesNotContain("secret");
    assertThat(ask(ada, "get", VAULT.with("operator", "bob")).text("value")).isEqualTo("secret");
    assertThat(calls).containsExactly("backup", "get by ada");
    assertThat(Admin.of(node).page("/metrics").join().body())
        .containsPattern("transport_certificate_expiry_seconds \\d{10}");
  }

  @Test
  void without_tls_a_node_that_other_machines_can_reach_runs_no_action() {
    Environment node = start(named("node").insecure().withListen(new Address("0.0.0.0", 0)));
    Admin.of(node).allow(List.of(NodeId.of("ada")));
    Environment ada = start(named("ada"));

    assertThatThrownBy(() -> ask(ada, "get", VAULT)).hasMessageContaining("has no TLS");
    assertThat(ask(ada, "report", Report.EMPTY).text("state")).isEqualTo("up");
    assertThat(calls).isEmpty();
  }

  @Test
  void a_transfer_belongs_to_its_operator_and_ends_with_the_node() {
    Environment node = start(named("node"));
    Environment ada = start(named("ada"));
    Environment bob = start(named("bob"));
    Report backup = ask(ada, "backup", VAULT);
    Report restore = ask(ada, "restore", VAULT);

    assertThatThrownBy(() -> ask(bob, "read", backup)).hasMessageContaining("transfer has ended");
    assertThatThrownBy(() -> ask(ada, "write", restore.with("chunk", new byte[1])))
        .hasMessageContaining("the vault is full");
    ask(ada, "read", backup);
    node.close();

    assertThat(backupEnded.join()).hasMessage("the node closes");
  }

  @Test
  void a_gap_between_numbered_requests_ends_the_transfer() {
    start(named("node"));
    Environment ada = start(named("ada"));
    Report backup = ask(ada, "backup", VAULT);
    ask(ada, "read", backup.with("sequence", 0));

    assertThatThrownBy(() -> ask(ada, "read", backup.with("sequence", 2)))
        .hasMessageContaining("an earlier request of the transfer was lost");
    assertThatThrownBy(() -> ask(ada, "read", backup.with("sequence", 1)))
        .hasMessageContaining("transfer has ended");
    assertThat(backupEnded.join()).hasMessageContaining("was lost");
  }

  @Test
  void all_reads_beyond_the_end_of_a_backup_fail() {
    try (Simulation simulation = Simulation.seeded(1)) {
      CompletableFuture<Long> items = new CompletableFuture<>();
      Admin admin = Admin.of(simulation.environment(NODE));
      admin.register("vault", "main", slow(items));
      Duration hour = Duration.ofHours(1);
      Report id = simulation.await(admin.ask(NODE, "backup", VAULT, hour), hour);
      CompletableFuture<Report> last = admin.ask(NODE, "read", id, hour);
      List<CompletableFuture<Report>> beyond =
          List.of(admin.ask(NODE, "read", id, hour), admin.ask(NODE, "read", id, hour));
      simulation.run(Duration.ofSeconds(1));

      items.complete(0L);
      simulation.run(Duration.ofSeconds(1));

      assertThat(last.join().has("items")).isTrue();
      assertThat(beyond).allMatch(CompletableFuture::isCompletedExceptionally);
    }
  }

  @Test
  void a_transfer_outlasts_a_component_that_takes_minutes_to_begin() {
    try (Simulation simulation = Simulation.seeded(1)) {
      CompletableFuture<Long> items = new CompletableFuture<>();
      Admin admin = Admin.of(simulation.environment(NODE));
      admin.register("vault", "main", slow(items));
      Duration hour = Duration.ofHours(1);
      Report id = simulation.await(admin.ask(NODE, "backup", VAULT, hour), hour);
      CompletableFuture<Report> read = admin.ask(NODE, "read", id, hour);

      simulation.run(Duration.ofMinutes(5));
      items.complete(0L);

      assertThat(simulation.await(read, hour).has("items")).isTrue();
    }
  }

  @Test
  void transfers_of_a_component_that_hangs_end_after_their_operator_has_given_up() {
    try (Simulation simulation = Simulation.seeded(1)) {
      Admin.of(simulation.environment(NODE))
          .register("vault", "main", slow(new CompletableFuture<>()));
      Admin ada = Admin.of(simulation.environment(NodeId.of("ada")));
      Duration minute = Duration.ofMinutes(1);
      for (int i = 0; i < 8; i++) {
        ada.ask(
            NODE, "read", simulation.await(ada.ask(NODE, "backup", VAULT, minute), minute), minute);
      }
      assertThatThrownBy(() -> simulation.await(ada.ask(NODE, "backup", VAULT, minute), minute))
          .hasMessageContaining("are in progress");

      simulation.run(Duration.ofMinutes(5));

      assertThat(simulation.await(ada.ask(NODE, "backup", VAULT, minute), minute).has("transfer"))
          .isTrue();
    }
  }

  /** A component whose backup writes nothing, and ends with {@code items}. */
  private static Operable slow(CompletableFuture<Long> items) {
    return new Operable() {
      @Override
      public CompletableFuture<Report> report() {
        return CompletableFuture.completedFuture(Report.EMPTY);
      }

      @Override
      public CompletableFuture<Long> backup(OutputStream out, Report arguments) {
        return items;
      }
    };
  }

  @Test
  void a_component_that_hangs_or_throws_does_not_hide_the_others() {
    Admin admin = Admin.of(start(named("node")));
    admin.register("user", "hangs", CompletableFuture::new);
    admin.register("user", "null", () -> null);

    assertThat(admin.report().join().reports("components"))
        .filteredOn(part -> part.has("unreported"))
        .map(part -> part.text("name"))
        .contains("hangs", "null");
  }

  @Test
  void the_audit_log_calls_an_upload_to_a_registry_publish() {
    Report upload = Report.of("action", "restore");

    assertThat(Admin.auditedAction(upload.with("kind", "models"))).isEqualTo("publish");
    assertThat(Admin.auditedAction(upload.with("kind", "coordination"))).isEqualTo("restore");
  }
}
