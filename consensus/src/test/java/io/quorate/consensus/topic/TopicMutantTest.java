package io.quorate.consensus.topic;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.mutation.Mutant;
import io.quorate.core.mutation.MutantLab;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * The test of the campaign: bugs put into one source file, compiled in memory, must be found by
 * {@link TopicCampaign}, and for the promise that they break.
 */
@Tag("campaign")
class TopicMutantTest {
  private static final int SEEDS = 60;

  private static final String HERE = "io.quorate.consensus.topic.";
  private static final String BUS = "io.quorate.core.pubsub.";

  /**
   * A bug, and words of which the campaign must find one.
   *
   * @param type the class that is edited
   */
  private record Bug(
      String name, String type, String original, String replacement, List<String> complaint) {
    MutantLab laboratory() {
      String module = type.startsWith(BUS) ? "../core" : ".";
      return new MutantLab(
          new Mutant(name, type, original, replacement), Path.of(module, "src/main/java"), HERE,
          BUS);
    }

    boolean isFoundBy(String complaint) {
      return this.complaint.stream().anyMatch(complaint::contains);
    }
  }

  private record Found(Bug bug, String complaint) {
    static Found of(Bug bug) {
      return new Found(
          bug,
          bug.laboratory()
              .firstFailureOf(TopicCampaign.class, "run", SEEDS, bug::isFoundBy)
              .map(words -> words.replaceFirst("[^ ]*AssertionError: seed .*?AssertionError: ", ""))
              .orElse("none of " + SEEDS + " seeds"));
    }

    boolean survived() {
      return !bug.isFoundBy(complaint);
    }

    @Override
    public String toString() {
      return "| " + bug.name() + " | " + complaint + " |";
    }
  }

  private static final List<Bug> BUGS =
      List.of(
          new Bug(
              "acknowledged before it is committed",
              HERE + "Outbound",
              "    if (result instanceof TopicResult.OutOfOrder) {",
              """
                  if (error instanceof io.quorate.core.IndeterminateException) {
                    java.util.function.Function<Pending, List<Outcome>> guess =
                        pending -> io.quorate.core.pubsub.broker.protocol.BrokerCommand.CODEC
                                .decode(pending.command)
                            instanceof io.quorate.core.pubsub.broker.protocol.BrokerCommand.Publish p
                        ? java.util.Collections.nCopies(p.messages().size(),
                            (Outcome) new Outcome.Stored(
                                new io.quorate.core.pubsub.Receipt(0, 0, false)))
                        : List.of(Outcome.DONE);
                    underWay.remove(batch);
                    batch.content.forEach(
                        pending -> release(pending).complete(guess.apply(pending)));
                    drain();
                    return;
                  }
                  if (result instanceof TopicResult.OutOfOrder) {
              """,
              List.of("lost although acknowledged")),
          new Bug(
              "recognised producers are forgotten when the leader changes",
              HERE + "TopicMachine",
              "outcomes.add(step(at, command.decode()));",
              """
              BrokerCommand each = command.decode();
              if (each instanceof BrokerCommand.Publish p) {
                each = new BrokerCommand.Publish(p.topic(),
                    p.stamp().map(s -> new io.quorate.core.pubsub.broker.protocol.ProducerSequence(
                        s.producer() + "-" + at.term(), s.sequence())),
                    p.messages().stream().map(m -> io.quorate.core.pubsub.broker.MessageAccessHolder
                        .get().producerOf(m)
                        .map(s -> m.withProducer(s.producer() + "-" + at.term(), s.sequence()))
                        .orElse(m)).toList());
              }
              outcomes.add(step(at, each));
              """,
              List.of("stored twice")),
          new Bug(
              "no fence: whoever had a message may settle it",
              BUS + "broker.Cursor",
              "    return current && message.holder == from ? message : null;",
              "    return message;",
              List.of("settled after another was handed out", "settled twice")),
          new Bug(
              "recognised producers are not in the snapshot",
              BUS + "broker.BrokerStateCodec",
              "    out.varint(topic.dedup.producers().size());\n"
                  + "    topic\n        .dedup\n        .producers()\n        .forEach(",
              "    out.varint(0);\n"
                  + "    new TreeMap<String, Dedup.Producer>().forEach(",
              List.of("stored twice")),
          new Bug(
              "a subscriber is not told what was dropped",
              BUS + "broker.CursorDispatcher",
              "cursor.missed(cursor.next, cursor.log.start(), Gap.Reason.RETENTION);",
              "",
              List.of("was not told")),
          new Bug(
              "a deleted topic stays on some replicas",
              HERE + "TopicMachine",
              "    BrokerCore.Step step = core.step(at.timeMillis(), command);",
              """
              BrokerCore.Step step = core.step(at.timeMillis(),
                  command instanceof BrokerCommand.Delete
                          && listeners.sessions().toString().hashCode() % 2 == 0
                      ? new BrokerCommand.Tick() : command);
              """,
              List.of("replicas differ", "not new", "stopped", "no topic")),
          new Bug(
              "later messages of a key do not wait for a failed one",
              BUS + "broker.Cursor",
              "if (later.sequence > message.sequence) {",
              "if (later.key.isEmpty()) {",
              List.of("was given", "settled")),
          new Bug(
              "a snapshot refers to files that are not synced",
              HERE + "TopicMachine",
              "          sealed.force();\n",
              "",
              List.of("corrupt file")));

  @Test
  void the_campaign_finds_every_bug_by_the_promise_that_it_breaks() {
    List<Found> found = BUGS.parallelStream().map(Found::of).toList();

    assertThat(found.stream().filter(Found::survived)).isEmpty();
  }

  private static final List<Bug> BUGS_OF_CLIENTS =
      List.of(
          new Bug(
              "the clock that is furthest ahead decides",
              HERE + "GroupClock",
              ".get((clocks.size() - 1) / 2)",
              ".get(clocks.size() - 1)",
              List.of("is early by")),
          new Bug(
              "a new leader does not log the time",
              HERE + "SessionExpiry",
              "if (hasMessagesForLater) {",
              "if (hasMessagesForLater && status.term() < 0) {",
              List.of("acknowledged and not received")),
          new Bug(
              "messages for later are not in the snapshot",
              BUS + "broker.FrozenBrokerState",
              "logs.add(topic.waiting.capture());",
              "logs.add(List.of());",
              List.of("acknowledged and not received")),
          new Bug(
              "a client stays with its first member",
              HERE + "RemoteBrokerClient",
              "group.router()::members",
              "() -> List.of(members.iterator().next())",
              List.of("acknowledged and not received")));

  @Test
  void the_campaign_of_a_client_finds_every_bug_by_the_promise_that_it_breaks() {
    for (Bug bug : BUGS_OF_CLIENTS) {
      String complaint =
          bug.laboratory()
              .firstFailureOf(ClientCampaign.class, "run", SEEDS, bug::isFoundBy)
              .orElse("none of " + SEEDS + " seeds");

      assertThat(complaint).as(bug.name()).contains(bug.complaint());
    }
  }

  private static final Bug LATE_BATCH =
      new Bug(
          "a batch that was given up is applied behind the next one",
          HERE + "Streams",
          "    if (batch.number() <= last) {",
          "    if (batch.number() < 0) {",
          List.of());

  @Test
  void a_batch_that_was_given_up_and_comes_late_is_found_by_the_test_of_the_order() {
    Optional<String> failure =
        LATE_BATCH
            .laboratory()
            .failureOf(
                OutboundTest.class,
                "a_batch_given_up_as_indeterminate_is_not_applied_behind_the_next_one");

    assertThat(failure).isPresent().get().asString().contains("AssertionError");
  }

  private static final Bug STILL_TIME =
      new Bug(
          "time is not replicated: a replica's deadlines do not count",
          HERE + "TopicMachine",
          "    step(at, new BrokerCommand.Tick());",
          "    if (at.timeMillis() < 0) { step(at, new BrokerCommand.Tick()); }",
          List.of());

  /** In a campaign any command brings the time as well, so that it goes unnoticed there. */
  @Test
  void time_that_does_not_pass_by_itself_is_found_by_the_test_of_the_machine() {
    Optional<String> failure =
        STILL_TIME
            .laboratory()
            .failureOf(TopicMachineTest.class, "log_time_alone_brings_a_message_again");

    assertThat(failure).isPresent().get().asString().contains("expected: 2L");
  }

  private static final Bug SILENT_JUMP =
      new Bug(
          "sessions do not learn that the replica has skipped part of the log",
          HERE + "TopicMachine",
          "    listeners.jumped(before, core.sessions());\n",
          "",
          List.of());

  /** Too few seeds of the campaign show this bug. */
  @Test
  void a_snapshot_that_sessions_do_not_learn_of_is_found_by_the_test_of_the_machine() {
    Optional<String> failure =
        SILENT_JUMP
            .laboratory()
            .failureOf(
                TopicMachineTest.class,
                "a_snapshot_that_skips_part_of_the_log_is_reported_to_the_sessions_here");

    assertThat(failure).isPresent().get().asString().contains("to contain exactly", "[\"s\"]");
  }

  @Test
  void the_unchanged_sources_pass_in_the_same_laboratory() {
    Bug none = new Bug("none", HERE + "Streams", "LOAD = 0.75f", "LOAD = 0.75f", List.of());

    assertThat(none.laboratory().firstFailureOf(TopicCampaign.class, "run", 3)).isEmpty();
  }

  static List<Mutant> mutants() {
    return Stream.of(BUGS, BUGS_OF_CLIENTS, List.of(LATE_BATCH, STILL_TIME, SILENT_JUMP))
        .flatMap(List::stream)
        .map(bug -> new Mutant(bug.name(), bug.type(), bug.original(), bug.replacement()))
        .toList();
  }
}
