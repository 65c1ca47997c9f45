package io.quorate.examples.conditions;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;

/** Every component keeps every check under every condition. Prints the table at the end. */
class ConditionsTest {
  private static final ConditionsTable TABLE = new ConditionsTable();
  private static final int SEEDED_PAIRS = 12;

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
            cell("parameters", Condition.ORDER),
            cell("membership", Condition.FAR)));
  }

  @TestFactory
  @Tag("campaign")
  Stream<DynamicTest> each_component_works_under_each_condition() {
    return tests(ConditionsTable.select().stream());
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
