package io.quorate.consensus.topic;

import io.quorate.core.admin.Report;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.block.BlockStream;
import io.quorate.core.pubsub.GroupStatus;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCore;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.ToLongFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Writes topics with their groups and their delayed messages. The format is a {@link BlockStream}
 * of magic "QRT2". Each block is a {@link BrokerCommand}, and the last one is empty. A {@code Seek}
 * gives the positions of a group. "QRT1" had neither these nor the sequences of messages.
 *
 * <p>"QRT3" adds a {@code Dismiss} before the messages that a group has settled beyond its
 * position. A backup without such a block stays "QRT2", which 0.4.0 reads.
 *
 * <p>The positions are older than the stores of the same archive, and the messages are newer. So a
 * group repeats all work whose results the stores lack, and no store names a sequence beyond the
 * end of a topic. A {@link BrokerCore.Hold} keeps the messages in between.
 */
final class TopicBackup {
  static final int MAGIC = 0x51525433;
  private static final int MAGIC_WITHOUT_DISMISSALS = 0x51525432;

  private final TopicAdminClient adminClient;
  private final BlockStream.Writer blocks;

  private final BrokerCore.Hold hold;

  /** The positions to save, by {@link #key}. */
  private final Report earlier;

  private final List<BrokerCommand.Dismiss> dismissals;

  private long messages;

  /**
   * The progress of all groups at one instant.
   *
   * @param positions see {@link TopicBackup#positions}
   * @param dismissals see {@link BrokerCore#dismissals}
   */
  record Progress(Report positions, List<BrokerCommand.Dismiss> dismissals) {}

  TopicBackup(
      TopicAdminClient adminClient, OutputStream out, Progress earlier, BrokerCore.Hold hold) {
    this.adminClient = adminClient;
    this.hold = hold;
    this.earlier = earlier.positions();
    this.dismissals = earlier.dismissals();
    this.blocks =
        new BlockStream.Writer(out, dismissals.isEmpty() ? MAGIC_WITHOUT_DISMISSALS : MAGIC);
  }

  /** The present positions of all groups, for a backup that is written later. */
  static Report positions(List<TopicStatus> topics) {
    Report all = Report.EMPTY;
    for (TopicStatus topic : topics) {
      for (Map.Entry<String, GroupStatus> group : topic.groups().entrySet()) {
        all =
            all.with(
                key(topic, group.getKey()),
                sequences(group.getValue()).stream().map(String::valueOf).toList());
      }
    }
    return all;
  }

  private static String key(TopicStatus topic, String group) {
    return topic.topic() + " " + group;
  }

  static List<Long> sequences(GroupStatus group) {
    return group.positions().stream().map(GroupStatus.Position::sequence).toList();
  }

  /** Completes with the number of messages. */
  CompletableFuture<Long> write() {
    return adminClient.then(
        adminClient.then(adminClient.status("**"), this::addAll),
        done -> {
          blocks.write(new ByteWriter());
          return CompletableFuture.completedFuture(messages);
        });
  }

  private CompletableFuture<Void> addAll(List<TopicStatus> found) throws IOException {
    // A topic creates its missing dead-letter topic with default options.
    Map<String, String> deadLetters = new TreeMap<>();
    found.forEach(each ->
        each.options()
            .redelivery()
            .deadLetterTopic()
            .ifPresent(to -> deadLetters.put(each.topic(), to)));
    ToLongFunction<TopicStatus> chainLength =
        each ->
            Stream.iterate(each.topic(), Objects::nonNull, deadLetters::get)
                .limit(found.size())
                .count();
    List<TopicStatus> topics =
        found.stream().sorted(Comparator.comparingLong(chainLength)).toList();
    for (TopicStatus topic : topics) {
      add(new BrokerCommand.Create(topic.topic(), topic.options()));
    }
    return adminClient.each(topics, this::add);
  }

  /**
   * A group skips settled messages only if they come first, so the delayed messages follow them.
   * Messages that became due meanwhile are found by reading the partitions further.
   */
  private CompletableFuture<Void> add(TopicStatus topic) throws IOException {
    SortedMap<String, List<Long>> groups = new TreeMap<>();
    topic.groups().keySet().forEach(group -> groups.put(group, positionsOf(topic, group)));
    add(new BrokerCommand.Load(topic.topic(), 0, List.copyOf(groups.keySet()), List.of()));
    for (Map.Entry<String, List<Long>> group : groups.entrySet()) {
      add(new BrokerCommand.Seek(topic.topic(), group.getKey(), group.getValue()));
    }
    for (BrokerCommand.Dismiss settled : dismissals) {
      if (settled.topic().equals(topic.topic()) && groups.containsKey(settled.group())) {
        add(settled);
      }
    }
    long[] next = new long[topic.partitions().size()];
    return addStored(topic, groups, next)
        .thenCompose(done -> adminClient.repeat(0L, from -> addScheduled(topic.topic(), from)))
        .thenCompose(done -> adminClient.status(topic.topic()))
        .thenCompose(later -> adminClient.each(later, extent -> addStored(extent, groups, next)))
        .thenRun(() -> hold.release(topic.topic()));
  }

  /** A group that is newer than the earlier positions has settled nothing. */
  private List<Long> positionsOf(TopicStatus topic, String group) {
    List<Long> positions = new ArrayList<>(sequences(topic.groups().get(group)));
    List<String> saved = earlier.texts(key(topic, group));
    for (int i = 0; i < positions.size(); i++) {
      positions.set(
          i, Math.min(positions.get(i), i < saved.size() ? Long.parseLong(saved.get(i)) : 0));
    }
    return positions;
  }

  private CompletableFuture<Optional<Long>> addScheduled(String topic, long from) {
    return adminClient.then(
        adminClient.page(topic, OptionalInt.empty(), from),
        page -> {
          if (page.isEmpty()) {
            return CompletableFuture.completedFuture(Optional.empty());
          }
          add(new BrokerCommand.Schedule(topic, Optional.empty(), messagesOf(page)));
          return CompletableFuture.completedFuture(Optional.of(after(page)));
        });
  }

  /** Adds the messages from {@code next} up to the ends in {@code topic}. */
  private CompletableFuture<Void> addStored(
      TopicStatus topic, Map<String, List<Long>> groups, long[] next) {
    int partitions = Math.min(next.length, topic.partitions().size());
    return adminClient.each(
        IntStream.range(0, partitions).boxed().toList(),
        first ->
            adminClient.repeat(
                first,
                partition ->
                    adminClient.then(
                        adminClient.page(hold, topic.topic(), partition, next[partition]),
                        page -> {
                          long from = next[partition];
                          next[partition] = addPage(topic, groups, partition, page).orElse(from);
                          return CompletableFuture.completedFuture(
                              Optional.of(partition).filter(any -> next[partition] > from));
                        })));
  }

  /**
   * Adds the first messages of {@code page} that the same groups have settled, and returns the
   * sequence after them. Behind the last message, it adds the end of the partition.
   */
  private OptionalLong addPage(
      TopicStatus topic, Map<String, List<Long>> groups, int partition, List<BrokerCore.Item> page)
      throws IOException {
    long stored = topic.partitions().get(partition).toSequence();
    // A compacted topic drops a value when its key is written again, so it is read to the end.
    long end = topic.options().retention().compacted() ? Long.MAX_VALUE : stored;
    if (page.isEmpty() || page.get(0).sequence() >= end) {
      add(new BrokerCommand.Load(topic.topic(), partition, List.of(), List.of(), List.of(stored)));
      return OptionalLong.empty();
    }
    List<String> settledBy =
        groups.keySet().stream()
            .filter(group -> groups.get(group).get(partition) > page.get(0).sequence())
            .toList();
    long limit =
        settledBy.stream().mapToLong(group -> groups.get(group).get(partition)).min().orElse(end);
    List<BrokerCore.Item> part = page.stream().filter(item -> item.sequence() < limit).toList();
    List<Long> sequences = new ArrayList<>(part.stream().map(BrokerCore.Item::sequence).toList());
    sequences.add(after(part));
    add(new BrokerCommand.Load(topic.topic(), partition, settledBy, messagesOf(part), sequences));
    return OptionalLong.of(after(part));
  }

  private static long after(List<BrokerCore.Item> page) {
    return page.get(page.size() - 1).sequence() + 1;
  }

  private static List<Message> messagesOf(List<BrokerCore.Item> page) {
    return page.stream().map(BrokerCore.Item::message).toList();
  }

  private void add(BrokerCommand command) throws IOException {
    ByteWriter block = new ByteWriter();
    BrokerCommand.CODEC.write(block, command);
    blocks.write(block);
    messages += command.messages().size();
  }
}
