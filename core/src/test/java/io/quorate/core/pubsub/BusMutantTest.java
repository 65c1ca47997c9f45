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
  private static final int SEEDS = Integer.getInteger("mutant.seeds", 40);
  private static final String PACKAGE = BusMutantTest.class.getPackageName() + ".";

  private static Named<Mutant> bug(
      String name, String file, String original, String replacement) {
    return named(name, new Mutant(name, PACKAGE + file, original, replacement));
  }

  private static MutantLab labWith(Mutant mutant) {
    return new MutantLab(mutant, Path.of("src/main/java"), PACKAGE);
  }

  private static Optional<String> failureOfTheCoresTests(MutantLab lab) {
    return lab.firstFailureOf(BrokerCoreTest.class, PlacesTest.class);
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
              "return current && owner == from ? message : null;",
              "return message;"),
          bug(
              "a repeated message is stored again",
              "broker.Dedup",
              "if (stored != null) {",
              "if (false) {"),
          bug(
              "an old sequence is taken for a new one",
              "broker.Dedup",
              "if (id.sequence() <= producer.forgotten) {",
              "if (false) {"),
          bug(
              "what retention has dropped is not reported",
              "broker.Cursor",
              "missed(next, log.start(), Gap.Reason.RETENTION);",
              ""),
          bug(
              "what is given up is not reported",
              "broker.Cursor",
              "missed(message.sequence, message.sequence + 1, Gap.Reason.GIVEN_UP);",
              ""),
          bug(
              "what a lost member had is not reported",
              "broker.Cursor",
              "missed(lostFrom, lostTo, Gap.Reason.UNCONFIRMED);",
              ""),
          bug(
              "a deleted topic keeps the credits of its messages",
              "broker.BrokerSubscription",
              "begun.remove(tag);\n            giveCredit();\n",
              "begun.remove(tag);\n"),
          bug(
              "what is in hand does not count as lag",
              "broker.Cursor",
              "open + log.countFrom(next)",
              "log.countFrom(next)"),
          bug(
              "credits are not taken",
              "broker.Cursor",
              "owner.credits--;",
              ""),
          bug(
              "credits are not given back",
              "broker.BrokerSubscription",
              "credits++;",
              ""),
          bug(
              "a failed message does not hold back its key",
              "broker.Cursor",
              "if (!message.key.isEmpty()) {",
              "if (false) {"),
          bug(
              "a failed message holds back all keys",
              "broker.Cursor",
              "if (later.sequence > message.sequence && later.key.equals(message.key)) {",
              "if (later.sequence > message.sequence) {"),
          bug(
              "a poison message comes for ever",
              "broker.Cursor",
              "if (message.failures >= topic.options.redelivery().maxDeliveries()) {",
              "if (false) {"),
          bug(
              "a message that must not be lost is dropped",
              "broker.Topic",
              "&& log.oldestSequence() < floor(index);",
              ";"),
          bug(
              "a compacted topic keeps old values",
              "broker.PartitionLog",
              "if (former != null) {",
              "if (false) {"),
          bug(
              "a group forgets where it was",
              "broker.BrokerMachine",
              "if (!group.isNamed()) {",
              "if (true) {"),
          bug(
              "a rebalance does not raise the generation",
              "broker.Group",
              "generation++;",
              ""),
          bug(
              "partitions move for nothing",
              "broker.Group",
              "if (load < least || (load == least && more > 0)) {",
              "if (false) {"),
          bug(
              "a stalled member keeps its partitions",
              "broker.BrokerSubscription",
              "if (!stalled) {",
              "if (false) {"),
          bug(
              "a lost subscription goes on behind what it had not handled",
              "bus.Places",
              "unsettled.isEmpty() ? next : unsettled.firstKey();",
              "next;"),
          bug(
              "a lost subscription goes on behind what was held back",
              "bus.Places",
              "return Math.min(arrived, heldFrom);",
              "return arrived;"),
          bug(
              "what is held back is not said",
              "broker.Cursor",
              "passedOver.isEmpty() ? next : passedOver.first();",
              "next;"),
          bug(
              "a topic created anew is taken for the former one",
              "bus.Places",
              "if (former != null && former.epoch != message.epoch()) {",
              "if (false) {"),
          bug(
              "of acknowledgements said as one those that do not count are not named",
              "broker.BrokerSubscription",
              "        fenced.add(run.tag() + i);\n",
              ""),
          bug(
              "a lease does not end",
              "broker.BrokerMachine",
              "end(session, true, \"lease has run out\");",
              ""));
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
              "release(null);"),
          bug(
              "effects are dropped before they are confirmed",
              "host.SessionOutbox",
              "while (first <= confirmed && !effects.isEmpty()) {",
              "while (!effects.isEmpty()) {"),
          bug(
              "a lost subscription begins anew",
              "bus.BusSubscription",
              "places.resume();",
              "options.start();"),
          bug(
              "a batch of unknown fate is sent under new sequences",
              "bus.Publisher",
              "loop.schedule(RETRY_NANOS, () -> send(lane, command));",
              "loop.schedule(RETRY_NANOS, () -> send(lane, new"
                  + " BrokerCommand.Publish(lane.topic, Optional.of(new"
                  + " ProducerSequence(producer, nextSequence++)), command.messages())));"),
          bug(
              "later messages of a refused key are handled at once",
              "bus.Rewinds",
              "return all.get(keyOf(effect));",
              "return null;"),
          bug(
              "a message is called refused although an attempt may have stored it",
              "bus.Publisher",
              "lane.uncertain && !problem.mayHaveTakenEffect()",
              "false"),
          bug(
              "a delivery that comes before the answer to a rewind is given back",
              "bus.Rewinds",
              "} else if (rewind.pending > 0) {\n      rewind.waiting.add(delivery);",
              "} else if (false) {"),
          bug(
              "what waits behind something given back outlives its session",
              "bus.Rewinds",
              "if (untilTag < 0 &&",
              "if (false &&"),
          bug(
              "what waits is given back from the front",
              "bus.DeliveryQueue",
              "for (int i = found.size() - 1; i >= 0; i--) {",
              "for (int i = 0; i < found.size(); i++) {"),
          bug(
              "acknowledgements wait though the credits run out",
              "bus.Settler",
              "queue.size() >= patience",
              "patience == 0"),
          bug(
              "an acknowledgement is said together with one that it does not follow",
              "bus.Settler",
              "          && settlement.tag() == former.tag() + count\n",
              ""),
          bug(
              "a delivery that does not count is acknowledged with its neighbours",
              "bus.Settler",
              "return some.tags().contains(settlement.tag())",
              "return some.tags().isEmpty()"),
          bug(
              "a group without a member begins with what comes",
              "bus.Subscriptions",
              "topic, member, member.start())",
              "topic, member, io.quorate.core.pubsub.StartPosition.LATEST)"),
          bug(
              "recovery stops at the snapshot",
              "host.WalJournal",
              "records -> records.forEach(each -> redo(core, each))",
              "records -> {}"));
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
