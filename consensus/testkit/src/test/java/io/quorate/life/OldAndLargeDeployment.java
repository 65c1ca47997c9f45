package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.DiskOptions;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.quorum.QuorumStore;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;

/**
 * Three nodes that need minutes to read their checkpoints, and that open a store for each month.
 * The simulator charges a disk for each read, so many small shards stand for a large checkpoint.
 */
final class OldAndLargeDeployment extends Deployment<OldAndLargeDeployment.Service> {
  private static final DiskOptions FAST = DiskOptions.defaults();
  private static final Duration BULK_LIMIT = Duration.ofMinutes(2);
  private static final int CHECKPOINTS = 64;
  private static final int CHECKPOINTS_AT_UPGRADE = 48;
  private static final int SHARDS = 40;
  private static final int MONTHS = 5;
  private static final int KEYS_PER_MONTH = 40;

  /** Enough for the keys of three months. */
  private static final long MEMORY_BYTES = 300_000;

  record Service(
      Cluster cluster,
      CheckpointStore checkpoints,
      Map<Integer, QuorumStore<String, String>> openMonths) {
    QuorumStore<String, String> events(int month) {
      return openMonths.computeIfAbsent(
          month, first -> QuorumStore.open(cluster, "events-" + month, Codec.STRING, Codec.STRING));
    }

    CompletableFuture<Void> close(int month) {
      return openMonths.remove(month).shutdown();
    }
  }

  private int month = 1;

  OldAndLargeDeployment(long seed) {
    super(seed, 3, FAST.withLatency(Duration.ofMillis(50), FAST.write(), FAST.sync()));
  }

  @Override
  ClusterOptions configure(Environment node, ClusterOptions options) {
    MemoryBudget.limit(node, MEMORY_BYTES);
    return options;
  }

  @Override
  CompletableFuture<Service> open(Cluster cluster) {
    Service service =
        new Service(cluster, CheckpointStore.open(cluster, "ranker"), new TreeMap<>());
    service.events(month);
    return cluster.ready().thenApply(ready -> service);
  }

  @Override
  void live() {
    LongStream.range(0, CHECKPOINTS_AT_UPGRADE).forEach(this::saveCheckpoint);
    fillMonth();
    load(
        "a write",
        Duration.ofSeconds(10),
        service -> service.events(month).put(key(random.nextLong(KEYS_PER_MONTH)), "m" + month));
    beginNextMonth();
    upgrade(Duration.ofSeconds(10));
    LongStream.range(CHECKPOINTS_AT_UPGRADE, CHECKPOINTS).forEach(this::saveCheckpoint);
    while (month < MONTHS) {
      beginNextMonth();
    }
    // The load only repeats values that the archive has.
    restoreIntoNewCluster(backUp(), () -> {});
    replace("n1", "n4");
    for (int past = 1; past <= MONTHS; past++) {
      verifyMonth("n4", past);
    }
    verifyCheckpoints("n4");
  }

  private void saveCheckpoint(long step) {
    Map<String, ShardSource> shards = new TreeMap<>();
    for (int i = 0; i < SHARDS; i++) {
      shards.put("layer" + i, ShardSource.of(content(step, "layer" + i)));
    }
    call(
        "saving checkpoint " + step,
        "n1",
        BULK_LIMIT,
        service ->
            service
                .checkpoints
                .save(step, Map.of(), shards, SaveProgress.NONE)
                .thenCompose(saved -> service.checkpoints.pin(saved.id())));
  }

  private static byte[] content(long step, String shard) {
    return Codec.STRING.encode(shard + " at step " + step);
  }

  private void beginNextMonth() {
    int last = month;
    eventLog.tell("month " + (last + 1) + " begins");
    initialMembers.stream()
        .map(name -> begin(name, service -> service.events(last + 1).ready()))
        .toList()
        .forEach(ready -> await("opening the next month", BULK_LIMIT, ready));
    month++;
    fillMonth();
    simulation.run(CALL_LIMIT);
    initialMembers.forEach(
        name -> call("closing the last month", name, service -> service.close(last)));
    simulation.run(Duration.ofMinutes(1));
  }

  private void fillMonth() {
    Map<String, String> events = eventsOf(month);
    call("filling month " + month, "n2", BULK_LIMIT, own -> own.events(month).putAll(events));
  }

  private static Map<String, String> eventsOf(int month) {
    Map<String, String> events = new TreeMap<>();
    LongStream.range(0, KEYS_PER_MONTH).forEach(number -> events.put(key(number), "m" + month));
    return events;
  }

  /** A few long keys take the memory of many short ones, with fewer reads of the slow disk. */
  private static String key(long number) {
    return number + "-".repeat(2_000);
  }

  /** Reads a month as a report does, which opens the store on one node only. */
  private void verifyMonth(String name, int past) {
    Map<String, String> found = new TreeMap<>();
    call("opening month " + past, name, BULK_LIMIT, service -> service.events(past).ready());
    call(
        "reading month " + past,
        name,
        BULK_LIMIT,
        own -> own.events(past).forEach((key, held) -> found.put(key, held.value().orElseThrow())));
    assertThat(found.size()).as("the keys of month %d", past).isEqualTo(KEYS_PER_MONTH);
    assertThat(found).isEqualTo(eventsOf(past));
    if (past < month) {
      call("closing month " + past, name, service -> service.close(past));
    }
  }

  private void verifyCheckpoints(String name) {
    List<CheckpointInfo> all = call("listing", "n2", service -> service.checkpoints.list());
    assertThat(all.stream().map(CheckpointInfo::step).sorted().toList())
        .isEqualTo(LongStream.range(0, CHECKPOINTS).boxed().toList());
    all.forEach(one -> call("fetching", name, BULK_LIMIT, own -> own.checkpoints.fetch(one.id())));
    long beganNanos = simulation.nowNanos();
    for (CheckpointInfo one : all) {
      for (int i = 0; i < SHARDS; i++) {
        String shard = "layer" + i;
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        call("reading " + shard, name, service -> service.checkpoints.read(one, shard, bytes));
        assertThat(bytes.toByteArray()).isEqualTo(content(one.step(), shard));
      }
    }
    assertThat(since(beganNanos))
        .as("the simulated time to read all checkpoints")
        .isGreaterThan(Duration.ofMinutes(2));
  }
}
