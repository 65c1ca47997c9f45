package io.quorate.core.pubsub;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Named.named;

import io.quorate.core.mutation.Mutant;
import io.quorate.core.mutation.MutantLab;
import io.quorate.core.pubsub.bus.PlacesTest;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** The tests of the tests: bugs that are put in one by one must each be found. */
@Tag("campaign")
class BusMutantTest {
  private static final int SEEDS = 40;
  private static final String PACKAGE = BusMutantTest.class.getPackageName() + ".";

  private static Named<Mutant> bug(
      String name, String file, String original, String replacement, String check) {
    return named(name, new Mutant(name, PACKAGE + file, original, replacement, check));
  }

  private static MutantLab labWith(Mutant mutant) {
    return new MutantLab(mutant, Path.of("src/main/java"), PACKAGE);
  }

  private static Optional<String> failureOfTheCoresTests(MutantLab lab) {
    return lab.firstFailureOf(BrokerCoreTest.class, PlacesTest.class, UpgradedBrokerTest.class);
  }

  private static Optional<String> failureOfTestsOnTheWay(MutantLab lab, int seeds) {
    return lab.firstFailureOf(AnswersTest.class, DurableBusTest.class, TakingBackTest.class)
        .or(() -> lab.firstFailureOf(BusSimulationTest.class, "storm", seeds));
  }

  static Stream<Named<Mutant>> bugsOfTheCore() {
    return Stream.of(
        bug(
            "no fence by owner and tag",
            "broker.Cursor",
            "return current && message.holder == from ? message : null;",
            "return message;",
            "a_failed_message_rewinds_its_key_and_no_other"),
        bug(
            "a repeated message is stored again",
            "broker.Dedup",
            "if (stored != null) {",
            "if (false) {",
            "p33_a_message_published_again_is_stored_once_and_has_the_same_receipt"),
        bug(
            "an old sequence is taken for a new one",
            "broker.Dedup",
            "if (id.sequence() <= producer.forgotten) {",
            "if (false) {",
            "p33_a_sequence_below_the_window_is_neither_stored_nor_called_stored"),
        bug(
            "what retention has dropped is not reported",
            "broker.CursorDispatcher",
            "cursor.missed(cursor.next, cursor.log.start(), Gap.Reason.RETENTION);",
            "",
            "messages_older_than_the_retention_are_dropped_and_reported"),
        bug(
            "what is given up is not reported",
            "broker.FailedMessageHandler",
            "cursor.missed(message.sequence, message.sequence + 1, Gap.Reason.GIVEN_UP);",
            "",
            "what_is_given_up_without_a_dead_letter_topic_is_reported"),
        bug(
            "what a lost member had is not reported",
            "broker.CursorDispatcher",
            "cursor.missed(cursor.lostFrom, cursor.lostTo, Gap.Reason.UNCONFIRMED);",
            "",
            "what_a_lost_member_of_a_memory_group_had_is_reported_to_the_next"),
        bug(
            "a deleted topic keeps the credits of its messages",
            "broker.BrokerSubscription",
            "begun.remove(tag);\n            giveCredit();\n",
            "begun.remove(tag);\n",
            "a_deleted_topic_gives_back_the_credits_that_its_messages_took"),
        bug(
            "what is in hand does not count as lag",
            "broker.Cursor",
            "open + log.countFrom(next)",
            "log.countFrom(next)",
            "messages_are_counted_from_any_place_of_a_compacted_topic"),
        bug(
            "credits are not taken",
            "broker.BrokerSubscription",
            "credits--;",
            "",
            "a_deleted_topic_gives_back_the_credits_that_its_messages_took"),
        bug(
            "credits are not given back",
            "broker.BrokerSubscription",
            "credits++;",
            "",
            "a_deleted_topic_gives_back_the_credits_that_its_messages_took"),
        bug(
            "a failed message does not hold back its key",
            "broker.Cursor",
            "boolean waits = false;\n    if (!message.key.isEmpty()) {",
            "boolean waits = false;\n    if (false) {",
            "a_failed_message_rewinds_its_key_and_no_other"),
        bug(
            "a failed message holds back all keys",
            "broker.Cursor",
            "for (UnsettledMessage later : unsettledOf(message.key)) {",
            "for (UnsettledMessage later : unsettled().values()) {",
            "a_failed_message_rewinds_its_key_and_no_other"),
        bug(
            "a poison message comes for ever",
            "broker.FailedMessageHandler",
            "if (isSpent || isInTheWay(message)) {",
            "if (false) {",
            "p31_a_poison_message_becomes_a_dead_letter_with_its_reason_and_does_not_block"),
        bug(
            "a message that must not be lost is dropped",
            "broker.BrokerTopic",
            "&& log.oldestSequence() < floor(index);",
            ";",
            "a_full_topic_that_must_not_lose_refuses_until_the_slowest_group_has_settled"),
        bug(
            "a compacted topic keeps old values",
            "broker.PartitionLog",
            "if (former != null) {",
            "if (false) {",
            "a_late_subscriber_of_a_compacted_topic_learns_the_newest_value_of_each_key"),
        bug(
            "a group forgets where it was",
            "broker.BrokerMachine",
            "if (!group.isNamed()) {",
            "if (true) {",
            "a_group_goes_on_where_it_was_when_all_its_members_have_gone"),
        bug(
            "a rebalance does not raise the generation",
            "broker.BrokerConsumerGroup",
            "generation++;",
            "",
            "p31_a_fenced_member_cannot_settle_what_another_member_has_now"),
        bug(
            "partitions move for nothing",
            "broker.BrokerConsumerGroup",
            "if (load < least || (load == least && more > 0)) {",
            "if (false) {",
            "a_member_hears_of_its_partitions_when_it_joins_and_when_they_change"),
        bug(
            "a stalled member keeps its partitions",
            "broker.BrokerSubscription",
            "if (!stalled) {",
            "if (false) {",
            "p31_a_member_that_lets_a_delivery_time_out_loses_its_partitions_and_is_fenced"),
        bug(
            "a lost subscription goes on behind what it had not handled",
            "bus.Places",
            "unsettled.isEmpty() ? next : unsettled.first();",
            "next;",
            "it_goes_on_at_the_first_message_that_is_not_handled_however_often_it_is_lost"),
        bug(
            "a lost subscription goes on behind what was held back",
            "bus.Places",
            "return Math.min(arrived, heldFrom);",
            "return arrived;",
            "a_subscription_that_was_lost_is_given_what_was_held_back_behind_a_message_of_its"),
        bug(
            "what is held back is not said",
            "broker.CursorDispatcher",
            "cursor.passedOver.isEmpty() ? cursor.next : cursor.passedOver.first();",
            "cursor.next;",
            "each_delivery_says_from_where_on_something_is_held_back"),
        bug(
            "a topic created anew is taken for the former one",
            "bus.Places",
            "if (former != null && former.epoch != message.epoch()) {",
            "if (false) {",
            "a_topic_that_was_created_anew_is_noticed_and_its_former_end_told"),
        bug(
            "of acknowledgements said as one those that do not count are not named",
            "broker.BrokerSubscription",
            "        fenced.add(run.tag() + i);\n",
            "",
            "acknowledgements_said_as_one_settle_what_counts_and_name_what_does_not"),
        bug(
            "a new owner overtakes the former one",
            "broker.PartitionHandover",
            "busyKeys.add(message.key);",
            "",
            "a_key_waits_for_the_former_owner_of_its_partition"),
        bug(
            "a returned message overtakes the running one of its key",
            "broker.Cursor",
            "waits = true;",
            "",
            "a_key_waits_for_the_former_owner_of_its_partition"),
        bug(
            "a requeued message reaches all groups",
            "broker.DeadLetterRouter",
            "headers.put(ADDRESSEE, reason.group());",
            "",
            "a_requeued_message_reaches_only_the_group_that_failed"),
        bug(
            "a topic forgets that it was read",
            "broker.BrokerTopic",
            "partition.readUpTo = Math.max(partition.readUpTo, cursor.floor());",
            "",
            "a_broadcast_outlives_its_listener"),
        bug(
            "a new message overtakes the backlog of its key",
            "broker.CursorDispatcher",
            "|| cursor.backlogs.takes(entry.key())",
            "",
            "keys_with_backlogs_get_each_message_once_and_in_order"),
        bug(
            "a lease does not end",
            "broker.BrokerMachine",
            "end(session, true, \"lease has run out\");",
            "{}",
            "p31_a_fenced_member_cannot_settle_what_another_member_has_now"));
  }

  @ParameterizedTest
  @MethodSource("bugsOfTheCore")
  void a_bug_of_the_core_is_found_by_its_tests(Mutant mutant) {
    assertThat(failureOfTheCoresTests(labWith(mutant))).isPresent();
  }

  static Stream<Named<Mutant>> bugsOnTheWay() {
    return Stream.of(
        bug(
            "outcomes are told before they are durable",
            "host.LocalBroker",
            "durable.whenComplete((done, failure) -> release(failure));",
            "release(null);",
            "nobody_hears_of_a_message_before_the_disk_has_it"),
        bug(
            "effects are dropped before they are confirmed",
            "host.SessionOutbox",
            "while (first <= confirmed && !effects.isEmpty()) {",
            "while (!effects.isEmpty()) {",
            "p33_a_retry_after_a_lost_acknowledgement_is_stored_once_though_the_broker_has"),
        bug(
            "a lost subscription begins anew",
            "bus.BusSubscription",
            "places.resume();",
            "options.start();",
            "at most once, but again"),
        bug(
            "a batch of unknown fate is sent under new sequences",
            "bus.BatchingPublisher",
            "loop.schedule(RETRY_NANOS, () -> send(lane, batch, command));",
            "loop.schedule(RETRY_NANOS, () -> send(lane, batch, new"
                + " BrokerCommand.Publish(lane.topic, Optional.of(new"
                + " ProducerSequence(producer, nextSequence++)), command.messages())));",
            "a_message_whose_answer_was_lost_is_sent_again_under_its_sequence_and_stored_once"),
        bug(
            "later messages of a refused key are handled at once",
            "bus.KeyRewindTracker",
            "return all.get(keyOf(effect));",
            "return null;",
            "a_refused_message_that_comes_again_before_the_answer_waits_for_it_and_is_handled"),
        bug(
            "a message is called refused although an attempt may have stored it",
            "bus.BatchingPublisher",
            "batch.uncertain && !problem.mayHaveTakenEffect()",
            "false",
            "a_message_that_may_have_been_stored_is_not_reported_as_refused_by_a_later_attempt"),
        bug(
            "a delivery that comes before the answer to a rewind is given back",
            "bus.KeyRewindTracker",
            "} else if (rewind.pending > 0) {\n      rewind.waiting.add(delivery);",
            "} else if (false) {",
            "a_refused_message_that_comes_again_before_the_answer_waits_for_it_and_is_handled"),
        bug(
            "what waits behind something given back outlives its session",
            "bus.KeyRewindTracker",
            "if (untilTag < 0 &&",
            "if (false &&",
            "what_waits_behind_messages_that_were_given_back_is_not_handled_once_its_session"),
        bug(
            "what waits is given back from the front",
            "bus.DeliveryQueue",
            "for (int i = found.size() - 1; i >= 0; i--) {",
            "for (int i = 0; i < found.size(); i++) {",
            "behind_a_message_that_is_refused_a_later_one_does_not_overtake_one_given_back"),
        bug(
            "acknowledgements wait though the credits run out",
            "bus.Settler",
            "queued >= maxWaiting",
            "maxWaiting == 0",
            "acknowledgements_do_not_wait_once_half_of_the_credits_are_gone"),
        bug(
            "an acknowledgement is said together with one that it does not follow",
            "bus.Settler",
            "          && settlement.tag() == former.tag() + count\n",
            "",
            "each_of_several_acknowledged_as_one_learns_whether_it_counted"),
        bug(
            "a delivery that does not count is acknowledged with its neighbours",
            "bus.Settler",
            "return some.tags().contains(settlement.tag())",
            "return some.tags().isEmpty()",
            "each_of_several_acknowledged_as_one_learns_whether_it_counted"),
        bug(
            "a group without a member begins with what comes",
            "bus.BusSubscriptionRegistry",
            "topic, member, member.start())",
            "topic, member, io.quorate.core.pubsub.StartPosition.LATEST)",
            "not within"),
        bug(
            "recovery stops at the snapshot",
            "host.WalJournal",
            "records -> records.forEach(each -> redo(core, each))",
            "records -> {}",
            "a_clock_that_is_a_month_ahead_at_the_start_deletes_no_messages_and_can_be"));
  }

  @ParameterizedTest
  @MethodSource("bugsOnTheWay")
  void a_bug_on_the_way_is_found_by_a_test_of_answers_and_crashes_or_a_storm(Mutant mutant) {
    assertThat(failureOfTestsOnTheWay(labWith(mutant), SEEDS)).isPresent();
  }

  @Test
  void the_unchanged_sources_pass_what_finds_the_bugs() {
    MutantLab lab =
        labWith(new Mutant("none", PACKAGE + "bus.Places", "class Places {", "class Places {"));

    assertThat(failureOfTheCoresTests(lab)).isEmpty();
    assertThat(failureOfTestsOnTheWay(lab, 4)).isEmpty();
  }

  static List<Mutant> mutants() {
    return Stream.concat(bugsOfTheCore(), bugsOnTheWay()).map(Named::getPayload).toList();
  }
}
