package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.mutation.InjectedBugs;
import io.quorate.core.mutation.Mutant;
import io.quorate.core.mutation.MutantLab;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Each check must find a bug in the library, within the lives that CI runs. */
class LifeMutantsTest {
  /** Passes the first seed to the copy of this class that is loaded with the bug. */
  private static final String FIRST_SEED = "life.mutant.first";

  /** The search begins at {@code firstSeed} to save time, and wraps around. */
  private record Bug(String module, Mutant mutant, String complaint, int firstSeed) {
    Path sources() {
      return Path.of("../..", module, "src/main/java");
    }
  }

  private static Bug bugFor(Check check) {
    return switch (check) {
      case DATA ->
          new Bug(
              "consensus",
              new Mutant(
                  "a delete leaves an empty value",
                  "io.quorate.consensus.store.ConsistentStore",
                  "single(List.of(), new Change(encode(key), null, 0))",
                  "single(List.of(), new Change(encode(key), new byte[0], 0))"),
              "data: the store settings is wrong",
              7);
      case ORDER ->
          new Bug(
              "consensus",
              new Mutant(
                  "fencing tokens wrap around",
                  "io.quorate.consensus.election.DistributedLock",
                  "return kept.fencingToken();",
                  "return kept.fencingToken() % 256;"),
              "order: the token of lock",
              6);
      case WORK ->
          new Bug(
              "core",
              new Mutant(
                  "some messages are acknowledged without a delivery",
                  "io.quorate.core.pubsub.bus.BusSubscription",
                  "void bring(HeldDelivery delivery) {",
                  "void bring(HeldDelivery delivery) { if (delivery.sequence() % 8 == 7) {"
                      + " delivery.settleIfOpen(Verdict.ACK, 0, \"\"); return; }"),
              "work: the consumer of orders lacks",
              7);
      case HONESTY ->
          new Bug(
              "core",
              new Mutant(
                  "doctor overlooks all problems",
                  "io.quorate.core.status.Judge",
                  "problems.isEmpty() ? components.unready() : problems",
                  "List.of()"),
              "honesty: doctor found no problem",
              14);
      case PROGRESS ->
          new Bug(
              "replication",
              new Mutant(
                  "a handoff is polled only once",
                  "io.quorate.replication.cluster.HandOver",
                  "case WORKING -> scope.later(POLL_NANOS, this::run);",
                  "case WORKING -> {}"),
              "progress: quorate",
              6);
      case REST ->
          new Bug(
              "replication",
              new Mutant(
                  "a finished handoff is polled for ever",
                  "io.quorate.replication.cluster.HandOver",
                  "case FINISHED -> {",
                  "case FINISHED -> { scope.later(POLL_NANOS / 100, this::run);"),
              "rest: the idle cluster uses",
              11);
      case AVAILABILITY ->
          new Bug(
              "core",
              new Mutant(
                  "a move of keys takes traffic from its receivers",
                  "io.quorate.core.status.Judge",
                  "return ProbeRules.unready(node, checks);",
                  "return ProbeRules.notServing(node);"),
              "availability: a majority has run",
              17);
    };
  }

  @ParameterizedTest
  @EnumSource
  @Tag("campaign")
  void a_check_finds_its_bug(Check check) {
    Bug bug = bugFor(check);
    System.setProperty(FIRST_SEED, "" + bug.firstSeed());
    Optional<String> failure =
        new MutantLab(bug.mutant(), bug.sources(), "io.quorate.")
            .firstFailureOf(
                LifeMutantsTest.class,
                "live",
                ClusterLifeTest.SEEDS,
                text -> text.contains(bug.complaint()));
    System.out.println(bug.mutant().name() + ": " + failure.orElse("not found"));
    assertThat(failure).get().asString().contains(bug.complaint());
  }

  @ParameterizedTest
  @EnumSource
  void the_text_of_a_bug_occurs_exactly_once(Check check) {
    Bug bug = bugFor(check);
    assertThat(InjectedBugs.problemOf(bug.mutant(), bug.sources())).isEmpty();
  }

  static void live(long attempt) {
    long seed = (Long.getLong(FIRST_SEED) + attempt - 2) % ClusterLifeTest.SEEDS + 1;
    String verdict = Lives.verdict(ShopApplication.lives().run(seed));
    if (!verdict.isEmpty()) {
      throw new AssertionError("life " + seed + verdict);
    }
  }
}
