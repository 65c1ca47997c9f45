package io.quorate.consensus.topic;

import io.quorate.consensus.raft.Read;
import io.quorate.core.IndeterminateException;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Report;
import io.quorate.core.argument.ArgumentBounds;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.pubsub.DeadLetterReason;
import io.quorate.core.pubsub.DeadLetters;
import io.quorate.core.pubsub.GroupStatus;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCore.Letter;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * One request of an operator about the waiting letters of a dead-letter topic. All actions select
 * the same letters for the same arguments, oldest first. Blocks its thread; not thread-safe.
 */
final class DeadLetterOperations {
  private static final int MAX_PEEK_BYTES = 1 << 20;
  private static final int MAX_LISTED = 20;
  private static final int BATCH = 256;
  private static final Message NO_MESSAGE = Message.of("");

  private final TopicAdminClient adminClient;
  private final TopicStatus topic;
  private final Set<String> ids;
  private final Optional<String> group;
  private final long limit;
  private final boolean execute;

  /** The first letters that {@link #settle} has visited. */
  private final List<Report> listed = new ArrayList<>();

  DeadLetterOperations(TopicAdminClient adminClient, TopicStatus topic, Report arguments) {
    this.adminClient = adminClient;
    this.topic = topic;
    this.ids = new TreeSet<>(arguments.has("ids") ? arguments.texts("ids") : List.of());
    this.group = Optional.of("group").filter(arguments::has).map(arguments::text);
    this.limit = arguments.has("limit") ? arguments.number("limit") : Long.MAX_VALUE;
    this.execute = arguments.has("execute") && arguments.flag("execute");
    ArgumentBounds.requireAtLeast("limit", limit, 1);
  }

  Report peek() {
    List<Report> messages = new ArrayList<>();
    long bytes = 0;
    for (Letter letter : (Iterable<Letter>) selected()::iterator) {
      if (bytes > MAX_PEEK_BYTES) {
        break;
      }
      bytes += letter.message().sizeBytes() + Long.SIZE;
      messages.add(describe(letter).with("payload", letter.message().bytes()));
    }
    return Report.of("messages", messages)
        .with("more", bytes > MAX_PEEK_BYTES)
        .with("waiting", true);
  }

  Report discard() {
    return Report.of("letters", settle(_ -> {})).with("listed", listed).with("selects", true);
  }

  /** Returns the letters to their topics. A letter that fails again is left for the next call. */
  Report resend() {
    if (execute) {
      adminClient.broker().level().precede(Outbound.NO_DEADLINE);
    }
    Map<String, Long> counts = new TreeMap<>();
    long letters;
    try {
      letters = settle(letter -> resend(letter, counts));
    } catch (CompletionException e) {
      if (!execute
          || counts.isEmpty()
          || !(FailureInspector.cause(e) instanceof RefusedException refused)) {
        throw e;
      }
      throw new IndeterminateException(
          "only the earlier letters were sent: " + refused.getMessage(), refused);
    }
    List<Report> targets = new ArrayList<>();
    counts.forEach((name, count) -> targets.add(Report.of("topic", name).with("letters", count)));
    return Report.of("targets", targets)
        .with("letters", letters)
        .with("listed", listed)
        .with("selects", true)
        // Serves 0.4.0 alone, whose command line prints a wrong plan without the flag.
        .with("onlyFailedGroups", true);
  }

  private void resend(Letter letter, Map<String, Long> counts) {
    Optional<DeadLetterReason> reason = DeadLetterReason.of(letter.message());
    reason.ifPresent(known -> counts.merge(known.topic(), 1L, Long::sum));
    if (execute && reason.isPresent()) {
      adminClient.submit(new BrokerCommand.Requeue(letter.message())).join();
    }
  }

  /** Passes the selected letters to {@code action}, and marks them if this is no plan. */
  private long settle(Consumer<Letter> action) {
    boolean marksSingly =
        adminClient.node().read(it -> it.core().hasRetryLevel(), Read.LINEARIZABLE).join();
    if (!marksSingly && (!ids.isEmpty() || group.isPresent())) {
      throw new RefusedException("letters can be selected once all members have run 0.5.0");
    }
    requireIds();
    Consumer<List<Letter>> mark = !execute ? _ -> {} : marksSingly ? this::dismiss : seeker();
    List<Letter> done = new ArrayList<>();
    // No letter is sent unless it can be marked.
    mark.accept(done);
    long count = 0;
    try {
      for (Letter letter : (Iterable<Letter>) selected()::iterator) {
        action.accept(letter);
        if (count++ < MAX_LISTED) {
          listed.add(describe(letter));
        }
        // Without the message, which may be large.
        done.add(new Letter(letter.partition(), letter.sequence(), 0, NO_MESSAGE));
        if (done.size() == BATCH) {
          mark.accept(done);
          done.clear();
        }
      }
    } finally {
      mark.accept(done);
    }
    return count;
  }

  private void requireIds() {
    if (!ids.isEmpty()) {
      Set<String> missing = new TreeSet<>(ids);
      waiting().forEach(letter -> missing.remove(idOf(letter)));
      if (!missing.isEmpty()) {
        throw new RefusedException(topic.topic() + " has no waiting letters with ids " + missing);
      }
    }
  }

  private void dismiss(List<Letter> letters) {
    Map<Integer, List<Long>> sequences = new TreeMap<>(Map.of(0, new ArrayList<>()));
    for (Letter each : letters) {
      sequences.computeIfAbsent(each.partition(), _ -> new ArrayList<>()).add(each.sequence());
    }
    sequences.forEach((partition, its) ->
        adminClient
            .submit(
                new BrokerCommand.Dismiss(
                    topic.topic(), DeadLetters.OPERATOR_GROUP, partition, its))
            .join());
  }

  /** Serves 0.4.0 alone, whose replicas keep only one position for each partition. */
  private Consumer<List<Letter>> seeker() {
    GroupStatus operator = topic.groups().get(DeadLetters.OPERATOR_GROUP);
    List<Long> positions = new ArrayList<>();
    for (int partition = 0; partition < topic.partitions().size(); partition++) {
      positions.add(operator == null ? 0 : operator.positions().get(partition).sequence());
    }
    return letters -> {
      letters.forEach(each -> positions.set(each.partition(), each.sequence() + 1));
      adminClient
          .submit(new BrokerCommand.Seek(topic.topic(), DeadLetters.OPERATOR_GROUP, positions))
          .join();
    };
  }

  private Stream<Letter> selected() {
    return waiting()
        .filter(letter -> ids.isEmpty() || ids.contains(idOf(letter)))
        .filter(letter ->
            group.isEmpty()
                || DeadLetterReason.of(letter.message()).map(DeadLetterReason::group).equals(group))
        .limit(limit);
  }

  /** The letters that were waiting when the request arrived, read one page at a time. */
  private Stream<Letter> waiting() {
    List<PartitionReader> readers =
        IntStream.range(0, topic.partitions().size()).mapToObj(PartitionReader::new).toList();
    return Stream.generate(() ->
            readers.stream()
                .filter(PartitionReader::hasNext)
                .min(Comparator.comparingLong(reader -> reader.page.element().timestampMillis()))
                .map(reader -> reader.page.remove()))
        .takeWhile(Optional::isPresent)
        .map(Optional::orElseThrow);
  }

  private final class PartitionReader {
    final int partition;
    final Deque<Letter> page = new ArrayDeque<>();
    long from;

    PartitionReader(int partition) {
      this.partition = partition;
    }

    boolean hasNext() {
      long end = topic.partitions().get(partition).toSequence();
      if (page.isEmpty() && from < end) {
        page.addAll(adminClient.waitingLetters(topic.topic(), partition, from).join());
        from = page.isEmpty() ? end : page.getLast().sequence() + 1;
        page.removeIf(letter -> letter.sequence() >= end);
      }
      return !page.isEmpty();
    }
  }

  private String idOf(Letter letter) {
    return (topic.partitions().size() == 1 ? "" : letter.partition() + "/") + letter.sequence();
  }

  private Report describe(Letter letter) {
    Optional<DeadLetterReason> reason = DeadLetterReason.of(letter.message());
    return Report.of("id", idOf(letter))
        .with("partition", letter.partition())
        .with("sequence", letter.sequence())
        .with("key", letter.message().key())
        .with("timeMillis", letter.timestampMillis())
        .with("group", reason.map(DeadLetterReason::group))
        .with("reason", reason.map(DeadLetterReason::reason));
  }
}
