package io.quorate.compatibility;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.InMemoryNetwork;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.quorum.MoveOptions;
import io.quorate.replication.quorum.PlacementChange;
import io.quorate.replication.quorum.QuorumStore;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Three nodes that write to every service that stores data, and log the acknowledged operations:
 * {@code DIRECTORY HOW}. HOW is the way in which they end: {@code stopped}, {@code killed} under
 * load, or killed {@code halfway} through a snapshot, a save and a change of the placement.
 */
public final class Data {
  static final NodeId A = NodeId.of("a");
  static final NodeId B = NodeId.of("b");
  static final NodeId C = NodeId.of("c");

  /** Added later. */
  static final NodeId D = NodeId.of("d");

  static final List<NodeId> MEMBERS = List.of(A, B, C);
  private static final int BATCH = 20;

  private final Path directory;
  private final InMemoryNetwork network = new InMemoryNetwork();
  private final SortedMap<NodeId, Environment> environments = new TreeMap<>();
  final SortedMap<NodeId, Services> nodes = new TreeMap<>();
  LocalLogs logs;

  Data(Path directory) {
    this.directory = directory;
  }

  /** The log of acknowledged operations in {@code directory}. */
  static Path notes(Path directory) {
    return directory.resolve("acknowledged");
  }

  public static void main(String[] arguments) throws Exception {
    Version.exitIfMainFails();
    Data data = new Data(Path.of(arguments[0]));
    data.write(new Acknowledged(notes(data.directory)), arguments[1]);
    System.exit(0);
  }

  /** Starts these members concurrently. */
  void open(List<NodeId> ids, MoveOptions moves) {
    List<CompletableFuture<Services>> opening = new ArrayList<>();
    for (NodeId id : ids) {
      Environment environment = environment(id);
      opening.add(
          CompletableFuture.supplyAsync(
              () -> new Services(environment, MEMBERS, moves), task -> new Thread(task).start()));
    }
    opening.stream()
        .map(Services::await)
        .forEach(services -> nodes.put(services.environment.self(), services));
  }

  Environment environment(NodeId id) {
    Address address = new Address("127.0.0.1", 1 + id.value().charAt(0));
    Environment environment =
        Environment.inMemory(
            EnvironmentOptions.of(id, "data")
                .withDataDirectory(directory.resolve(id.value()))
                .withListen(address)
                .insecure(),
            network);
    environments.forEach((peer, its) -> {
      its.transport().setPeer(id, address);
      environment.transport().setPeer(peer, its.transport().address());
    });
    environments.put(id, environment);
    return environment;
  }

  private void write(Acknowledged acknowledged, String how) throws Exception {
    boolean halfway = how.equals("halfway");
    open(MEMBERS, MoveOptions.defaults().withBytesPerSecond(halfway ? 1_024 : 16 << 20));
    logs = new LocalLogs(environments.get(A));
    Services.await(nodes.get(A).topics.create(Services.TOPIC, TopicOptions.of(TopicKind.DURABLE)));
    load(acknowledged, 0, 300);
    if (halfway) {
      halfway(acknowledged);
      kill();
    }
    stop(C);
    load(acknowledged, 300, 360);
    for (Services node : nodes.values()) {
      // Writes that are kept for the absent member.
      int hints = Services.await(node.quorum.status()).hints();
      acknowledged.note("hints", node.environment.self(), hints);
    }
    if (how.equals("killed")) {
      new Thread(() -> load(acknowledged, 360, 1_000_000)).start();
      TimeUnit.MILLISECONDS.sleep(200);
      kill();
    }
    logs.close();
    stop(B);
    stop(A);
  }

  private void stop(NodeId id) {
    nodes.remove(id).close();
    environments.remove(id);
  }

  private static void kill() throws IOException, InterruptedException {
    new ProcessBuilder("kill", "-9", "" + ProcessHandle.current().pid()).start().waitFor();
    TimeUnit.DAYS.sleep(1);
  }

  /** A few operations on every service for each number, {@value #BATCH} numbers at a time. */
  private void load(Acknowledged acknowledged, int from, int to) {
    List<Services> running = List.copyOf(nodes.values());
    List<CompletableFuture<?>> waiting = new ArrayList<>();
    for (int i = from; i < to; i++) {
      waiting.addAll(write(acknowledged, running.get(i % running.size()), i));
      if (i % BATCH == BATCH - 1) {
        waiting.forEach(Services::await);
        waiting.clear();
      }
    }
  }

  private List<CompletableFuture<?>> write(Acknowledged acknowledged, Services node, int i) {
    NodeId self = node.environment.self();
    String key = "k" + i;
    String value = "v" + i + "-" + "x".repeat(i % 7 * 150);
    Message message = Message.of("" + i).withKey("key" + i % 5);
    List<CompletableFuture<?>> all = new ArrayList<>();
    all.add(node.strong.put(key, value).thenRun(() -> acknowledged.note("strong", key, value)));
    all.add(node.quorum.put(key, value).thenRun(() -> acknowledged.note("quorum", key, value)));
    all.add(
        node.eventual
            .put(key, value)
            .thenRun(() -> acknowledged.note("eventual", self, key, value)));
    all.add(
        node.merging
            .update("set" + i % 8, (set, actor) -> set.add(actor, key))
            .thenRun(() -> acknowledged.note("merging", self, "set" + i % 8, key)));
    all.add(
        node.topics.publish(Services.TOPIC, message).thenRun(() -> acknowledged.note("topic", i)));
    all.add(
        logs.bus.publish(Services.TOPIC, message).thenRun(() -> acknowledged.note("broker", i)));
    all.add(logs.append(key).thenAccept(index -> acknowledged.note("log", index, key)));
    if (i % 10 == 3) {
      all.add(
          node.strong
              .put("gone" + i, value)
              .thenCompose(version -> node.strong.delete("gone" + i))
              .thenRun(() -> acknowledged.note("strong-gone", "gone" + i)));
      all.add(
          node.quorum
              .put("gone" + i, value)
              .thenCompose(tag -> node.quorum.delete("gone" + i))
              .thenRun(() -> acknowledged.note("quorum-gone", "gone" + i)));
    }
    if (i % 100 == 50) {
      byte[] weights = value.repeat(100).getBytes(StandardCharsets.UTF_8);
      all.add(
          node.checkpoints
              .save(
                  i,
                  Map.of("at", key),
                  Map.of("weights", ShardSource.of(weights)),
                  SaveProgress.NONE)
              .thenRun(() -> acknowledged.note("checkpoint", i, value)));
    }
    return all;
  }

  /** Returns once a snapshot, a save and a move are in progress, none of which will end. */
  private void halfway(Acknowledged acknowledged) throws InterruptedException {
    Halfway machine = new Halfway(true);
    List<RaftNode<Long, Long, Halfway>> group = new ArrayList<>();
    for (Services node : nodes.values()) {
      group.add(
          node.raft
              .group("half")
              .members(MEMBERS)
              .open(group.isEmpty() ? machine : new Halfway(false), Codec.LONG, Codec.LONG));
    }
    for (long amount = 1; amount <= 10; amount++) {
      acknowledged.note("sum", Services.await(group.get(1).submit(amount)));
    }
    group.get(0).snapshot();

    Halfway save = new Halfway(true);
    nodes
        .get(B)
        .checkpoints
        .save(1_000, Map.of(), Map.of("weights", save::writeHalf), SaveProgress.NONE);

    Services first = nodes.get(A);
    Environment later = environment(D);
    QuorumStore<String, String> joining =
        Services.await(
            Services.quorum(
                later, first.placements, MoveOptions.defaults().withBytesPerSecond(1_024)));
    CompletableFuture<Boolean> moving = new CompletableFuture<>();
    first.quorum.change(
        PlacementChange.add(D),
        progress -> {
          if (progress.keys() > 0) {
            moving.complete(true);
          }
        });
    Services.await(moving);
    acknowledged.note("moving", Services.await(joining.placement()).isMoving());
    machine.reached.await();
    save.reached.await();
    load(acknowledged, 300, 340);
  }
}
