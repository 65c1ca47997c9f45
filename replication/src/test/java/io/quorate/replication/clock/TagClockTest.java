package io.quorate.replication.clock;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Clock;
import io.quorate.core.NodeId;
import io.quorate.replication.Tag;
import java.util.HashSet;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Items P1, P2 and the clock's part of P4 and P5. */
class TagClockTest {
  private static final long MINUTE = 60_000;

  private static final class Wall implements Clock {
    private long millis;
    private long nanos;

    private Wall(long millis) {
      this.millis = millis;
    }

    @Override
    public long monotonicNanos() {
      return nanos;
    }

    @Override
    public long wallMillis() {
      return millis;
    }
  }

  private static TagClock clock(String node, Wall wall) {
    return new TagClock(wall, NodeId.of(node), 1, 0, MINUTE);
  }

  @Test
  void p1_what_is_caused_by_a_version_is_newer_though_its_writer_is_five_seconds_behind() {
    TagClock ahead = clock("a", new Wall(1_005_000));
    TagClock behind = clock("b", new Wall(995_000));

    Tag first = ahead.now();
    Tag second = behind.now(first);

    assertThat(second).isGreaterThan(first);
  }

  @Test
  void an_answer_that_took_30_seconds_does_not_make_the_clock_wrong() {
    TagClock clock = clock("a", new Wall(1_030_000));

    clock.heard(NodeId.of("b"), 1_000_000, 30_040_000_000L);
    clock.heard(NodeId.of("c"), 1_000_000, 30_040_000_000L);

    assertThat(clock.wallMillis()).isEqualTo(1_030_000);
  }

  @Test
  void a_wrong_clock_is_corrected_and_a_slow_answer_does_not_spoil_the_correction() {
    Wall wall = new Wall(1_000_000 + 60 * MINUTE);
    TagClock clock = clock("a", wall);

    clock.heard(NodeId.of("b"), 1_000_000, 1_000_000);
    assertThat(clock.wallMillis()).isEqualTo(1_000_000);
    wall.millis += 30_000;
    clock.heard(NodeId.of("b"), 1_000_010, 30_000_000_000L);

    assertThat(clock.wallMillis()).isEqualTo(1_030_000);
  }

  @Test
  void p1_control_without_having_seen_it_the_slow_clock_loses() {
    Tag first = clock("a", new Wall(1_005_000)).now();

    assertThat(clock("b", new Wall(995_000)).now()).isLessThan(first);
  }

  @Test
  void p2_a_far_future_tag_is_counted_and_does_not_move_the_clock() {
    TagClock clock = clock("a", new Wall(1_000_000));
    Tag poisoned = clock("b", new Wall(1_000_000 + MINUTE + 1)).now();

    clock.accepted(poisoned, Tag.NONE);

    assertThat(clock.aheadCount()).isEqualTo(1);
    assertThat(clock.now()).isLessThan(poisoned);
  }

  @Test
  void p2_a_tag_within_the_drift_is_not_counted() {
    TagClock clock = clock("a", new Wall(1_000_000));

    clock.accepted(clock("b", new Wall(1_000_000 + MINUTE)).now(), Tag.NONE);

    assertThat(clock.aheadCount()).isZero();
  }

  @Test
  void p2_after_a_clock_was_set_back_only_keys_from_the_future_get_tags_from_there() {
    Wall wall = new Wall(1_000_000);
    TagClock clock = clock("a", wall);
    wall.millis += 10 * MINUTE;
    Tag inTheFuture = clock.now();
    Tag above = clock.above(0, wall.millis);

    wall.millis -= 10 * MINUTE;

    assertThat(clock.now().millis()).isEqualTo(wall.millis);
    assertThat(clock.above(0, wall.millis).millis()).isEqualTo(wall.millis);
    assertThat(clock.above(above.time(), wall.millis)).isGreaterThan(above);
    Tag next = clock.now(inTheFuture);
    assertThat(next).isGreaterThan(inTheFuture);
    clock.accepted(next, inTheFuture);
    assertThat(clock.aheadCount()).isZero();
    assertThat(clock.now().millis()).isEqualTo(wall.millis);
  }

  @Test
  void the_first_tag_after_a_pause_is_above_those_that_other_nodes_gave_meanwhile() {
    Wall wall = new Wall(1_000_000);
    TagClock paused = clock("a", wall);
    paused.raiseCeiling(Tag.timeOf(1_005_000));
    wall.millis += 20_000;
    wall.nanos += 20_000_000_000L;

    assertThat(paused.now()).isGreaterThan(clock("b", new Wall(1_019_000)).now());
  }

  @Test
  void p2_a_restart_after_a_small_step_back_goes_on_above_the_ceiling_on_disk() {
    Wall wall = new Wall(1_000_000);
    TagClock before = clock("a", wall);
    long ceiling = Tag.timeOf(1_000_000 + MINUTE / 2);
    before.raiseCeiling(ceiling);
    wall.millis += 10 * MINUTE;
    Tag given = before.now();
    wall.millis = 1_000_000;

    TagClock after = new TagClock(wall, NodeId.of("a"), 2, ceiling + 1, MINUTE);

    assertThat(after.now()).isGreaterThan(given);
  }

  @Test
  void p2_a_restart_after_the_clock_was_set_right_returns_to_the_present() {
    Wall wall = new Wall(1_000_000);
    TagClock after = new TagClock(wall, NodeId.of("a"), 2, Tag.timeOf(9_000_000), MINUTE);

    assertThat(after.now().millis()).isEqualTo(wall.millis);
  }

  @Test
  void a_tag_above_a_quorum_is_above_it_whatever_the_wall_clock_says() {
    TagClock behind = clock("a", new Wall(0));
    Tag held = clock("b", new Wall(5_000_000)).now();

    assertThat(behind.above(held.time(), 0)).isGreaterThan(held);
  }

  @Test
  void no_tag_is_given_twice_whichever_way_tags_are_asked_for() {
    Random random = new Random(7);
    Wall wall = new Wall(1_000);
    TagClock clock = clock("a", wall);
    Set<Tag> given = new HashSet<>();
    long highest = 0;
    for (int i = 0; i < 20_000; i++) {
      wall.millis = Math.max(0, wall.millis + random.nextInt(7) - 3);
      Tag tag =
          random.nextBoolean()
              ? clock.now(new Tag(Math.max(0, highest - random.nextInt(4)), NodeId.of("b"), 1))
              : clock.above(Math.max(0, highest - random.nextInt(4)), wall.millis);
      highest = Math.max(highest, tag.time());

      assertThat(given.add(tag)).as("tag %s", tag).isTrue();
    }
  }
}
