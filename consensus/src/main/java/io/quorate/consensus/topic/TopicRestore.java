package io.quorate.consensus.topic;

import io.quorate.core.codec.BlockStream;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.pubsub.BrokerCommand;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/** Restores all or some topics of a {@link TopicBackup}. */
final class TopicRestore {
  private static final int MAX_BLOCK_BYTES = 64 << 20;

  private final TopicPages pages;

  /** The topics to restore; empty for all. */
  private final List<String> only;

  private final SortedSet<String> found = new TreeSet<>();
  private long messages;

  TopicRestore(TopicPages pages, List<String> only) {
    this.pages = pages;
    this.only = only;
  }

  /** Completes with the number of messages. */
  CompletableFuture<Long> read(InputStream in) {
    BlockStream.Reader blocks =
        new BlockStream.Reader(in, TopicBackup.MAGIC, "backup of topics", MAX_BLOCK_BYTES)
            .orOlder();
    return pages
        .broker()
        .requireRestores()
        .thenCompose(supported -> pages.repeat(blocks, this::readBlock))
        .thenApply(
            done -> {
              List<String> missing = only.stream().filter(topic -> !found.contains(topic)).toList();
              if (!missing.isEmpty()) {
                throw new IllegalArgumentException("the archive lacks the topics " + missing);
              }
              return messages;
            });
  }

  private CompletableFuture<Optional<BlockStream.Reader>> readBlock(BlockStream.Reader blocks)
      throws IOException {
    byte[] block = blocks.next();
    if (block.length == 0) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    BrokerCommand command = BrokerCommand.CODEC.decode(block);
    if (!only.isEmpty() && !only.contains(topicOf(command))) {
      return CompletableFuture.completedFuture(Optional.of(blocks));
    }
    found.add(topicOf(command));
    messages += command.messages().size();
    return (command instanceof BrokerCommand.Seek saved ? rewind(saved) : pages.load(command))
        .thenApply(done -> Optional.of(blocks));
  }

  private static String topicOf(BrokerCommand command) {
    if (command instanceof BrokerCommand.Create create) {
      return create.topic();
    } else if (command instanceof BrokerCommand.Load load) {
      return load.topic();
    } else if (command instanceof BrokerCommand.Schedule schedule) {
      return schedule.topic();
    } else if (command instanceof BrokerCommand.Seek seek) {
      return seek.topic();
    }
    throw new MalformedException("a backup of topics with a " + command.getClass().getSimpleName());
  }

  /** The restored stores lack the results of all later messages, so a group must repeat them. */
  private CompletableFuture<Void> rewind(BrokerCommand.Seek saved) {
    return pages
        .status(saved.topic())
        .thenCompose(
            topics -> {
              List<Long> present =
                  topics.stream()
                      .flatMap(topic -> Stream.ofNullable(topic.groups().get(saved.group())))
                      .flatMap(group -> TopicBackup.sequences(group).stream())
                      .toList();
              List<Long> earlier = new ArrayList<>(present);
              for (int i = 0; i < Math.min(present.size(), saved.sequences().size()); i++) {
                earlier.set(i, Math.min(present.get(i), saved.sequences().get(i)));
              }
              return earlier.equals(present)
                  ? CompletableFuture.completedFuture(null)
                  : pages.load(new BrokerCommand.Seek(saved.topic(), saved.group(), earlier));
            });
  }
}
