package io.quorate.consensus.topic;

import io.quorate.consensus.raft.Read;
import io.quorate.core.MemoryBudget;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Recoverable;
import io.quorate.core.admin.Report;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCore;
import java.io.InputStream;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;

/** Secures and replaces replicated topics: all, or those in the argument {@code only}. */
record TopicRecovery(TopicAdminClient pages) implements Recoverable {
  /** The heap for messages that retention drops during a backup. */
  private static final long MAX_HELD_BYTES = 64L << 20;

  private static final int PARTS_OF_BUDGET = 8;

  @Override
  public CompletableFuture<Snapshot> secure(Report arguments) {
    return pages.node().read(machine -> secure(machine.core()), Read.LINEARIZABLE);
  }

  private Snapshot secure(BrokerCore core) {
    Report positions = TopicBackup.positions(core.topics(TopicPattern.of("**")));
    TopicBackup.Progress progress = new TopicBackup.Progress(positions, core.dismissals());
    long budgetBytes = MemoryBudget.of(pages.environment()).limitBytes() / PARTS_OF_BUDGET;
    BrokerCore.Hold hold = core.hold(Math.min(MAX_HELD_BYTES, budgetBytes));
    return Snapshot.of(
        Report.EMPTY, out -> new TopicBackup(pages, out, progress, hold).write(), hold::close);
  }

  @Override
  public CompletableFuture<Long> count(Report arguments) {
    AtomicLong count = new AtomicLong();
    return pages
        .status("**")
        .thenCompose(
            all -> pages.each(selected(all, arguments), topic -> addMessages(topic, count)))
        .thenApply(done -> count.get());
  }

  /** Adds the stored and the delayed messages of {@code topic} to {@code count}. */
  private CompletableFuture<Void> addMessages(TopicStatus topic, AtomicLong count) {
    topic.partitions().forEach(partition -> count.addAndGet(partition.messages()));
    return pages.forEachDelayed(topic.topic(), item -> count.incrementAndGet());
  }

  private static List<TopicStatus> selected(List<TopicStatus> all, Report arguments) {
    List<String> only = arguments.texts("only");
    return all.stream().filter(topic -> only.isEmpty() || only.contains(topic.topic())).toList();
  }

  @Override
  public CompletableFuture<Comparison> compare(InputStream in, Report arguments) {
    return new TopicRestore(pages, arguments.texts("only")).compare(in);
  }

  @Override
  public CompletableFuture<?> clear(Report arguments) {
    return pages
        .status("**")
        .thenApply(all -> inOrderOfDeletion(all, selected(all, arguments)))
        .thenCompose(
            names -> pages.each(names, name -> pages.load(new BrokerCommand.Delete(name))));
  }

  /** A topic can be deleted only after all topics whose dead letters it receives. */
  private static Set<String> inOrderOfDeletion(List<TopicStatus> all, List<TopicStatus> chosen) {
    Set<String> order = new LinkedHashSet<>();
    while (order.size() < chosen.size()) {
      SortedSet<String> needed = new TreeSet<>();
      all.stream()
          .filter(topic -> !order.contains(topic.topic()))
          .forEach(topic -> topic.options().redelivery().deadLetterTopic().ifPresent(needed::add));
      if (!order.addAll(
          chosen.stream()
              .map(TopicStatus::topic)
              .filter(name -> !needed.contains(name))
              .toList())) {
        throw new RefusedException(
            "the dead-letter topics "
                + needed
                + " can be replaced only with the topics that use them");
      }
    }
    return order;
  }

  @Override
  public CompletableFuture<Long> replace(InputStream in, Report arguments) {
    return clear(arguments)
        .thenCompose(empty -> new TopicRestore(pages, arguments.texts("only")).read(in));
  }
}
