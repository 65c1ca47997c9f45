package io.quorate.consensus.raft.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.EventLoop;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Tests the one timer that all groups of a node share. */
class GroupTickerTest {
  private static final long INTERVAL = 10;

  private long nowNanos;
  private final TreeMap<Long, Runnable> timers = new TreeMap<>();
  private final List<Long> calls = new ArrayList<>();
  private final GroupTicker ticker = new GroupTicker(new Loop(), () -> nowNanos, INTERVAL);

  @Test
  void a_group_is_called_at_once_and_at_each_interval_until_it_has_no_work() {
    ticker.add(time -> {
      calls.add(nowNanos);
      return calls.size() < 3;
    });

    runTimers(5);

    assertThat(calls).containsExactly(0L, 10L, 20L);
    assertThat(timers).isEmpty();
  }

  @Test
  void all_groups_share_one_timer_and_one_that_fails_stops_no_other() {
    ticker.add(time -> {
      if (nowNanos == 10) {
        throw new IllegalStateException("broken");
      }
      return true;
    });
    ticker.add(time -> calls.add(nowNanos));
    assertThat(timers).hasSize(1);

    assertThatThrownBy(() -> runTimers(1)).hasMessage("broken");
    runTimers(2);

    assertThat(calls).containsExactly(0L, 10L, 20L, 30L);
  }

  @Test
  void slow_calls_leave_most_of_the_time_to_other_tasks() {
    ticker.add(time -> {
      calls.add(nowNanos);
      nowNanos += 100;
      return true;
    });

    runTimers(3);

    assertThat(calls).containsExactly(0L, 110L, 510L, 910L);
  }

  private void runTimers(int count) {
    for (int i = 0; i < count && !timers.isEmpty(); i++) {
      var next = timers.pollFirstEntry();
      nowNanos = Math.max(nowNanos, next.getKey());
      next.getValue().run();
    }
  }

  private final class Loop implements EventLoop {
    @Override
    public Timer schedule(long delayNanos, Runnable task) {
      timers.put(nowNanos + delayNanos, task);
      return () -> {};
    }

    @Override
    public void execute(Runnable task) {
      task.run();
    }

    @Override
    public boolean inLoop() {
      return true;
    }
  }
}
