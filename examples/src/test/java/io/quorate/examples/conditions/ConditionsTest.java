package io.quorate.examples.conditions;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.scale.Scale;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;

/**
 * Every component keeps every check under every condition. Prints the table at the end, in which
 * {@code n/a} marks a condition that does not apply, and a dash a check that was not made. {@code
 * ConditionsMutantsTest} injects faults one by one, and requires their cells to fail.
 *
 * <p>Some settings are reduced:
 *
 * <ul>
 *   <li>full disk: one member with 128 MiB
 *   <li>long: 90 days pass without power
 *   <li>blocked: callbacks take virtual time, but occupy no thread
 *   <li>busy, overloaded: values of 100 kB through one node, on links for eight a second;
 *       checkpoints of 2 MB
 *   <li>busy, overloaded, other components: ordinary work beside a quorum store with that load
 *   <li>lossy: 7 % of messages are delayed by 200 ms; a transfer must use a third of its link
 *   <li>latency: the second slowest of ten operations, against the longest round trip
 *   <li>transfers: 32 to 48 MB at 100 Mbit/s, with eight round trips to accelerate
 *   <li>bounds: only memory that {@code MemoryBudget} counts
 *   <li>rest: only files
 *   <li>silence: no warning before the first fault; a full disk must be logged
 * </ul>
 */
class ConditionsTest {
  private static final ConditionsTable TABLE = new ConditionsTable();
  private static final int SEEDED_PAIRS = Scale.of(3, 12);

  @AfterAll
  static void printTable() {
    System.out.print(TABLE.text());
  }

  @Tag("slow")
  @TestFactory
  Stream<DynamicTest> each_component_works_under_one_condition() {
    return tests(
        Stream.of(
            cell("store", Condition.FAR),
            cell("store-on-disk", Condition.SLOW_DISK),
            cell("sharded", Condition.FAR),
            cell("locks", Condition.PAUSES),
            cell("limits", Condition.BACK),
            cell("daily-jobs", Condition.ORDER),
            cell("topics", Condition.BLOCKED),
            cell("topics-outside", Condition.FAR),
            cell("broker", Condition.LONG),
            cell("quorum", Condition.FULL_DISK),
            cell("eventual", Condition.NARROW),
            cell("checkpoints", Condition.ORDER),
            cell("training", Condition.FAR),
            cell("training", Condition.LOSSY),
            cell("training", Condition.OVERLOADED),
            cell("parameters", Condition.ORDER),
            cell("membership", Condition.FAR)));
  }

  @TestFactory
  @Tag("campaign")
  Stream<DynamicTest> each_component_works_under_each_condition() {
    List<Cell> cells = ConditionsTable.select();
    int columns = Condition.values().length;
    // At small scale, every third diagonal of the table still has all components and conditions.
    return tests(
        IntStream.range(0, cells.size())
            .filter(i -> (i / columns + i % columns) % Scale.of(3, 1) == 0)
            .mapToObj(cells::get));
  }

  @TestFactory
  @Tag("campaign")
  Stream<DynamicTest> transfers_use_a_link_that_is_both_long_and_narrow() {
    return tests(
        ConditionsTable.select("store", "quorum", "eventual", "checkpoints", "far+narrow")
            .stream());
  }

  @TestFactory
  @Tag("campaign")
  Stream<DynamicTest> components_work_under_seeded_pairs_of_conditions() {
    return tests(
        LongStream.iterate(1, seed -> seed + 1)
            .mapToObj(ConditionsTest::pair)
            .filter(cell -> canBeCombined(cell.conditions()) && cell.applies())
            .limit(SEEDED_PAIRS));
  }

  private static Cell cell(String component, Condition condition) {
    return Cell.of(Component.named(component), condition);
  }

  private static Cell pair(long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    Component component = Component.ALL.get(random.nextInt(Component.ALL.size()));
    Condition[] all =
        Stream.of(Condition.values())
            .filter(each -> !Condition.OF_LOAD.contains(each))
            .toArray(Condition[]::new);
    List<Condition> two = List.of(all[random.nextInt(all.length)], all[random.nextInt(all.length)]);
    return new Cell(component, two, seed);
  }

  /** A full disk has one member, and the limits of latency and throughput assume fast disks. */
  private static boolean canBeCombined(List<Condition> pair) {
    boolean measuresTime = pair.contains(Condition.FAR) || pair.contains(Condition.NARROW);
    return pair.get(0) != pair.get(1)
        && !pair.contains(Condition.FULL_DISK)
        && !(measuresTime && pair.contains(Condition.SLOW_DISK));
  }

  private static Stream<DynamicTest> tests(Stream<Cell> cells) {
    return cells.map(cell -> DynamicTest.dynamicTest(cell.name(), () -> check(cell)));
  }

  private static void check(Cell cell) {
    Findings findings = TABLE.run(cell);
    Assumptions.assumeTrue(cell.applies(), "the condition does not apply to the component");

    assertThat(findings.failures()).as("%s seed=%d", cell.name(), cell.seed()).isEmpty();
    assertThat(findings.made()).contains(Check.SAFETY, Check.PROGRESS);
  }
}
