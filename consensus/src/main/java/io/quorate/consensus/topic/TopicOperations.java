package io.quorate.consensus.topic;

import io.quorate.consensus.raft.Read;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Recoverable;
import io.quorate.core.admin.Report;
import io.quorate.core.argument.ArgumentBounds;
import io.quorate.core.argument.Text;
import io.quorate.core.pubsub.DeadLetterReason;
import io.quorate.core.pubsub.DeadLetters;
import io.quorate.core.pubsub.GroupStatus;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCore;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.function.Function;

/** The report and the actions of replicated topics. Actions block their callback thread. */
final class TopicOperations implements Operable {
  private static final int MAX_PEEK_BYTES = 1 << 20;

  private final TopicAdminClient adminClient;

  /**
   * The topics whose dead letters are being republished. The work continues if the operator
   * disconnects.
   */
  private final Set<String> resending = new ConcurrentSkipListSet<>();

  TopicOperations(TopicAdminClient adminClient) {
    this.adminClient = adminClient;
  }

  @Override
  public CompletableFuture<Report> report() {
    return CompletableFuture.completedFuture(
        Report.of("group", adminClient.node().group())
            .with("backup", true)
            .with("selects", true)
            .with("missingGrants", adminClient.broker().sessions().suggestions()));
  }

  @Override
  public CompletableFuture<Report> act(String action, Report arguments) {
    if (action.equals("topics")) {
      return adminClient.node().read(machine -> describe(machine.core()), Read.LINEARIZABLE);
    }
    return CompletableFuture.completedFuture(
        switch (action) {
          case "peek" -> peek(topic(arguments), arguments);
          case "rewind" -> rewind(topic(arguments), arguments);
          case "resend" -> alone(arguments, letters -> resend(letters, arguments));
          case "discard" -> alone(arguments, letters -> discard(letters, arguments));
          default -> throw new RefusedException("topics have no action " + Text.quote(action));
        });
  }

  private static Report describe(BrokerCore core) {
    List<TopicStatus> all = core.topics(TopicPattern.of("**"));
    Map<String, Long> letters = DeadLetters.waiting(all);
    Set<String> unread = new TreeSet<>(core.unreadTopics());
    Set<String> overdue = new TreeSet<>(core.overdueTopics());
    Map<String, Long> scheduled = core.scheduledMessages();
    List<Report> topics = new ArrayList<>();
    for (TopicStatus topic : all) {
      List<Report> groups = new ArrayList<>();
      topic.groups().forEach((name, group) -> groups.add(describe(name, group)));
      List<TopicStatus.Stored> stored = topic.partitions();
      topics.add(
          Report.of("topic", topic.topic())
              .with("partitions", stored.size())
              .with("messages", stored.stream().mapToLong(TopicStatus.Stored::messages).sum())
              .with("bytes", stored.stream().mapToLong(TopicStatus.Stored::bytes).sum())
              .with("scheduled", scheduled.getOrDefault(topic.topic(), 0L))
              .with("deadLetters", letters.getOrDefault(topic.topic(), 0L))
              .with("needsOperator", DeadLetters.isDefaultTopic(topic.topic()))
              .with("unread", unread.contains(topic.topic()))
              .with("overdue", overdue.contains(topic.topic()))
              .with("groups", groups));
    }
    return Report.of("topics", topics);
  }

  private static Report describe(String name, GroupStatus group) {
    return Report.of("group", name).with("subscribers", group.members()).with("lag", group.lag());
  }

  private TopicStatus topic(Report arguments) {
    String name = arguments.text("topic");
    TopicPattern.requireTopic(name);
    return adminClient.status(name).join().stream()
        .findFirst()
        .orElseThrow(() -> new RefusedException("there is no topic " + name));
  }

  /** The messages from a sequence on; otherwise the waiting letters, or the newest messages. */
  private Report peek(TopicStatus topic, Report arguments) {
    if (!arguments.has("from") && hasLetters(topic)) {
      return new DeadLetterOperations(adminClient, topic, arguments).peek();
    }
    long limit = arguments.number("limit");
    ArgumentBounds.requireAtLeast("limit", limit, 1);
    List<Report> messages = new ArrayList<>();
    long bytes = 0;
    for (int partition = 0; partition < topic.partitions().size(); partition++) {
      long end = topic.partitions().get(partition).toSequence();
      long from = arguments.has("from") ? arguments.number("from") : Math.max(0, end - limit);
      List<BrokerCore.Item> page =
          adminClient.page(topic.topic(), OptionalInt.of(partition), from).join();
      for (BrokerCore.Item item : page.subList(0, (int) Math.min(limit, page.size()))) {
        if (bytes > MAX_PEEK_BYTES) {
          return Report.of("messages", messages).with("more", true);
        }
        bytes += item.message().sizeBytes() + Long.SIZE;
        messages.add(
            Report.of("partition", partition)
                .with("sequence", item.sequence())
                .with("key", item.message().key())
                .with("payload", item.message().bytes())
                .with("reason", DeadLetterReason.of(item.message()).map(DeadLetterReason::reason)));
      }
    }
    return Report.of("messages", messages).with("more", false);
  }

  /** Moves a group to the messages of the last {@code ageMillis}, if {@code execute} is set. */
  private Report rewind(TopicStatus topic, Report arguments) {
    String name = arguments.text("group");
    GroupStatus group = topic.groups().get(name);
    if (group == null) {
      throw new RefusedException(
          "there is no group " + Text.quote(name) + "; the topic has " + topic.groups().keySet());
    }
    List<Long> sequences = sequencesSince(topic, Duration.ofMillis(arguments.number("ageMillis")));
    long repeated = 0;
    long skipped = 0;
    for (int partition = 0; partition < sequences.size(); partition++) {
      long position =
          Math.max(
              group.positions().get(partition).sequence(),
              topic.partitions().get(partition).fromSequence());
      repeated += Math.max(0, position - sequences.get(partition));
      skipped += Math.max(0, sequences.get(partition) - position);
    }
    if (arguments.flag("execute")) {
      adminClient.submit(new BrokerCommand.Seek(topic.topic(), name, sequences)).join();
    }
    return Report.of("repeated", repeated).with("skipped", skipped);
  }

  private List<Long> sequencesSince(TopicStatus topic, Duration age) {
    BrokerCommand.Subscribe wish =
        new BrokerCommand.Subscribe(
            "operator",
            1,
            TopicPattern.of(topic.topic()),
            Optional.empty(),
            new StartPosition.Since(age),
            1);
    StartPosition start =
        adminClient
            .node()
            .read(machine -> locate(machine, wish, age), Read.LINEARIZABLE)
            .join()
            .start();
    if (!(start instanceof StartPosition.Resume found)) {
      throw new RefusedException("topic " + topic.topic() + " has been deleted");
    }
    return found.topics().get(topic.topic()).partitions().values().stream()
        .map(StartPosition.Spot::next)
        .toList();
  }

  /** Falls back on the broker's time, which equals wall time if the group had no outage. */
  private static BrokerCommand.Subscribe locate(
      TopicMachine machine, BrokerCommand.Subscribe wish, Duration age) {
    BrokerCommand.Subscribe located = machine.locate(wish);
    BrokerCore core = machine.core();
    return located.start() instanceof StartPosition.Resume
        ? located
        : core.startingAt(wish, OptionalLong.of(core.nowMillis() - age.toMillis()));
  }

  private Report alone(Report arguments, Function<TopicStatus, Report> action) {
    String name = topic(arguments).topic();
    if (!resending.add(name)) {
      throw new RefusedException("the letters of " + name + " are still being sent");
    }
    try {
      // An earlier run may have moved the position since the first look.
      return action.apply(topic(arguments));
    } finally {
      resending.remove(name);
    }
  }

  private boolean hasLetters(TopicStatus topic) {
    return DeadLetters.waiting(adminClient.status("**").join()).containsKey(topic.topic());
  }

  private Report discard(TopicStatus letters, Report arguments) {
    if (!hasLetters(letters)) {
      throw new RefusedException(letters.topic() + " is not a dead-letter topic");
    }
    return new DeadLetterOperations(adminClient, letters, arguments).discard();
  }

  private Report resend(TopicStatus letters, Report arguments) {
    return new DeadLetterOperations(adminClient, letters, arguments).resend();
  }

  @Override
  public CompletableFuture<Long> backup(OutputStream out, Report arguments) {
    return new TopicRecovery(adminClient)
        .secure(arguments)
        .thenCompose(held -> held.writeAndRelease(out));
  }

  @Override
  public CompletableFuture<Long> restore(InputStream in, Report arguments) {
    return new TopicRestore(adminClient, arguments.texts("only")).read(in);
  }

  @Override
  public Optional<Recoverable> recoverable() {
    return Optional.of(new TopicRecovery(adminClient));
  }
}
