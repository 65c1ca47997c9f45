package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.codec.Codec;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;

/** The page's example of an application with a record. */
class Notes implements Application<Cluster> {
  record Write(long key, long beganNanos, long acknowledgedNanos) {}

  final List<Write> writes = new ArrayList<>();
  final Life life;

  Notes(Life life) {
    this.life = life;
  }

  static ConsistentStore<Long, String> notes(Cluster cluster) {
    return cluster.store("notes", Codec.LONG, Codec.STRING);
  }

  @Override
  public Cluster open(Cluster cluster) {
    return cluster;
  }

  @Override
  public CompletableFuture<?> work(Cluster cluster, RandomGenerator random) {
    long key = random.nextLong();
    long beganNanos = life.simulation().nowNanos();
    return notes(cluster)
        .put(key, "text")
        .thenRun(() -> writes.add(new Write(key, beganNanos, life.simulation().nowNanos())));
  }

  @Override
  public CompletableFuture<?> check(Cluster cluster) {
    List<CompletableFuture<?>> reads = new ArrayList<>();
    for (Write write : writes) {
      if (life.owes(Durability.MAJORITY, write.beganNanos(), write.acknowledgedNanos())) {
        reads.add(notes(cluster).get(write.key()).thenAccept(note -> assertThat(note).isPresent()));
      }
    }
    return CompletableFuture.allOf(reads.toArray(CompletableFuture<?>[]::new));
  }
}
