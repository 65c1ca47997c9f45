package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.DiskOptions;
import io.quorate.models.ModelRegistry;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.quorum.WriteOptions;
import io.quorate.resilience.Deadline;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * One node with expiring keys and one model, which is killed every few minutes under load.
 *
 * <p>The model must stay released. Expired keys must free their memory, and the other keys must
 * survive.
 */
final class LaptopDeployment extends Deployment<LaptopDeployment.Service> {
  /** Enough for the live sessions, but not for all sessions of the life. */
  private static final long MEMORY_BYTES = 2 << 20;

  private static final String ANSWER = "tea";
  private static final WriteOptions EXPIRING =
      WriteOptions.at(Consistency.QUORUM).withTimeToLive(Duration.ofSeconds(20));

  record Service(
      Environment node, QuorumStore<Long, String> users, ModelRegistry<String, String> models) {}

  /** The acknowledged keys that never expire. They share their store with the sessions. */
  private final List<Long> accounts = new ArrayList<>();

  private long nextKey;

  LaptopDeployment(long seed) {
    super(seed, 1, DiskOptions.defaults());
  }

  @Override
  ClusterOptions configure(Environment node, ClusterOptions options) {
    MemoryBudget.limit(node, MEMORY_BYTES);
    return options;
  }

  @Override
  CompletableFuture<Service> open(Cluster cluster) {
    ModelRegistry<String, String> models = ModelsWorkload.open(cluster);
    QuorumStore<Long, String> users = QuorumStore.open(cluster, "users", Codec.LONG, Codec.STRING);
    Map<String, ShardSource> files = Map.of("model", ShardSource.of(Codec.STRING.encode(ANSWER)));
    return cluster
        .ready()
        .thenCompose(ready -> models.publish("ranker", "1", files))
        .thenCompose(published -> models.releaseOnce("ranker", "1"))
        .thenApply(released -> new Service(cluster.environment(), users, models));
  }

  @Override
  void live() {
    load("a prediction", Duration.ofMillis(200), this::predict);
    load("a batch of sessions", Duration.ofSeconds(1), this::storeSessions);
    load("a new account", Duration.ofSeconds(5), this::storeAccount);
    upgrade(Duration.ZERO);
    for (int kills = 0; kills < 5; kills++) {
      simulation.run(Duration.ofMillis(random.nextLong(120_000, 180_000)));
      kill("n1");
      start("n1");
      verify("n1");
    }
    List<Long> saved = List.copyOf(accounts);
    restoreIntoNewCluster(backUp(), () -> accounts.retainAll(saved));
    verify("n1");
    replace("n1", "n2");
    simulation.run(Duration.ofSeconds(30));
    drain("n2");
    simulation.run(Duration.ofSeconds(30));
    verify("n2");
    long live = call("counting the keys", "n2", service -> service.users.count());
    // Each kill and the backup may have kept an account that the list lacks.
    assertThat(live).as("live keys").isBetween((long) accounts.size(), accounts.size() + 6L);
  }

  private CompletableFuture<Void> predict(Service service) {
    Deadline deadline = Deadline.after(Duration.ofSeconds(1), service.node.clock()::monotonicNanos);
    return service
        .models
        .predict("ranker", "user " + random.nextInt(100), "basket", deadline)
        .thenAccept(answer -> assertThat(answer).isEqualTo(ANSWER));
  }

  private CompletableFuture<Void> storeSessions(Service service) {
    Map<Long, String> sessions = new TreeMap<>();
    while (sessions.size() < 30) {
      sessions.put(nextKey++, "session");
    }
    return service.users.putAll(sessions, EXPIRING);
  }

  private CompletableFuture<Void> storeAccount(Service service) {
    long key = nextKey++;
    return service.users.put(key, "account").thenRun(() -> accounts.add(key));
  }

  private void verify(String name) {
    List<Long> keys = List.copyOf(accounts);
    var found = call("reading the accounts", name, service -> service.users.getAll(keys));
    assertThat(keys)
        .isNotEmpty()
        .allSatisfy(key -> assertThat(found.get(key).value()).contains("account"));
    call("a prediction", name, this::predict);
  }
}
