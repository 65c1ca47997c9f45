package io.quorate.compatibility;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.MoveOptions;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.quorum.ReadOptions;
import io.quorate.replication.quorum.WriteOptions;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * Opens the directories written by {@link Data}, and looks for everything that was acknowledged:
 * {@code DIRECTORY}. Prints the number of items of each kind; the exit code is 1 if an item is
 * missing.
 */
public final class DataCheck {
  private static final int SHOWN = 10;
  private static final ReadOptions READ =
      ReadOptions.at(Consistency.QUORUM).withTimeout(Services.PATIENCE);
  private static final WriteOptions WRITE =
      WriteOptions.at(Consistency.QUORUM).withTimeout(Services.PATIENCE);

  private final Data data;
  private final SortedMap<String, Integer> found = new TreeMap<>();
  private final List<String> missing = new ArrayList<>();

  private DataCheck(Data data) {
    this.data = data;
  }

  public static void main(String[] arguments) throws Exception {
    Version.exitIfMainFails();
    Path directory = Path.of(arguments[0]);
    DataCheck check = new DataCheck(new Data(directory));
    check.run(Acknowledged.read(Data.notes(directory)));
    System.out.println("found " + check.found);
    if (!check.missing.isEmpty()) {
      System.out.println("MISSING " + check.missing.size());
      check.missing.stream().limit(SHOWN).forEach(System.out::println);
    }
    System.exit(check.missing.isEmpty() ? 0 : 1);
  }

  private void run(List<String[]> notes) throws Exception {
    if (notes.stream().anyMatch(note -> note[0].equals("hints"))) {
      // While the third member is absent, the writes kept for it must be available.
      data.open(List.of(Data.A, Data.B), MoveOptions.defaults());
      for (String[] note : of(notes, "hints")) {
        int hints = Services.await(node(note[1]).quorum.status()).hints();
        expect("hints", hints >= Integer.parseInt(note[2]), note, hints);
      }
      data.open(List.of(Data.C), MoveOptions.defaults());
    } else {
      data.open(Data.MEMBERS, MoveOptions.defaults());
    }
    Services first = data.nodes.get(Data.A);
    stores(notes, first);
    messages("topic", notes, first.topics);
    data.logs = new LocalLogs(first.environment);
    messages("broker", notes, data.logs.bus);
    for (String[] note : of(notes, "log")) {
      String entry = Services.await(data.logs.read(Long.parseLong(note[1])));
      expect("log", entry.equals(note[2]), note, entry);
    }
    checkpoints(notes, first);
    if (!of(notes, "moving").isEmpty()) {
      halfway(notes, first);
    }
    for (Services node : data.nodes.values()) {
      // All services must accept new operations too.
      Services.await(node.strong.put("new", "value"));
      Services.await(node.quorum.put("new", "value", WRITE));
      Services.await(node.eventual.put("new", "value"));
      Services.await(node.topics.publish(Services.TOPIC, Message.of("new").withKey("new")));
    }
  }

  private void stores(List<String[]> notes, Services first) {
    Map<String, String> strong = new TreeMap<>();
    Services.await(first.strong.scanAll(Integer.MAX_VALUE, Read.LINEARIZABLE))
        .items()
        .forEach(item -> strong.put(item.key(), item.value()));
    of(notes, "strong")
        .forEach(it -> expect("strong", it[2].equals(strong.get(it[1])), it, strong.get(it[1])));
    of(notes, "strong-gone")
        .forEach(it -> expect("strong-gone", !strong.containsKey(it[1]), it, strong.get(it[1])));
    for (String[] note : of(notes, "quorum")) {
      var value = Services.await(first.quorum.get(note[1], READ)).value();
      expect("quorum", value.equals(Optional.of(note[2])), note, value);
    }
    for (String[] note : of(notes, "quorum-gone")) {
      var value = Services.await(first.quorum.get(note[1], READ)).value();
      expect("quorum-gone", value.isEmpty(), note, value);
    }
    for (String[] note : of(notes, "eventual")) {
      var value = Services.await(node(note[1]).eventual.get(note[2])).value();
      expect("eventual", value.equals(Optional.of(note[3])), note, value);
    }
    for (String[] note : of(notes, "merging")) {
      var value = Services.await(node(note[1]).merging.get(note[2]));
      expect("merging", value.contains(note[3]), note, value.elements().size());
    }
  }

  /** Reads the topic from its beginning until all messages have arrived, or the time is over. */
  private void messages(String kind, List<String[]> notes, MessageBus bus)
      throws InterruptedException {
    Set<String> read = ConcurrentHashMap.newKeySet();
    Services.await(
        bus.subscribe(
            Services.TOPIC,
            SubscribeOptions.defaults().withStart(StartPosition.EARLIEST),
            delivery -> read.add(delivery.message().text())));
    Set<String> wanted = new HashSet<>();
    of(notes, kind).forEach(note -> wanted.add(note[1]));
    long endNanos = System.nanoTime() + Services.PATIENCE.toNanos();
    while (!read.containsAll(wanted) && System.nanoTime() - endNanos < 0) {
      TimeUnit.MILLISECONDS.sleep(20);
    }
    of(notes, kind).forEach(note -> expect(kind, read.contains(note[1]), note, read.size()));
  }

  private void checkpoints(List<String[]> notes, Services first) {
    List<String[]> saved = of(notes, "checkpoint");
    String[] last = saved.get(saved.size() - 1);
    CheckpointInfo latest = Services.await(first.checkpoints.latest()).orElseThrow();
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    Services.await(first.checkpoints.read(latest, "weights", out));
    String weights = out.toString(StandardCharsets.UTF_8);
    boolean newer = latest.step() > Long.parseLong(last[1]);
    expect("checkpoint", newer || weights.equals(last[2].repeat(100)), last, latest);
  }

  /** Operations that were in progress either continue or have left no trace. */
  private void halfway(List<String[]> notes, Services first) throws InterruptedException {
    List<RaftNode<Long, Long, Halfway>> group = new ArrayList<>();
    for (Services node : data.nodes.values()) {
      group.add(
          node.raft
              .group("half")
              .members(Data.MEMBERS)
              .open(new Halfway(false), Codec.LONG, Codec.LONG));
    }
    long sum = Services.await(group.get(0).read(Halfway::sum, Read.LINEARIZABLE));
    List<String[]> sums = of(notes, "sum");
    String[] last = sums.get(sums.size() - 1);
    expect("sum", sum == Long.parseLong(last[1]), last, sum);

    QuorumStore<String, String> joining =
        Services.await(
            Services.quorum(data.environment(Data.D), first.placements, MoveOptions.defaults()));
    long endNanos = System.nanoTime() + Services.PATIENCE.toNanos();
    while (Services.await(first.quorum.placement()).isMoving()
        && System.nanoTime() - endNanos < 0) {
      TimeUnit.MILLISECONDS.sleep(20);
    }
    var placement = Services.await(first.quorum.placement());
    boolean moved = !placement.isMoving() && placement.nodes().contains(Data.D);
    expect("move", moved, new String[] {"moved"}, placement);
    for (String[] note : of(notes, "quorum")) {
      var value = Services.await(joining.get(note[1])).value();
      expect("quorum-moved", value.equals(Optional.of(note[2])), note, value);
    }
  }

  private Services node(String id) {
    return data.nodes.get(NodeId.of(id));
  }

  private static List<String[]> of(List<String[]> notes, String kind) {
    return notes.stream().filter(note -> note[0].equals(kind)).toList();
  }

  private void expect(String kind, boolean holds, String[] note, Object instead) {
    found.merge(kind, holds ? 1 : 0, Integer::sum);
    if (!holds) {
      missing.add(String.join(" ", note) + ": " + instead);
    }
  }
}
