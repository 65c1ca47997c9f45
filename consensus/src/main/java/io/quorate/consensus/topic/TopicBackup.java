package io.quorate.consensus.topic;

import io.quorate.core.codec.BlockStream;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.pubsub.BrokerCommand;
import io.quorate.core.pubsub.BrokerCore;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.TopicStatus;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;

/**
 * Writes topics with their groups and their messages for later, and restores them. The format is a
 * {@link BlockStream} of magic "QRT1". Each block is a {@link BrokerCommand}, and the last one is
 * empty. All methods block.
 */
final class TopicBackup {
  private static final int MAGIC = 0x51525431;
  private static final int MAX_BLOCK_BYTES = 64 << 20;

  private final TopicPages pages;
  private final BlockStream.Writer blocks;
  private long messages;

  private TopicBackup(TopicPages pages, OutputStream out) {
    this.pages = pages;
    this.blocks = new BlockStream.Writer(out, MAGIC);
  }

  /** Returns the number of messages. */
  static long write(TopicPages pages, OutputStream out) throws IOException {
    TopicBackup backup = new TopicBackup(pages, out);
    List<TopicStatus> topics = deadLettersFirst(pages.status("**"));
    for (TopicStatus topic : topics) {
      backup.add(new BrokerCommand.Create(topic.topic(), topic.options()));
    }
    for (TopicStatus topic : topics) {
      backup.add(topic);
    }
    backup.blocks.write(new ByteWriter());
    return backup.messages;
  }

  /** A topic creates its missing dead-letter topic with default options. */
  private static List<TopicStatus> deadLettersFirst(List<TopicStatus> topics) {
    return topics.stream()
        .sorted(
            Comparator.comparing(each -> each.options().redelivery().deadLetterTopic().isPresent()))
        .toList();
  }

  private void addScheduled(String topic) throws IOException {
    for (List<BrokerCore.Item> page = pages.page(topic, OptionalInt.empty(), 0);
        !page.isEmpty();
        page = pages.page(topic, OptionalInt.empty(), after(page))) {
      add(new BrokerCommand.Schedule(topic, Optional.empty(), messagesOf(page)));
    }
  }

  /**
   * A group skips settled messages only if they come first, so the messages for later follow them.
   * Those that became due meanwhile are found by reading the partitions further.
   */
  private void add(TopicStatus topic) throws IOException {
    add(new BrokerCommand.Load(topic.topic(), 0, List.copyOf(topic.groups().keySet()), List.of()));
    long[] next = new long[topic.partitions().size()];
    addStored(topic, topic, next);
    addScheduled(topic.topic());
    for (TopicStatus later : pages.status(topic.topic())) {
      addStored(topic, later, next);
    }
  }

  /** Adds the messages from {@code next} up to the ends in {@code extent}. */
  private void addStored(TopicStatus topic, TopicStatus extent, long[] next) throws IOException {
    // A compacted topic drops a value when its key is written again, so it is read to the end.
    boolean compacted = topic.options().retention().compacted();
    for (int partition = 0; partition < next.length; partition++) {
      long end = compacted ? Long.MAX_VALUE : extent.partitions().get(partition).toSequence();
      for (long before = -1; before < next[partition] && next[partition] < end; ) {
        before = next[partition];
        next[partition] = addPage(topic, partition, before, end);
      }
    }
  }

  /** Adds the next messages that the same groups have settled; returns the sequence after them. */
  private long addPage(TopicStatus topic, int partition, long from, long end) throws IOException {
    List<BrokerCore.Item> page = pages.page(topic.topic(), OptionalInt.of(partition), from);
    if (page.isEmpty() || page.get(0).sequence() >= end) {
      return from;
    }
    List<String> settledBy =
        topic.groups().keySet().stream()
            .filter(group -> position(topic, group, partition) > page.get(0).sequence())
            .toList();
    long limit =
        settledBy.stream().mapToLong(group -> position(topic, group, partition)).min().orElse(end);
    List<BrokerCore.Item> part = page.stream().filter(item -> item.sequence() < limit).toList();
    add(new BrokerCommand.Load(topic.topic(), partition, settledBy, messagesOf(part)));
    return after(part);
  }

  private static long position(TopicStatus topic, String group, int partition) {
    return topic.groups().get(group).positions().get(partition).sequence();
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

  /** Returns the number of messages. */
  static long read(TopicPages pages, InputStream in) throws IOException {
    BlockStream.Reader blocks =
        new BlockStream.Reader(in, MAGIC, "backup of topics", MAX_BLOCK_BYTES);
    long messages = 0;
    for (byte[] block = blocks.next(); block.length > 0; block = blocks.next()) {
      BrokerCommand command = BrokerCommand.CODEC.decode(block);
      pages.submit(command);
      messages += command.messages().size();
    }
    return messages;
  }
}
