package io.quorate.consensus.topic;

import io.quorate.consensus.StormyGroup;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.Receipt;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.storage.CorruptionException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/**
 * One seed of messages of 16 KiB that exceed the heaps of three nodes, so that they are kept in the
 * batch files of the logs. The faults are power failures, also between two calls of a disk, full
 * and failing disks, and leaders that are cut off with entries which are then truncated. In the
 * end, each node must deliver each acknowledged message with all its bytes.
 */
final class LargeMessageCampaign {
  private static final int BYTES = 16 << 10;
  private static final Duration STORM = Duration.ofSeconds(6);
  private static final Duration PATIENCE = Duration.ofSeconds(90);
  private static final List<NodeId> IDS = StormyGroup.numbered(0, 3);

  /** The topics that keep all messages. */
  private static final List<String> KEPT = List.of("plain", "dedup");

  /** Its retention makes files sparse. */
  private static final String BRIEF = "brief";

  /**
   * The events of one seed.
   *
   * @param truncated messages that no topic has, but that are in a file of the final snapshots
   */
  record Counts(long acknowledged, long inFiles, long inLog, long restored, long truncated) {
    Counts plus(Counts other) {
      return new Counts(
          acknowledged + other.acknowledged,
          inFiles + other.inFiles,
          inLog + other.inLog,
          restored + other.restored,
          truncated + other.truncated);
    }
  }

  private final StormyGroup<ReplicatedTopics> group;
  private final Simulation simulation;
  private final RandomGenerator random;

  /** The number of the acknowledged message at each place of the kept topics. */
  private final Map<String, Integer> acknowledged = new TreeMap<>();

  private final Set<Integer> publishedToKeep = new TreeSet<>();
  private int numbers;

  private LargeMessageCampaign(StormyGroup<ReplicatedTopics> group) {
    this.group = group;
    this.simulation = group.simulation();
    this.random = group.random();
  }

  static Counts run(long seed) {
    try (StormyGroup<ReplicatedTopics> group = new StormyGroup<>(seed, ReplicatedTopics::node)) {
      return new LargeMessageCampaign(group).play();
    }
  }

  private Counts play() {
    RaftOptions raft =
        RaftOptions.defaults()
            .withOperationTimeout(Duration.ofMillis(600))
            .withSnapshotLogBytes(random.nextBoolean() ? 400_000 : 2_000_000);
    IDS.forEach(id -> group.add(id, environment -> open(environment, raft)));
    createTopics();
    simulation.every(Duration.ofMillis(20), this::watchForDamage);
    publish();
    group.storm(Duration.ofMillis(800), 100, 500, this::disturb);
    simulation.run(STORM);
    group.heal();
    simulation.run(simulation.network().options().idleTimeout());
    group.checkNothingWasViolated();
    return check();
  }

  private ReplicatedTopics open(Environment environment, RaftOptions options) {
    StormyGroup.connect(environment, IDS);
    MemoryBudget.limit(environment, 4 << 20);
    ReplicatedTopics topics =
        ReplicatedTopics.open(
            Raft.open(environment, options),
            "t",
            IDS,
            TopicsOptions.defaults(),
            ReplicatedTopics.busDefaults().withTimeout(Duration.ofMillis(600)));
    group.watchLeaders(environment.self(), topics.node());
    return topics;
  }

  private void createTopics() {
    TopicOptions durable = TopicOptions.of(TopicKind.DURABLE).withPartitions(2);
    TopicOptions brief =
        durable
            .withOverflow(Overflow.DROP_OLDEST)
            .withRetention(Retention.defaults().withMaxMessages(30));
    persist(() -> group.service(0).create("plain", durable));
    persist(() -> group.service(0).create("dedup", TopicOptions.of(TopicKind.DEDUP)));
    persist(() -> group.service(0).create(BRIEF, brief));
    // The level of the release is recorded by then.
    simulation.run(Duration.ofSeconds(2));
  }

  private void persist(Supplier<CompletableFuture<?>> call) {
    for (int attempt = 1; attempt < 20; attempt++) {
      if (group.succeeds(call.get())) {
        return;
      }
      simulation.run(Duration.ofSeconds(1));
      group.checkNothingWasViolated();
    }
    group.await(call.get());
  }

  /** No fault of this campaign damages durable bytes. */
  private void watchForDamage() {
    for (SimNode<ReplicatedTopics> node : group.nodes()) {
      Throwable cause = node.isRunning() ? node.service().node().failure().orElse(null) : null;
      for (; cause != null; cause = cause.getCause()) {
        if (cause instanceof CorruptionException) {
          group.violated("damage on " + node.id() + ": " + cause.getMessage());
        }
      }
    }
  }

  private void publish() {
    if (group.isStorming()) {
      publishBurst(group.nodes().get(random.nextInt(IDS.size())));
      simulation.at(Duration.ofMillis(1 + random.nextInt(100)), this::publish);
    }
  }

  private void publishBurst(SimNode<ReplicatedTopics> node) {
    String topic = random.nextBoolean() ? BRIEF : KEPT.get(random.nextInt(KEPT.size()));
    for (int left = 1 + random.nextInt(12); left > 0 && node.isRunning(); left--) {
      int number = numbers++;
      Message message = Message.wrap(NumberedPayloads.of(number, BYTES)).withKey("k" + number % 5);
      if (topic.equals("dedup") && random.nextBoolean()) {
        message = message.withProducer("p" + number, 0);
      }
      CompletableFuture<Receipt> receipt = node.service().publish(topic, message);
      if (KEPT.contains(topic)) {
        publishedToKeep.add(number);
        receipt.thenAccept(
            at -> acknowledged.put(place(topic, at.partition(), at.sequence()), number));
      }
    }
  }

  private static String place(String topic, int partition, long sequence) {
    return topic + "/" + partition + "/" + sequence;
  }

  private void disturb(SimNode<ReplicatedTopics> node, SimNode<ReplicatedTopics> other) {
    switch (random.nextInt(14)) {
      case 0 -> node.crash();
      case 1 -> group.restartAll(SimNode::crash);
      case 2, 3, 4 -> node.disk().crashAfter(1 + random.nextInt(60));
      case 5, 6 -> group.leader().ifPresent(this::cutOffWithEntries);
      case 7 -> fill(node, random.nextInt(200_000));
      case 8 -> fill(node, (256L << 20) + random.nextInt(500_000));
      case 9 -> node.disk().failAt(1 + random.nextInt(30));
      case 10 -> group.strike(5 + random.nextInt(2), node, other);
      case 11 -> group.strike(0, node, other);
      default -> {
        if (node.isRunning()) {
          node.service().node().snapshot();
        }
      }
    }
  }

  private void cutOffWithEntries(SimNode<ReplicatedTopics> leader) {
    simulation.network().isolate(leader.id());
    publishBurst(leader);
    // The leader stays cut off until its publishers have stopped resending.
    simulation.at(Duration.ofMillis(900), () -> simulation.network().heal());
  }

  private void fill(SimNode<ReplicatedTopics> node, long freeBytes) {
    node.disk().freeBytes(freeBytes);
    simulation.at(Duration.ofMillis(random.nextInt(1_000)), node.disk()::restoreCapacity);
  }

  private Counts check() {
    // Only the files of the snapshots remain for older messages.
    for (int i = 0; i < IDS.size(); i++) {
      int node = i;
      persist(() -> group.service(node).publish("plain", Message.wrap(last())));
      persist(() -> group.service(node).node().snapshot());
    }
    group.restartAll(SimNode::crash);
    Set<Integer> absent = new TreeSet<>(publishedToKeep);
    long truncated = 0;
    for (SimNode<ReplicatedTopics> node : group.nodes()) {
      absent.removeAll(readAll(node).values());
      String files = NumberedPayloads.contentOf(node.disk(), "/batch-");
      truncated += absent.stream().map(NumberedPayloads::markOf).filter(files::contains).count();
    }
    return new Counts(
        acknowledged.size(),
        simulation.probes().count("raft.batch-in-file"),
        simulation.probes().count("raft.batch-in-log"),
        simulation.probes().count("topics.restored-files"),
        truncated);
  }

  private byte[] last() {
    return NumberedPayloads.of(numbers++, BYTES);
  }

  private Map<String, Integer> readAll(SimNode<ReplicatedTopics> node) {
    Map<String, Integer> found = new HashMap<>();
    SubscribeOptions all = SubscribeOptions.defaults().withStart(StartPosition.EARLIEST);
    persist(() ->
        node.service()
            .subscribe(
                "**",
                all,
                each ->
                    found.put(
                        place(each.topic(), each.partition(), each.sequence()),
                        NumberedPayloads.numberOf(each.message(), BYTES))));
    for (long second = 0; second < PATIENCE.toSeconds(); second++) {
      simulation.run(Duration.ofSeconds(1));
      group.checkNothingWasViolated();
      if (found.keySet().containsAll(acknowledged.keySet())) {
        break;
      }
    }
    if (found.containsValue(-1)) {
      throw new AssertionError(node.id() + " has delivered wrong bytes");
    }
    acknowledged.forEach((place, number) -> {
      if (!number.equals(found.get(place))) {
        throw new AssertionError(place + " is lost although acknowledged, on " + node.id());
      }
    });
    return found;
  }
}
