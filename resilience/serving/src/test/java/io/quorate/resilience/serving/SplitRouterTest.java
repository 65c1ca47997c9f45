package io.quorate.resilience.serving;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.resilience.RejectedException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SplitRouterTest {
  private final ManualTime time = new ManualTime();
  private final List<Split> proposed = new ArrayList<>();

  private SplitRouter router(Split split) {
    SplitRouter router =
        SplitRouter.builder(split).clock(time).executor(Runnable::run).seed(3).build();
    router.onWorse(proposed::add);
    return router;
  }

  /**
   * Makes calls until {@code calls} have reached v8 or it is rolled back; returns how many have.
   */
  private int callsOfTrial(
      Split split, double trialFailures, double mainFailures, int calls, long seed) {
    SplitRouter router = router(split);
    Random random = new Random(seed);
    AtomicInteger reached = new AtomicInteger();
    while (reached.get() < calls && router.split().percentOf("v8") > 0 && proposed.isEmpty()) {
      String user = "user-" + random.nextInt(100_000);
      router
          .call(
              user,
              version -> {
                boolean trial = version.equals("v8");
                reached.addAndGet(trial ? 1 : 0);
                return random.nextDouble() < (trial ? trialFailures : mainFailures)
                    ? CompletableFuture.<String>failedFuture(new IllegalStateException("broken"))
                    : CompletableFuture.completedFuture(version);
              })
          .exceptionally(failure -> "failed");
    }
    return reached.get();
  }

  @ParameterizedTest
  @CsvSource({"0.08, 1", "0, 0"})
  void refusals_that_hit_both_versions_neither_hide_nor_cause_a_rollback(
      double failures, int rollbacks) {
    SplitRouter router = router(Split.all("v7").with("v8", 10));
    Random random = new Random(1);
    Exception refusal = RejectedException.limitExceeded("tenant");
    Exception broken = new IllegalStateException("broken");
    for (int i = 0; i < 30_000 && proposed.isEmpty(); i++) {
      boolean refused = random.nextDouble() < 0.1;
      router.call(
          "user-" + i,
          version ->
              refused || version.equals("v8") && random.nextDouble() < failures
                  ? CompletableFuture.failedFuture(refused ? refusal : broken)
                  : CompletableFuture.completedFuture(version));
      time.pass(10_000_000);
    }

    assertThat(proposed).hasSize(rollbacks);
  }

  @Test
  void a_version_that_fails_one_call_in_four_is_rolled_back_within_150_of_its_calls() {
    int slow = 0;
    for (double percent : new double[] {5, 50}) {
      for (int seed = 0; seed < 50; seed++) {
        proposed.clear();
        slow +=
            callsOfTrial(Split.all("v7").with("v8", percent), 0.25, 0, 1_000, seed) > 150 ? 1 : 0;
        assertThat(proposed).hasSize(1);
        assertThat(proposed.get(0).rolledBack()).containsExactly("v8");
      }
    }
    assertThat(slow).isLessThanOrEqualTo(1);
  }

  @Tag("slow")
  @Test
  void a_version_as_good_as_the_old_one_is_not_rolled_back() {
    for (int seed = 0; seed < 10; seed++) {
      callsOfTrial(Split.all("v7").with("v8", 10), 0.05, 0.05, 5_000, seed);
      assertThat(proposed).isEmpty();
    }
  }

  @Test
  void a_bad_version_is_found_although_its_share_grows_again_and_again() {
    SplitRouter router = router(Split.all("v7").with("v8", 5));
    Random random = new Random(1);
    int calls = 0;
    while (proposed.isEmpty() && calls < 10_000) {
      if (++calls % 100 == 0) {
        router.adopt(router.split().with("v8", 5 + calls / 10_000.0));
      }
      call(router, random, version -> version.equals("v8") && random.nextInt(4) == 0);
    }
    assertThat(calls).isLessThan(3_000);
  }

  @Test
  void a_change_that_overtakes_a_rollback_does_not_bring_the_version_back() {
    SplitRouter router = router(Split.all("v7").with("v8", 50));
    String user = userOfTrial(router);
    Random random = new Random(1);
    while (proposed.isEmpty()) {
      call(router, random, version -> version.equals("v8"));
    }

    router.adopt(router.split().with("v8", 60)); // made before the proposal was known

    assertThat(router.versionOf(user)).isEqualTo("v7");
    assertThat(proposed).hasSize(2).endsWith(router.split().without("v8"));

    router.adopt(proposed.get(1));
    router.adopt(router.split().allowing("v8").with("v8", 50));
    assertThat(router.versionOf(user)).isEqualTo("v8");
  }

  @Test
  void a_proposal_that_fails_affects_no_call() {
    SplitRouter router = router(Split.all("v7").with("v8", 50));
    router.onWorse(without -> {
      throw new IllegalStateException("the store is down");
    });

    for (int i = 0; i < 500; i++) {
      CompletableFuture<String> answer =
          router.call(
              "user-" + i,
              version ->
                  version.equals("v8")
                      ? CompletableFuture.<String>failedFuture(new IllegalStateException("broken"))
                      : CompletableFuture.completedFuture(version));
      assertThat(answer).isCompletedWithValue("v7");
    }
  }

  @Test
  void a_version_with_all_users_is_compared_with_the_answers_of_the_main_one() {
    assertThat(callsOfTrial(Split.all("v7").with("v8", 100), 0.9, 0, 1_000, 1)).isLessThan(150);
    for (int seed = 0; seed < 10; seed++) {
      proposed.clear();
      callsOfTrial(Split.all("v7").with("v8", 100), 0.05, 0.05, 5_000, seed);
      assertThat(proposed).isEmpty();
    }
  }

  private static void call(SplitRouter router, Random random, Predicate<String> fails) {
    router.call(
        "user-" + random.nextInt(100_000),
        version ->
            fails.test(version)
                ? CompletableFuture.<String>failedFuture(new IllegalStateException("broken"))
                : CompletableFuture.completedFuture(version));
  }

  @Test
  void a_user_keeps_the_same_version_and_never_notices_a_bad_one() {
    SplitRouter router = router(Split.all("v7").with("v8", 50));
    String user = userOfTrial(router);
    List<String> called = new ArrayList<>();
    String answer =
        router
            .call(
                user,
                version -> {
                  called.add(version);
                  return version.equals("v8")
                      ? CompletableFuture.<String>failedFuture(new IllegalStateException("broken"))
                      : CompletableFuture.completedFuture(version);
                })
            .join();

    assertThat(answer).isEqualTo("v7");
    assertThat(called).containsExactly("v8", "v7");
  }

  @Test
  void a_caller_never_goes_back_to_an_older_split() {
    Split first = Split.all("v7");
    Split second = first.with("v8", 50);
    SplitRouter router = router(first);
    router.adopt(second);
    router.adopt(first);

    assertThat(router.split()).isEqualTo(second);
  }

  @Test
  void a_slow_shadow_does_not_delay_callers_and_its_copies_are_dropped() {
    SplitRouter router =
        SplitRouter.builder(Split.all("v7").shadow("v9", 100))
            .executor(Runnable::run)
            .maxShadows(16)
            .build();
    AtomicInteger copies = new AtomicInteger();
    for (int i = 0; i < 100; i++) {
      CompletableFuture<String> answer =
          router.call(
              "user",
              version -> {
                if (version.equals("v9")) {
                  copies.incrementAndGet();
                  return new CompletableFuture<String>();
                }
                return CompletableFuture.completedFuture(version);
              });
      assertThat(answer).isCompletedWithValue("v7");
    }
    assertThat(copies.get()).isEqualTo(16);
    assertThat(router.measuredAs("ranker").figures())
        .anyMatch(f ->
            f.name().equals("resilience.split.shadows.dropped") && f.value().getAsDouble() == 84);
  }

  @Test
  void copies_continue_after_a_shadow_has_hung() {
    SplitRouter router =
        SplitRouter.builder(Split.all("v7").shadow("v9", 100))
            .clock(time)
            .executor(Runnable::run)
            .maxShadows(16)
            .build();
    AtomicInteger copies = new AtomicInteger();
    for (int i = 0; i < 200; i++) {
      boolean hangs = i < 100;
      router.call(
          "user",
          version -> {
            copies.addAndGet(version.equals("v9") ? 1 : 0);
            return version.equals("v9") && hangs
                ? new CompletableFuture<String>()
                : CompletableFuture.completedFuture(version);
          });
      time.pass(Duration.ofSeconds(1).toNanos());
    }
    assertThat(copies.get()).isGreaterThan(100);
  }

  /** A user whose calls belong to v8. */
  private static String userOfTrial(SplitRouter router) {
    String user = "user-";
    while (!router.versionOf(user).equals("v8")) {
      user += "1";
    }
    return user;
  }

  @Test
  void a_user_whose_requests_no_version_can_answer_does_not_roll_a_version_back() {
    SplitRouter router = router(Split.all("v7").with("v8", 10));
    String user = userOfTrial(router);
    for (int i = 0; i < 1_000; i++) {
      router.call(
          user, version -> CompletableFuture.failedFuture(new IllegalArgumentException("bad")));
      router.call("user-" + i, CompletableFuture::completedFuture);
    }
    assertThat(proposed).isEmpty();
  }

  @Test
  void a_version_that_hangs_is_rolled_back_although_callers_end_the_calls() {
    SplitRouter router = router(Split.all("v7").with("v8", 50));
    for (int i = 0; i < 200; i++) {
      CompletableFuture<String> answer =
          router.call(
              "user-" + i,
              version ->
                  version.equals("v8")
                      ? new CompletableFuture<String>()
                      : CompletableFuture.completedFuture(version));
      answer.completeExceptionally(new TimeoutException()); // As orTimeout does.
    }
    assertThat(proposed).hasSize(1);
  }

  @Test
  void a_faulty_listener_affects_no_call() {
    SplitRouter router =
        SplitRouter.builder(Split.all("v7"))
            .listener(
                new SplitRouter.Listener() {
                  @Override
                  public void onAssigned(String user, String version) {
                    throw new IllegalStateException("log is full");
                  }
                })
            .build();
    assertThat(router.call("user", CompletableFuture::completedFuture)).isCompletedWithValue("v7");
  }

  @Test
  void a_cancelled_call_cancels_the_work_and_says_nothing_about_the_version() {
    SplitRouter router = router(Split.all("v7").with("v8", 50));
    for (int i = 0; i < 1_000; i++) {
      CompletableFuture<String> work = new CompletableFuture<>();
      router.call("user-" + i, version -> work).cancel(true);
      assertThat(work).isCancelled();
    }
    assertThat(proposed).isEmpty();
  }

  @Test
  void what_the_main_version_throws_reaches_the_caller() {
    CompletableFuture<String> answer =
        router(Split.all("v7"))
            .call(
                "user",
                version -> {
                  throw new IllegalStateException("down");
                });

    assertThatThrownBy(answer::join).hasCauseInstanceOf(IllegalStateException.class);
  }

  @Test
  void calls_without_a_user_are_divided_as_well() {
    SplitRouter router = SplitRouter.of(Split.all("v7").with("v8", 5));
    int trials = 0;
    for (int i = 0; i < 10_000; i++) {
      trials += router.versionOf("").equals("v8") ? 1 : 0;
    }

    assertThat(trials).isBetween(350, 650);
  }

  @Test
  void each_shadow_gets_its_share_of_the_calls() {
    List<String> called = new ArrayList<>();

    router(Split.all("v7").shadow("v8", 100).shadow("v9", 100))
        .call(
            "user",
            version -> {
              called.add(version);
              return CompletableFuture.completedFuture(version);
            });

    assertThat(called).containsExactly("v7", "v8", "v9");
  }

  @Test
  void a_lost_connection_that_fails_calls_to_both_versions_rolls_nothing_back() {
    SplitRouter router = router(Split.all("v7").with("v8", 20));
    List<CompletableFuture<String>> sent = new ArrayList<>();
    for (int i = 0; i < 500; i++) {
      router.call(
          "user-" + i,
          version -> {
            sent.add(new CompletableFuture<>());
            return sent.get(sent.size() - 1);
          });
    }

    List.copyOf(sent).forEach(call -> call.completeExceptionally(new IllegalStateException()));
    sent.forEach(call -> call.complete("answer of the main version"));

    assertThat(sent).hasSizeGreaterThan(550);
    assertThat(proposed).isEmpty();
  }

  @Test
  void a_busy_user_who_begins_late_does_not_roll_a_good_version_back() {
    SplitRouter router = router(Split.all("v7").with("v8", 5));
    String busy = userOfTrial(router);
    Random random = new Random(1);
    RuntimeException broken = new IllegalStateException("broken");
    for (int i = 0; i < 60_000; i++) {
      router.call(
          i > 50_000 && i % 2 == 0 ? busy : "user-" + i,
          version ->
              random.nextInt(50) == 0
                  ? CompletableFuture.<String>failedFuture(broken)
                  : CompletableFuture.completedFuture(version));
    }

    assertThat(proposed).isEmpty();
  }

  @Test
  void a_version_that_uses_up_the_deadline_is_rolled_back() {
    SplitRouter router = router(Split.all("v7").with("v8", 10));
    for (int i = 0; i < 1_000; i++) {
      boolean onTrial = router.versionOf("user-" + i).equals("v8");
      router.call(
          "user-" + i,
          version ->
              onTrial
                  ? CompletableFuture.<String>failedFuture(
                      RejectedException.deadlineExceeded(version))
                  : CompletableFuture.completedFuture(version));
    }

    assertThat(proposed).hasSize(1);
  }

  @Test
  void a_shadow_that_hangs_takes_no_copies_from_another() {
    SplitRouter router =
        SplitRouter.builder(Split.all("v7").shadow("v8", 100).shadow("v9", 100))
            .executor(Runnable::run)
            .maxShadows(16)
            .build();
    AtomicInteger copies = new AtomicInteger();
    for (int i = 0; i < 100; i++) {
      router.call(
          "user",
          version -> {
            copies.addAndGet(version.equals("v9") ? 1 : 0);
            return version.equals("v8")
                ? new CompletableFuture<String>()
                : CompletableFuture.completedFuture(version);
          });
    }

    assertThat(copies).hasValue(100);
  }

  @Test
  void a_user_whom_a_limit_refuses_for_both_versions_does_not_roll_a_version_back() {
    SplitRouter router = router(Split.all("v7").with("v8", 10));
    String user = userOfTrial(router);
    for (int i = 0; i < 1_000; i++) {
      router.call(
          user, version -> CompletableFuture.failedFuture(RejectedException.limitExceeded(user)));
      router.call("user-" + i, CompletableFuture::completedFuture);
    }

    assertThat(proposed).isEmpty();
  }
}
