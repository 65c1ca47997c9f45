package io.quorate.examples.firstprograms;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.NodeId;
import io.quorate.examples.Ports;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class WholeServiceTest {
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  @TempDir private Path directory;

  @Test
  void the_guide_shows_the_service() throws IOException {
    String source =
        Files.readString(
            Path.of("src/test/java/io/quorate/examples/firstprograms/WholeService.java"));

    assertThat(Files.readString(Path.of("manual/start/service.md")))
        .contains(source.substring(source.indexOf("import")));
  }

  @Test
  @Tag("slow")
  void all_data_and_the_balancer_follow_when_every_founder_is_replaced() {
    int[] ports = Ports.free(6);
    String initialMembers =
        String.format(
            Locale.ROOT,
            "n0=127.0.0.1:%d,n1=127.0.0.1:%d,n2=127.0.0.1:%d",
            ports[0],
            ports[1],
            ports[2]);
    List<CompletableFuture<WholeService>> nodes = new ArrayList<>();
    for (int i = 0; i < 3; i++) {
      nodes.add(start(ClusterOptions.of("n" + i, initialMembers)));
    }
    nodes.get(0).join().click("ada", 7);
    nodes.get(1).join().train();

    for (int i = 3; i < 6; i++) {
      nodes.add(start(ClusterOptions.of("n" + i + "=127.0.0.1:" + ports[i], initialMembers)));
      Cluster old = nodes.get(i - 3).join().cluster;
      old.nodes().replace(old.environment().self(), NodeId.of("n" + i), TIMEOUT).join();
      nodes.get(i).join();
      close(nodes.get(i - 3));
    }

    WholeService last = nodes.get(5).join();
    assertThat(last.clicks.get("ada").join().value()).contains(7L);
    assertThat(last.features.get("model").join().value()).contains(0L);
    assertThat(last.models.latest().join()).isPresent();
    last.cluster.label("http", "http://n5").join();
    last.peers.refresh().join();
    assertThat(last.peers.stats().replicas())
        .extracting(each -> each.replica().target().getHost())
        .containsExactlyInAnyOrder("n3", "n4", "n5");
    nodes.subList(3, 6).forEach(WholeServiceTest::close);
  }

  private CompletableFuture<WholeService> start(ClusterOptions options) {
    String name = options.environment().self().value();
    return CompletableFuture.supplyAsync(
        () ->
            new WholeService(
                options.withDirectory(directory.resolve(name)), URI.create("http://" + name)),
        task -> new Thread(task).start());
  }

  private static void close(CompletableFuture<WholeService> node) {
    node.join().peers.close();
    node.join().cluster.close();
  }
}
