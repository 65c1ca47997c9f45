package io.quorate.consensus.store;

import io.quorate.consensus.StormyGroup;
import io.quorate.consensus.election.DistributedLock;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.Read;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.History;
import io.quorate.core.sim.Register;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationFailure;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.random.RandomGenerator;

/**
 * One seed of a cluster that loses all its disks several times, under faults. It is created again,
 * empty or from a backup, while the clients outside continue. The history of each cluster must be
 * linearizable, watchers outside must know its content, and fencing tokens must grow throughout.
 */
final class RebuiltCampaign implements AutoCloseable {
  private static final int CLUSTERS = 3;
  private static final int FAULTS = 6;
  private static final int KEYS = 4;
  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final List<NodeId> MEMBERS =
      List.of(NodeId.of("n0"), NodeId.of("n1"), NodeId.of("n2"));

  private final StormyGroup<ConsistentStore<String, String>> group;
  private final Simulation simulation;
  private final RandomGenerator random;
  private final List<ConsistentStore<String, String>> guests = new ArrayList<>();
  private final List<ConsistentStore<String, String>> rare = new ArrayList<>();
  private final List<WatchedContent> watchers = new ArrayList<>();

  /** The operations on the present cluster. */
  private History<Register.Input, Register.Output> history;

  /** Operations without an answer: they may still take effect, in the next cluster as well. */
  private final List<Operation> pending = new ArrayList<>();

  private boolean working;
  private long lastToken;
  private int values;
  private int answers;

  private final class Operation {
    final String client;
    final Register.Input input;
    History<Register.Input, Register.Output>.Call call;

    Operation(String client, Register.Input input) {
      this.client = client;
      this.input = input;
      this.call = history.invoke(client, input);
    }
  }

  private RebuiltCampaign(long seed) {
    group = new StormyGroup<>(seed, ConsistentStore::node);
    simulation = group.simulation();
    random = group.random();
    history = History.in(simulation);
    RaftOptions options = RaftOptions.defaults().withOperationTimeout(Duration.ofSeconds(2));
    for (NodeId id : MEMBERS) {
      group.add(
          id,
          environment ->
              ConsistentStore.open(
                  Raft.open(environment, options), "kv", MEMBERS, Codec.STRING, Codec.STRING));
    }
    for (int i = 0; i < 3; i++) {
      guests.add(client("guest" + i));
      watchers.add(new WatchedContent(guests.get(i)));
    }
  }

  private ConsistentStore<String, String> client(String name) {
    return simulation
        .node(
            NodeId.of(name),
            environment ->
                ConsistentStore.remote(environment, "kv", MEMBERS, Codec.STRING, Codec.STRING))
        .service();
  }

  /**
   * Starts a client that rarely writes, then lets the earlier ones write once more. If it is the
   * first client of its cluster, it gets the session id that they had in theirs.
   */
  private void useRareClients() {
    rare.add(client("rare" + rare.size()));
    for (int i = 1; i < rare.size(); i++) {
      writeAndRead(rare.size() - 1);
    }
    for (int i = rare.size() - 1; i >= 0; i--) {
      writeAndRead(i);
    }
  }

  private void writeAndRead(int number) {
    ConsistentStore<String, String> store = rare.get(number);
    int guest = guests.size() + number;
    String value = "v" + values++;
    Register.Input write = new Register.Write("k0", Optional.of(value));
    CompletableFuture<?> written =
        call(guest, write, store.put("k0", value), version -> Register.Output.done());
    simulation.runUntil(written::isDone, TIMEOUT);
    CompletableFuture<?> read =
        call(
            guest,
            new Register.Read("k0"),
            store.get("k0"),
            found -> Register.Output.found(found.map(Versioned::value)));
    simulation.runUntil(read::isDone, TIMEOUT);
  }

  /** Runs the seed and returns the number of answered operations; a failure names the seed. */
  static int run(long seed) {
    try (RebuiltCampaign campaign = new RebuiltCampaign(seed)) {
      campaign.play();
      return campaign.answers;
    } catch (Throwable e) {
      throw new AssertionError("seed " + seed + " (RebuiltCampaign.run(" + seed + ")): " + e, e);
    }
  }

  @Override
  public void close() {
    group.close();
  }

  private void play() {
    for (int cluster = 1; cluster <= CLUSTERS; cluster++) {
      useRareClients();
      work();
      for (int i = 0; i < FAULTS; i++) {
        simulation.run(Duration.ofMillis(100 + random.nextInt(400)));
        disturb();
      }
      simulation.network().heal();
      group.nodes().forEach(SimNode::restart);
      simulation.run(Duration.ofSeconds(2));
      rest();
      checkWatchers();
      checkToken();
      if (cluster < CLUSTERS) {
        rebuild();
      }
    }
    history.check(Register.model());
    group.checkNothingWasViolated();
  }

  private void disturb() {
    SimNode<ConsistentStore<String, String>> node = group.nodes().get(random.nextInt(3));
    SimNode<ConsistentStore<String, String>> other = group.nodes().get(random.nextInt(3));
    simulation.network().heal();
    group.nodes().forEach(SimNode::restart);
    switch (random.nextInt(4)) {
      case 0 -> node.crash();
      case 1 -> node.kill();
      case 2 -> simulation.network().isolate(node.id());
      default -> simulation.network().breakConnections(node.id(), other.id());
    }
  }

  private void work() {
    working = true;
    for (int i = 0; i < guests.size(); i++) {
      next(i);
    }
  }

  /** Ends the work, and waits for the operations in progress. */
  private void rest() {
    working = false;
    simulation.runUntil(pending::isEmpty, TIMEOUT);
    simulation.run(Duration.ofSeconds(1));
  }

  private void next(int guest) {
    if (!working) {
      return;
    }
    ConsistentStore<String, String> store = guests.get(guest);
    String key = "k" + random.nextInt(KEYS);
    String value = "v" + values++;
    CompletableFuture<?> done =
        switch (random.nextInt(4)) {
          case 0 ->
              call(
                  guest,
                  new Register.Read(key),
                  store.get(key),
                  found -> Register.Output.found(found.map(Versioned::value)));
          case 1 ->
              call(
                  guest,
                  new Register.Write(key, Optional.empty()),
                  store.delete(key),
                  version -> Register.Output.done());
          case 2 ->
              call(
                  guest,
                  new Register.CompareAndSet(key, Optional.empty(), Optional.of(value)),
                  store.putIfAbsent(key, value),
                  version ->
                      version.isPresent() ? Register.Output.done() : Register.Output.mismatch());
          default ->
              call(
                  guest,
                  new Register.Write(key, Optional.of(value)),
                  store.put(key, value),
                  version -> Register.Output.done());
        };
    done.whenComplete((result, error) ->
        simulation.at(Duration.ofMillis(1 + random.nextInt(20)), () -> next(guest)));
  }

  private <T> CompletableFuture<T> call(
      int guest,
      Register.Input input,
      CompletableFuture<T> future,
      Function<T, Register.Output> output) {
    Operation operation = new Operation("guest" + guest, input);
    pending.add(operation);
    return future.whenComplete((result, error) -> {
      pending.remove(operation);
      if (error == null) {
        answers++;
        operation.call.returned(output.apply(result));
      } else if (!group.mayHaveTakenEffect(error)) {
        operation.call.hadNoEffect();
      }
    });
  }

  /** All disks are lost; the next cluster is empty, or begins with a backup of this one. */
  private void rebuild() {
    ByteArrayOutputStream backup = new ByteArrayOutputStream();
    boolean restored = random.nextBoolean();
    Map<String, String> content = restored ? content() : Map.of();
    if (restored) {
      simulation.await(group.nodes().get(0).service().backup(backup), TIMEOUT);
    }
    if (random.nextBoolean()) {
      work();
    }
    simulation.run(Duration.ofMillis(random.nextInt(300)));
    group.nodes().forEach(SimNode::crash);
    group.nodes().forEach(SimNode::wipe);
    // Answers of the former cluster may still arrive.
    simulation.run(Duration.ofMillis(100 + random.nextInt(3_000)));
    // A lost packet may be sent again even later, and its answer would count for the next cluster.
    for (int guest = 0; guest < guests.size(); guest++) {
      NodeId id = NodeId.of("guest" + guest);
      MEMBERS.forEach(member -> simulation.network().breakConnections(id, member));
    }

    history.check(Register.model());
    history = History.in(simulation);
    for (Operation operation : pending) {
      operation.call = history.invoke(operation.client, operation.input);
    }
    List<History<Register.Input, Register.Output>.Call> writes = new ArrayList<>();
    content.forEach((key, value) ->
        writes.add(history.invoke("backup", new Register.Write(key, Optional.of(value)))));
    group.nodes().forEach(SimNode::restart);
    if (restored) {
      simulation.await(
          group.nodes().get(0).service().restore(new ByteArrayInputStream(backup.toByteArray())),
          TIMEOUT);
      writes.forEach(write -> write.returned(Register.Output.done()));
    }
  }

  private Map<String, String> content() {
    Map<String, String> content = new TreeMap<>();
    simulation
        .await(group.nodes().get(0).service().scan("k", "l", 1_000, Read.LINEARIZABLE), TIMEOUT)
        .items()
        .forEach(item -> content.put(item.key(), item.value()));
    return content;
  }

  private void checkWatchers() {
    Map<String, String> content = content();
    for (WatchedContent watcher : watchers) {
      try {
        simulation.runUntil(() -> watcher.values().equals(content), TIMEOUT);
      } catch (SimulationFailure e) {
        throw new AssertionError(
            "a watcher outside knows " + watcher.values() + " instead of " + content, e);
      }
    }
  }

  private void checkToken() {
    DistributedLock lock =
        new DistributedLock(guests.get(0), "job", "guest0", Duration.ofSeconds(5));
    try (DistributedLock.Held held =
        simulation.await(lock.acquire(TIMEOUT), TIMEOUT).orElseThrow()) {
      if (held.fencingToken() <= lastToken) {
        throw new AssertionError("token " + held.fencingToken() + " after " + lastToken);
      }
      lastToken = held.fencingToken();
    }
  }
}
