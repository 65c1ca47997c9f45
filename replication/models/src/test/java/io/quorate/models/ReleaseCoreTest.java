package io.quorate.models;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.admin.Report;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ReleaseCoreTest {
  private static final long SECOND = 1_000_000_000L;
  private static final Release LOADING =
      new Release(1, "2", ReleaseOptions.defaults(), false, true, 0);
  private static final Release CANARY = LOADING.at(5);

  private final ReleaseCore core = new ReleaseCore();

  private static SortedMap<NodeId, Report> replicas(int count, IntFunction<Report> report) {
    SortedMap<NodeId, Report> all = new TreeMap<>();
    IntStream.range(0, count)
        .forEach(i -> all.put(NodeId.of("n" + i), report.apply(i).with("release", 1)));
    return all;
  }

  private static Report calls(long ofMain, long mainFailures, long answers, long failures) {
    return Report.of("mainCalls", new Tally(ofMain, mainFailures, 0).report())
        .with("candidateCalls", new Tally(answers, failures, 0).report());
  }

  @Test
  void failures_that_no_replica_could_judge_alone_add_up() {
    assertThat(new ReleaseCore().decide(CANARY, replicas(1, i -> calls(19, 0, 0, 1)), 0))
        .isInstanceOf(ReleaseCore.Wait.class);
    assertThat(
            core.decide(
                CANARY,
                replicas(200, i -> i % 20 == 0 ? calls(19, 0, 0, 1) : calls(19, 0, 1, 0)),
                0))
        .isEqualTo(
            new ReleaseCore.RollBack(
                "10 of 200 calls failed, against 0 of 3800 of the main version"));
  }

  @Test
  void a_version_that_fails_as_often_as_the_main_one_advances_after_the_step_time() {
    SortedMap<NodeId, Report> reports = replicas(10, i -> calls(380, 20, 19, 1));
    assertThat(core.decide(CANARY, reports, 0)).isInstanceOf(ReleaseCore.Wait.class);
    assertThat(core.decide(CANARY, reports, 10 * SECOND)).isInstanceOf(ReleaseCore.Advance.class);
  }

  @Test
  void a_step_awaits_its_calls_while_the_model_is_in_use_but_not_for_ever() {
    for (int second = 0; second < 600; second += 5) {
      int calls = second;
      assertThat(core.decide(CANARY, replicas(1, i -> calls(calls, 0, 1, 0)), second * SECOND))
          .isInstanceOf(ReleaseCore.Wait.class);
    }
    assertThat(core.decide(CANARY, replicas(1, i -> calls(600, 0, 1, 0)), 600 * SECOND))
        .isInstanceOf(ReleaseCore.Advance.class);
  }

  @Test
  void a_rarely_called_version_that_fails_most_calls_gets_no_further_users() {
    SortedMap<NodeId, Report> reports = replicas(1, i -> calls(30, 0, 0, 2));
    for (int second = 0; second < 600; second += 5) {
      assertThat(core.decide(CANARY, reports, second * SECOND))
          .isInstanceOf(ReleaseCore.Wait.class);
    }
    assertThat(core.decide(CANARY, reports, 600 * SECOND))
        .isEqualTo(
            new ReleaseCore.RollBack("2 of 2 calls failed, against 0 of 30 of the main version"));
  }

  @Test
  void users_wait_for_a_replica_that_is_loading_but_not_for_ever() {
    SortedMap<NodeId, Report> reports =
        replicas(3, i -> Report.of("loaded", i == 0 ? List.of() : List.of("2")));
    assertThat(core.decide(LOADING, reports, 0))
        .isEqualTo(new ReleaseCore.Wait("loaded on 2 of 3 replicas"));
    assertThat(core.decide(LOADING, reports, 600 * SECOND)).isInstanceOf(ReleaseCore.Advance.class);
  }

  @Test
  void the_calls_before_the_restart_of_a_replica_still_count() {
    assertThat(core.decide(CANARY, replicas(1, i -> calls(1_900, 0, 97, 3)), 0))
        .isInstanceOf(ReleaseCore.Wait.class);
    core.decide(CANARY, replicas(1, i -> calls(0, 0, 0, 0)), SECOND);

    assertThat(core.decide(CANARY, replicas(1, i -> calls(1_900, 0, 97, 3)), 2 * SECOND))
        .isEqualTo(
            new ReleaseCore.RollBack(
                "6 of 200 calls failed, against 0 of 3800 of the main version"));
  }
}
