package io.quorate.consensus.topic;

import io.quorate.consensus.raft.Read;
import io.quorate.core.IndeterminateException;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCore;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.OptionalInt;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/**
 * Marks restored messages that a group had settled beyond its position. A mark is applied only if
 * its sequence has the archived message, since a topic that was not empty may have another there.
 * Used by one step of a {@link TopicRestore} at a time.
 */
final class DismissalRestore {
  private final TopicAdminClient adminClient;

  /** The marks of the topic that is being restored. Their sequences ascend. */
  private final List<BrokerCommand.Dismiss> saved = new ArrayList<>();

  /** The topics that lack marks, because a member may not know the command. */
  private final SortedSet<String> unmarked = new TreeSet<>();

  DismissalRestore(TopicAdminClient adminClient) {
    this.adminClient = adminClient;
  }

  void add(BrokerCommand.Dismiss marks) {
    saved.removeIf(earlier -> !earlier.topic().equals(marks.topic()));
    saved.add(marks);
  }

  /** Marks the settled messages of {@code load}, which has been carried out. */
  CompletableFuture<Void> applyTo(BrokerCommand.Load load) {
    List<BrokerCommand.Dismiss> relevant =
        saved.stream()
            .filter(its -> its.topic().equals(load.topic()) && its.partition() == load.partition())
            .toList();
    return relevant.isEmpty()
        ? CompletableFuture.allOf()
        : adminClient.each(relevant, marks -> apply(marks, load));
  }

  private CompletableFuture<Void> apply(BrokerCommand.Dismiss marks, BrokerCommand.Load load) {
    List<BrokerCore.Item> settled =
        IntStream.range(0, load.messages().size())
            .mapToObj(i -> new BrokerCore.Item(load.sequences().get(i), load.messages().get(i)))
            .filter(item -> Collections.binarySearch(marks.sequences(), item.sequence()) >= 0)
            .toList();
    if (settled.isEmpty()) {
      return CompletableFuture.allOf();
    }
    return adminClient
        .node()
        .read(machine -> markable(load, settled, machine.core()), Read.LINEARIZABLE)
        .thenCompose(sequences ->
            sequences.isEmpty()
                ? CompletableFuture.allOf()
                : adminClient.load(
                    new BrokerCommand.Dismiss(
                        marks.topic(), marks.group(), marks.partition(), sequences)));
  }

  private List<Long> markable(
      BrokerCommand.Load load, List<BrokerCore.Item> settled, BrokerCore core) {
    if (!core.hasRetryLevel()) {
      unmarked.add(load.topic());
      return List.of();
    }
    OptionalInt partition = OptionalInt.of(load.partition());
    return settled.stream()
        .filter(item -> core.read(load.topic(), partition, item.sequence(), 0).contains(item))
        .map(BrokerCore.Item::sequence)
        .toList();
  }

  void requireApplied() {
    if (!unmarked.isEmpty()) {
      throw new IndeterminateException(
          "all messages are restored, but settled ones are waiting again in "
              + unmarked
              + "; start all members with 0.5.0 or later, and repeat the restore");
    }
  }
}
