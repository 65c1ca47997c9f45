package io.quorate.bucket4j;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.bucket4j.Bucket;
import io.github.bucket4j.BucketConfiguration;
import io.github.bucket4j.TimeoutException;
import io.github.bucket4j.distributed.AsyncBucketProxy;
import io.github.bucket4j.distributed.BucketProxy;
import io.github.bucket4j.distributed.proxy.ClientSideConfig;
import io.github.bucket4j.distributed.proxy.ProxyManager;
import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.raft.Raft;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs Bucket4j's own buckets on three nodes. */
@Timeout(300)
class QuorateProxyManagerTest {
  private static final BucketConfiguration HUNDRED =
      BucketConfiguration.builder()
          .addLimit(limit -> limit.capacity(100).refillIntervally(100, Duration.ofDays(1)))
          .build();

  @TempDir private Path directory;
  private List<Environment> nodes;
  private final List<Coordination> coordinations = new ArrayList<>();
  private final List<QuorateProxyManager> managers = new ArrayList<>();

  @BeforeEach
  void openNodes() {
    nodes = Environment.local(directory, "a", "b", "c");
    List<NodeId> members = nodes.stream().map(Environment::self).toList();
    for (Environment node : nodes) {
      Coordination coordination = Coordination.open(Raft.open(node), members);
      coordinations.add(coordination);
      managers.add(new QuorateProxyManager(coordination));
    }
  }

  @AfterEach
  void closeNodes() {
    nodes.forEach(Environment::close);
  }

  private BucketProxy bucket(int node, String key) {
    return managers.get(node).builder().build(key, () -> HUNDRED);
  }

  @Test
  void all_nodes_share_one_limit_for_each_key() {
    List<CompletableFuture<Integer>> counts = new ArrayList<>();
    for (int node = 0; node < 3; node++) {
      BucketProxy bucket = bucket(node, "ada");
      counts.add(
          CompletableFuture.supplyAsync(() -> {
            int allowed = 0;
            for (int i = 0; i < 60; i++) {
              allowed += bucket.tryConsume(1) ? 1 : 0;
            }
            return allowed;
          }));
    }

    assertThat(counts.stream().mapToInt(CompletableFuture::join).sum()).isEqualTo(100);
    assertThat(bucket(0, "bob").tryConsume(100)).isTrue();
    assertThat(bucket(1, "bob").tryConsume(1)).isFalse();
  }

  @Test
  void a_cluster_of_one_node_is_enough() {
    Environment node = Environment.local(directory.resolve("alone"), "d").get(0);
    ClusterOptions options = ClusterOptions.of("d", "d=" + node.transport().address());
    try (Cluster cluster = Cluster.open(node, options)) {
      cluster.ready().join();
      BucketConfiguration configuration = HUNDRED;
      ProxyManager<String> limits = new QuorateProxyManager(cluster.coordination());
      Bucket bucket = limits.builder().build("user-7", () -> configuration);

      assertThat(bucket.tryConsume(100)).isTrue();
      assertThat(bucket.tryConsume(1)).isFalse();
    }
  }

  @Test
  void a_removed_bucket_begins_again_and_calls_need_not_wait() {
    assertThat(bucket(0, "ada").tryConsume(100)).isTrue();
    managers.get(1).removeProxy("ada");

    assertThat(
            managers
                .get(2)
                .asAsync()
                .builder()
                .build("ada", () -> CompletableFuture.completedFuture(HUNDRED))
                .tryConsume(100)
                .join())
        .isTrue();
  }

  @Test
  void without_a_majority_the_call_fails_with_the_reason() {
    BucketProxy bucket = bucket(2, "ada");
    nodes.get(0).close();
    nodes.get(1).close();

    assertThatThrownBy(() -> bucket.tryConsume(1)).isInstanceOf(RefusedException.class);
  }

  @Test
  void concurrent_calls_of_a_node_do_not_make_each_other_repeat() {
    ClientSideConfig once = ClientSideConfig.getDefault().withMaxRetries(1);
    AsyncBucketProxy bucket =
        new QuorateProxyManager(coordinations.get(0), once)
            .asAsync()
            .builder()
            .build("ada", () -> CompletableFuture.completedFuture(HUNDRED));

    List<CompletableFuture<Boolean>> calls =
        Stream.generate(() -> bucket.tryConsume(1)).limit(150).toList();

    assertThat(calls.stream().filter(CompletableFuture::join)).hasSize(100);
  }

  @Test
  void an_idle_bucket_is_deleted_soon_only_if_a_new_one_has_as_many_tokens() {
    bucket(0, "usual").getAvailableTokens();
    bucket(0, "credit").forceAddTokens(1);
    BucketConfiguration empty =
        BucketConfiguration.builder()
            .addLimit(
                limit -> limit.capacity(1).refillGreedy(1, Duration.ofSeconds(1)).initialTokens(0))
            .build();
    managers.get(0).builder().build("empty", () -> empty).tryConsume(1);

    assertThat(timeLeft("usual")).isLessThan(Duration.ofMinutes(1));
    assertThat(timeLeft("credit")).isGreaterThan(Duration.ofDays(29));
    assertThat(timeLeft("empty")).isGreaterThan(Duration.ofDays(29));
  }

  private Duration timeLeft(String key) {
    return coordinations
        .get(0)
        .store("bucket4j", Codec.STRING, Codec.BYTES)
        .timeLeft(key)
        .join()
        .orElse(Duration.ZERO);
  }

  @Test
  void a_request_timeout_throws_the_exception_of_bucket4j() {
    ClientSideConfig quick =
        ClientSideConfig.getDefault().withRequestTimeout(Duration.ofMillis(50));
    Bucket bucket =
        new QuorateProxyManager(coordinations.get(2), quick).builder().build("ada", () -> HUNDRED);
    nodes.get(0).close();
    nodes.get(1).close();

    assertThatThrownBy(() -> bucket.tryConsume(1)).isInstanceOf(TimeoutException.class);
  }

  @Test
  void a_request_timeout_applies_to_the_removal_of_a_bucket() {
    ClientSideConfig quick =
        ClientSideConfig.getDefault().withRequestTimeout(Duration.ofMillis(50));
    QuorateProxyManager manager = new QuorateProxyManager(coordinations.get(2), quick);
    nodes.get(0).close();
    nodes.get(1).close();

    assertThatThrownBy(() -> manager.removeProxy("ada")).isInstanceOf(TimeoutException.class);
  }

  @Test
  void a_request_timeout_does_not_hide_other_failures() {
    ClientSideConfig slow = ClientSideConfig.getDefault().withRequestTimeout(Duration.ofHours(1));
    Bucket bucket =
        new QuorateProxyManager(coordinations.get(2), slow).builder().build("ada", () -> HUNDRED);
    nodes.get(2).close();

    assertThatThrownBy(() -> bucket.tryConsume(1)).isInstanceOf(RefusedException.class);
  }
}
