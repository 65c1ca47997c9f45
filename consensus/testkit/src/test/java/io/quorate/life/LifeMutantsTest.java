package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.mutation.InjectedBugs;
import io.quorate.core.mutation.Mutant;
import io.quorate.core.mutation.MutantLab;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Lives must find a bug for each check, and each severe fault that was once released.
 *
 * <p>The severe faults are replacements that lose a closed store, a hung disk that keeps its
 * traffic, a {@code can-stop} that gives up the only copy, a watch that begins late, a snapshot
 * that revives deleted keys, and orderly stops that leave one voter. The seed that last found a bug
 * is tried first.
 */
class LifeMutantsTest {
  private static final int SEEDS = 100;

  private record Bug(String module, List<Mutant> edits, String complaint) {
    Bug(String module, Mutant mutant, String complaint) {
      this(module, List.of(mutant), complaint);
    }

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
                  "single(List.of(), new StoreMutation(encode(key), null, 0))",
                  "single(List.of(), new StoreMutation(encode(key), new byte[0], 0))"),
              "data: the store settings is wrong");
      case ORDER ->
          new Bug(
              "consensus",
              new Mutant(
                  "fencing tokens wrap around",
                  "io.quorate.consensus.election.DistributedLock",
                  "return kept.fencingToken();",
                  "return kept.fencingToken() % 256;"),
              "order: the token of lock");
      case WORK ->
          new Bug(
              "core/topics",
              new Mutant(
                  "some messages are acknowledged without a delivery",
                  "io.quorate.core.pubsub.bus.BusSubscription",
                  "void start(HeldDelivery delivery) {",
                  "void start(HeldDelivery delivery) { if (delivery.sequence() % 8 == 7) {"
                      + " delivery.settleIfOpen(Verdict.ACK, 0, \"\"); return; }"),
              "work: the consumer of orders lacks");
      case HONESTY ->
          new Bug(
              "core",
              new Mutant(
                  "doctor overlooks all problems",
                  "io.quorate.core.status.HealthEvaluator",
                  "problems.isEmpty() ? components.unready() : problems",
                  "List.of()"),
              "honesty: doctor found no problem");
      case PROGRESS ->
          new Bug(
              "replication",
              new Mutant(
                  "a handoff is polled only once",
                  "io.quorate.replication.cluster.DecommissionProtocol",
                  "case WORKING -> scope.later(POLL_NANOS, this::run);",
                  "case WORKING -> {}"),
              "progress: quorate");
      case REST ->
          new Bug(
              "replication",
              new Mutant(
                  "a finished handoff is polled for ever",
                  "io.quorate.replication.cluster.DecommissionProtocol",
                  "case FINISHED -> {",
                  "case FINISHED -> { scope.later(POLL_NANOS / 100, this::run);"),
              "rest: the idle cluster uses");
      case AVAILABILITY ->
          new Bug(
              "core",
              new Mutant(
                  "a move of keys takes traffic from its receivers",
                  "io.quorate.core.status.HealthEvaluator",
                  "return ProbeRules.unready(node, checks);",
                  "return ProbeRules.notServing(node);"),
              "availability: a majority has run");
    };
  }

  private static Stream<Bug> severeFaults() {
    return Stream.of(
        new Bug(
            "consensus",
            List.of(
                new Mutant(
                    "replacements lose a closed store",
                    "io.quorate.consensus.cluster.StoreMaintainer",
                    "opening.isPresent() ?",
                    "false ?"),
                new Mutant(
                    "removals ignore closed stores",
                    "io.quorate.consensus.catalog.ClosedMajorityCheck",
                    "2L * lost.size() >=",
                    "-1 >=")),
            "Keys of invoices cannot reach their new replicas"),
        new Bug(
            "core",
            List.of(
                new Mutant(
                    "a hung disk keeps its traffic",
                    "io.quorate.core.status.ProbeRules",
                    "cluster.reads().failure().isPresent()",
                    "false"),
                new Mutant(
                    "readiness ignores unfinished syncs",
                    "io.quorate.core.status.HealthEvaluator",
                    "node.diskOverdueMillis() >= UNREADY_DISK_MILLIS",
                    "false")),
            "a node with a hung disk keeps its traffic"),
        new Bug(
            "replication",
            new Mutant(
                "can-stop gives up the only copy",
                "io.quorate.replication.replica.Repair",
                "table.isUsed() ? strays.share()",
                "false ? strays.share()"),
            " ONE_DISK at "),
        new Bug(
            "consensus",
            new Mutant(
                "a watch begins when its query is answered",
                "io.quorate.consensus.store.access.StoreQueries",
                "if (knownIndex == presentIndex) {",
                "if (true) {"),
            "order: a watch has missed"),
        new Bug(
            "replication",
            new Mutant(
                "a snapshot passes for the present directory",
                "io.quorate.replication.replica.GenerationExchange",
                "advanced = generations.advance();",
                ""),
            "is wrong in"),
        new Bug(
            "consensus",
            new Mutant(
                "orderly stops leave one voter",
                "io.quorate.consensus.coordination.RaftGroupComponent",
                "heirs.size() < 2 ||",
                ""),
            "the loss of one disk could destroy"));
  }

  static Stream<Named<Bug>> bugs() {
    return Stream.concat(Stream.of(Check.values()).map(LifeMutantsTest::bugFor), severeFaults())
        .map(bug -> Named.of(bug.edits().get(0).name(), bug));
  }

  @ParameterizedTest
  @MethodSource("bugs")
  @Tag("campaign")
  @Timeout(value = 30, unit = TimeUnit.MINUTES)
  void a_life_finds_the_bug(Bug bug) {
    Optional<String> failure =
        new MutantLab(bug.edits(), bug.sources(), "io.quorate.")
            .firstFailureOf(
                LifeMutantsTest.class, "live", SEEDS, text -> text.contains(bug.complaint()));
    assertThat(failure).get().asString().contains(bug.complaint());
  }

  @ParameterizedTest
  @MethodSource("bugs")
  void the_text_of_a_bug_occurs_exactly_once(Bug bug) {
    assertThat(bug.edits())
        .allSatisfy(edit -> assertThat(InjectedBugs.problemOf(edit, bug.sources())).isEmpty());
  }

  static void live(long seed) {
    String verdict = Lives.verdict(ShopApplication.lives().run(seed));
    if (!verdict.isEmpty()) {
      throw new AssertionError("life " + seed + verdict);
    }
  }
}
