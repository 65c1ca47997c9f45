package io.quorate.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.rights.PeerAuthorizer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

/** Spring's settings for access control and storage reach the node. */
@Timeout(120)
class NodeSettingsTest {
  @TempDir private Path directory;

  private ApplicationContextRunner application(String... settings) {
    return GuardedTest.application()
        .withPropertyValues("quorate.directory=" + directory.resolve("data"))
        .withPropertyValues(settings);
  }

  @Test
  @Tag("slow")
  void a_remote_reader_shares_the_store_of_the_application_and_cannot_write() throws IOException {
    Path rights =
        Files.writeString(
            directory.resolve("rights"), "members local\nclient reader read store/prices\n");
    application("quorate.rights=" + rights)
        .run(context -> {
          Cluster cluster = context.getBean(Cluster.class);
          cluster.ready().join();
          cluster.store("prices", Codec.STRING, Codec.STRING).put("tea", "9").join();
          NodeId member = cluster.environment().self();
          try (Environment client =
              Environment.real(EnvironmentOptions.of(NodeId.of("reader"), "quorate"))) {
            client.transport().setPeer(member, cluster.environment().transport().address());
            ConsistentStore<String, String> prices =
                Coordination.remote(client, List.of(member))
                    .store("prices", Codec.STRING, Codec.STRING);

            assertThat(prices.get("tea").join().orElseThrow().value()).isEqualTo("9");
            assertThatThrownBy(prices.put("tea", "0")::join)
                .hasMessageContaining("no right to write store/prices");
          }
        });
  }

  @Test
  void the_operators_reach_the_node_and_empty_settings_mean_none() {
    for (String operators : List.of("", "ada, *")) {
      application("quorate.rights=", "quorate.operators=" + operators)
          .run(context ->
              assertThat(
                      PeerAuthorizer.of(context.getBean(Environment.class))
                          .isOperator(NodeId.of("bob")))
                  .isEqualTo(!operators.isEmpty()));
    }
  }

  @Test
  void rights_that_an_environment_of_the_application_would_ignore_are_refused() {
    EnvironmentOptions own =
        EnvironmentOptions.of(NodeId.of("local"), "quorate").withDataDirectory(directory);
    application("quorate.rights=rights.conf")
        .withBean(Environment.class, () -> Environment.real(own))
        .run(context ->
            assertThatThrownBy(() -> context.getBean(Cluster.class))
                .hasMessageContaining("quorate.rights cannot apply"));
  }

  @Test
  void a_missing_file_of_rights_keeps_the_node_from_starting() {
    application("quorate.rights=" + directory.resolve("absent"))
        .run(context ->
            assertThatThrownBy(() -> context.getBean(Cluster.class))
                .hasMessageContaining("absent cannot be read"));
  }

  @Test
  @Tag("slow")
  void stores_on_disk_applies_to_the_stores_of_the_cluster() {
    String megabyte = "x".repeat(1_000_000);
    application("quorate.stores-on-disk=true")
        .run(context -> {
          Cluster cluster = context.getBean(Cluster.class);
          cluster.ready().join();
          ConsistentStore<Long, String> files = cluster.store("files", Codec.LONG, Codec.STRING);
          for (long key = 0; key < 200 && !hasSortedRun(); key++) {
            files.put(key, megabyte).join();
          }
          assertThat(hasSortedRun()).isTrue();
        });
  }

  /** Only a store on disk writes such files. */
  private boolean hasSortedRun() throws IOException {
    try (Stream<Path> files = Files.list(directory.resolve("data/raft/coordination"))) {
      return files.anyMatch(file -> file.getFileName().toString().startsWith("run-"));
    }
  }
}
