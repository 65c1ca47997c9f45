package io.quorate.consensus.coordination;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.mutation.Mutant;
import io.quorate.core.mutation.MutantLab;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Puts known bugs back: {@link CoordinationCampaignTest} must find each by the broken promise. */
@Tag("campaign")
class CoordinationMutantTest {
  private static final String CONSENSUS = "io.quorate.consensus.";
  private static final String LIST = "listing";
  private static final String LIMIT = "limiting";

  /** A bug, the campaign that finds it, and a regular expression for the complaint. */
  private record Bug(Mutant mutant, String campaign, String complaint) {
    @Override
    public String toString() {
      return mutant.name();
    }
  }

  private static Mutant mutant(String name, String type, String original, String replacement) {
    return new Mutant(name, CONSENSUS + type, original, replacement);
  }

  static List<Bug> bugs() {
    return List.of(
        new Bug(
            mutant(
                "fencing tokens come from the wall clock",
                "election.DistributedLock",
                "return kept.fencingToken();",
                "return store.environment().clock().wallMillis();"),
            "locking",
            "token after"),
        new Bug(
            mutant(
                "the latest request is served first",
                "store.state.WaitQueues",
                "left.sinceNanos - right.sinceNanos;",
                "right.sinceNanos - left.sinceNanos;"),
            "locking",
            "order of the grants"),
        new Bug(
            mutant(
                "permits are taken without a condition",
                "store.SharedSemaphore",
                "LeaseWriter.writeAfterRead(access, keptValues, absent, changes)",
                "LeaseWriter.writeAfterRead(access, keptValues, List.of(), changes)"),
            "sharing",
            "parts held"),
        new Bug(
            mutant(
                "a scan continues behind the end of its view",
                "store.access.ViewAccess",
                "range.to() == null ? ScanRange.endOf(prefix)",
                "range.to() == null ? null"),
            "storing",
            "keys of other stores"),
        new Bug(
            mutant(
                "additions take their sums from the value that the process saw last",
                "store.SharedCounter",
                "expected = result.counted().orElse(expected);",
                ""),
            "counting",
            "is new"),
        new Bug(
            mutant(
                "two processes reserve the same permits",
                "coordination.LimitKeys",
                "next.ifVersion(MARK, use.markVersion());",
                ""),
            LIMIT,
            "most permits in a period"),
        new Bug(
            mutant(
                "used permits count for half a period",
                "coordination.LimitKeys",
                "this.usedTtl = withDrift(periodNanos);",
                "this.usedTtl = withDrift(periodNanos / 2);"),
            LIMIT,
            "most permits in a period"),
        new Bug(
            mutant(
                "the end of a daily job is not stored",
                "coordination.DailyJob",
                ".record(due, lastRun)",
                ".record(due.minusDays(1), lastRun)"),
            "reindexing",
            "Expected size: 1"),
        new Bug(
            mutant(
                "a component that has failed counts as changed",
                "coordination.ReconcilerAttempt",
                "return failure == null\n",
                "return true\n"),
            LIST,
            "nodes of the user's component|members on"),
        new Bug(
            mutant(
                "voters that leave are not replaced",
                "coordination.RaftGroupComponent",
                ".first(count - up.size() - down.size(), others, needed)",
                ".first(up.isEmpty() ? 1 : 0, others, needed)"),
            LIST,
            "voters on"));
  }

  @ParameterizedTest
  @MethodSource("bugs")
  void the_campaign_finds(Bug bug) {
    MutantLab laboratory = new MutantLab(bug.mutant(), Path.of("src/main/java"), CONSENSUS);

    Predicate<String> expected = Pattern.compile(bug.complaint()).asPredicate();

    assertThat(
            laboratory.firstFailureOf(CoordinationCampaignTest.class, bug.campaign(), 20, expected))
        .get()
        .asString()
        .containsPattern(bug.complaint());
  }

  static List<Mutant> mutants() {
    return bugs().stream().map(Bug::mutant).toList();
  }
}
