package io.quorate.consensus.topic;

import io.quorate.consensus.raft.Read;
import io.quorate.core.admin.Recoverable.Comparison;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.codec.block.BlockStream;
import io.quorate.core.future.AsyncStepLoops;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCore;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.pubsub.broker.protocol.Refusal;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/** Restores all or some topics of a {@link TopicBackup}, or compares them with the present ones. */
final class TopicRestore {
  private static final int MAX_BLOCK_BYTES = 64 << 20;

  private final TopicAdminClient adminClient;

  /** The topics to restore; empty for all. */
  private final List<String> only;

  private final SortedSet<String> found = new TreeSet<>();
  private final SortedSet<String> compacted = new TreeSet<>();

  /** The own options of the topics whose size limits are lifted for this restore. */
  private final SortedMap<String, TopicOptions> widened = new TreeMap<>();

  /** The number of each topic's first delayed message that no archived one has matched. */
  private final SortedMap<String, Long> unmatched = new TreeMap<>();

  /** For each topic, the number after those of the delayed messages from before this restore. */
  private final SortedMap<String, Long> delayedEnds = new TreeMap<>();

  /** Topics that are known to have no size limit at which they drop unsettled messages. */
  private final SortedSet<String> lossless = new TreeSet<>();

  private final DismissalRestore dismissals;

  private long messages;
  private Comparison comparison = Comparison.NONE;

  TopicRestore(TopicAdminClient adminClient, List<String> only) {
    this.adminClient = adminClient;
    this.only = only;
    this.dismissals = new DismissalRestore(adminClient);
  }

  /** Completes with the number of messages. */
  CompletableFuture<Long> read(InputStream in) {
    CompletableFuture<Void> loaded = FutureCombinators.begun(() -> forEach(in, this::restore));
    return FutureCombinators.endingOnFailure(loaded, this::narrow)
        .thenCompose(done -> narrow())
        .thenRun(dismissals::requireApplied)
        .thenApply(done -> messages);
  }

  /** Messages may expire, so none counts as missing. */
  CompletableFuture<Comparison> compare(InputStream in) {
    return forEach(in, this::compareBlock).thenApply(done -> comparison);
  }

  private CompletableFuture<Void> forEach(
      InputStream in, AsyncStepLoops.Step<BrokerCommand, Void> step) {
    BlockStream.Reader reader =
        new BlockStream.Reader(in, TopicBackup.MAGIC, "backup of topics", MAX_BLOCK_BYTES)
            .orOlder();
    return adminClient
        .repeat(reader, blocks -> readBlock(blocks, step))
        .thenRun(() -> {
          List<String> missing = only.stream().filter(topic -> !found.contains(topic)).toList();
          if (!missing.isEmpty()) {
            throw new IllegalArgumentException("the archive lacks the topics " + missing);
          }
        });
  }

  private CompletableFuture<Optional<BlockStream.Reader>> readBlock(
      BlockStream.Reader blocks, AsyncStepLoops.Step<BrokerCommand, Void> step) throws IOException {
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
    return step.take(command).thenApply(done -> Optional.of(blocks));
  }

  private CompletableFuture<Void> restore(BrokerCommand command) {
    return switch (command) {
      case BrokerCommand.Seek saved -> rewind(saved);
      case BrokerCommand.Schedule saved -> schedule(saved);
      case BrokerCommand.Dismiss saved -> {
        dismissals.add(saved);
        yield CompletableFuture.allOf();
      }
      case BrokerCommand.Load saved ->
          preventDrops(saved)
              .thenCompose(done -> load(saved))
              .thenCompose(done -> dismissals.applyTo(saved));
      default -> adminClient.load(command);
    };
  }

  /** A topic that drops its oldest messages never refuses a load, so it is widened beforehand. */
  private CompletableFuture<Void> preventDrops(BrokerCommand.Load load) {
    if (load.messages().isEmpty() || lossless.contains(load.topic())) {
      return CompletableFuture.allOf();
    }
    return adminClient
        .status(load.topic())
        .thenCompose(topics -> adminClient.each(topics, topic -> preventDrops(load, topic)));
  }

  private CompletableFuture<Void> preventDrops(BrokerCommand.Load load, TopicStatus topic) {
    Retention limits = topic.options().retention();
    if (topic.options().overflow() != Overflow.DROP_OLDEST || limits.compacted()) {
      lossless.add(topic.topic());
      return CompletableFuture.allOf();
    }
    TopicStatus.Stored stored =
        topic.partitions().get(load.partition() % topic.partitions().size());
    long bytes = load.messages().stream().mapToLong(Message::sizeBytes).sum();
    boolean fits =
        stored.messages() + load.messages().size() <= limits.maxMessages()
            && stored.bytes() + bytes <= limits.maxBytes();
    if (fits || load.settledBy().containsAll(topic.groups().keySet())) {
      return CompletableFuture.allOf();
    }
    lossless.add(topic.topic());
    return widen(topic);
  }

  /** Leaves out the messages that still wait, so that a repeated restore does not double them. */
  private CompletableFuture<Void> schedule(BrokerCommand.Schedule saved) {
    return findDelayedEnd(saved.topic())
        .thenCompose(found ->
            adminClient.node().read(machine -> absentOf(saved, machine.core()), Read.LINEARIZABLE))
        .thenCompose(absent ->
            absent.isEmpty()
                ? CompletableFuture.allOf()
                : adminClient.load(
                    new BrokerCommand.Schedule(saved.topic(), saved.stamp(), absent)));
  }

  private CompletableFuture<Void> findDelayedEnd(String topic) {
    return delayedEnds.putIfAbsent(topic, 0L) != null
        ? CompletableFuture.allOf()
        : adminClient.forEachDelayed(topic, item -> delayedEnds.put(topic, item.sequence() + 1));
  }

  /** The messages of a long backup may exceed a partition. Publishers then wait for the groups. */
  private CompletableFuture<Void> load(BrokerCommand.Load load) {
    return adminClient
        .broker()
        .load(load)
        .thenCompose(outcomes -> {
          if (outcomes.get(0) instanceof Outcome.Refused refused
              && refused.refusal().code() == Refusal.Code.FULL) {
            return adminClient
                .status(load.topic())
                .thenCompose(full -> adminClient.each(full, this::widen))
                .thenCompose(done -> adminClient.load(load));
          }
          TopicAdminClient.requireDone(load, outcomes);
          return CompletableFuture.allOf();
        });
  }

  private CompletableFuture<Void> widen(TopicStatus topic) {
    widened.putIfAbsent(topic.topic(), topic.options());
    Retention unlimited =
        topic.options().retention().withMaxMessages(Integer.MAX_VALUE).withMaxBytes(Long.MAX_VALUE);
    return adminClient.load(
        new BrokerCommand.Change(topic.topic(), topic.options().withRetention(unlimited)));
  }

  private CompletableFuture<Void> narrow() {
    return adminClient.each(
        widened.keySet(),
        topic -> adminClient.load(new BrokerCommand.Change(topic, widened.get(topic))));
  }

  private CompletableFuture<Void> compareBlock(BrokerCommand command) {
    if (command instanceof BrokerCommand.Create create
        && create.options().retention().compacted()) {
      compacted.add(create.topic());
    }
    return adminClient
        .node()
        .read(machine -> compareWith(command, machine.core()), Read.LOCAL)
        .thenAccept(more -> comparison = comparison.plus(more));
  }

  private Comparison compareWith(BrokerCommand command, BrokerCore core) {
    if (command instanceof BrokerCommand.Load load && load.sequences().size() > 1) {
      return compareMessages(load, core);
    }
    return command instanceof BrokerCommand.Schedule delayed
        ? new Comparison(delayed.messages().size() - absentOf(delayed, core).size(), 0, 0, 0)
        : Comparison.NONE;
  }

  /** The archived messages that still wait have kept their order, and precede all newer ones. */
  private List<Message> absentOf(BrokerCommand.Schedule saved, BrokerCore core) {
    long end = delayedEnds.getOrDefault(saved.topic(), Long.MAX_VALUE);
    List<Message> absent = new ArrayList<>();
    for (Message message : saved.messages()) {
      List<BrokerCore.Item> next =
          core.read(
              saved.topic(), OptionalInt.empty(), unmatched.getOrDefault(saved.topic(), 0L), 0);
      if (!next.isEmpty()
          && next.get(0).sequence() < end
          && next.get(0).message().equals(message)) {
        unmatched.put(saved.topic(), next.get(0).sequence() + 1);
      } else {
        absent.add(message);
      }
    }
    return absent;
  }

  private Comparison compareMessages(BrokerCommand.Load load, BrokerCore core) {
    long equal = 0;
    long replaced = 0;
    long displaced = 0;
    for (int i = 0; i < load.messages().size(); i++) {
      BrokerCore.Item saved = new BrokerCore.Item(load.sequences().get(i), load.messages().get(i));
      List<BrokerCore.Item> next =
          core.read(load.topic(), OptionalInt.of(load.partition()), saved.sequence(), 0);
      if (next.contains(saved)) {
        equal++;
      } else if (next.stream().anyMatch(other -> other.sequence() == saved.sequence())) {
        displaced++;
      } else if (!next.isEmpty() && compacted.contains(load.topic())) {
        replaced++;
      }
    }
    return new Comparison(equal, replaced, 0, displaced);
  }

  private static String topicOf(BrokerCommand command) {
    return switch (command) {
      case BrokerCommand.Create create -> create.topic();
      case BrokerCommand.Load load -> load.topic();
      case BrokerCommand.Schedule schedule -> schedule.topic();
      case BrokerCommand.Seek seek -> seek.topic();
      case BrokerCommand.Dismiss dismiss -> dismiss.topic();
      default ->
          throw new MalformedException(
              "a backup of topics with a " + command.getClass().getSimpleName());
    };
  }

  /** The restored stores lack the results of all later messages, so a group must repeat them. */
  private CompletableFuture<Void> rewind(BrokerCommand.Seek saved) {
    return adminClient
        .status(saved.topic())
        .thenCompose(topics -> {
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
              : adminClient.load(new BrokerCommand.Seek(saved.topic(), saved.group(), earlier));
        });
  }
}
