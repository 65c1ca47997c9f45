package io.quorate.life;

import static io.quorate.resilience.Retry.idempotent;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.store.WatchOptions;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.resilience.Guard;
import java.io.IOException;
import java.time.Duration;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A life runs the user's code, or reports why it has not. */
class UserCodeTest {
  private static final LifeOptions NO_STEPS = LifeOptions.defaults().withSteps(Set.of());

  private static ClusterLife<Cluster> lives(Consumer<Cluster> open) {
    return ClusterLife.<Cluster>of(
            cluster -> {
              open.accept(cluster);
              return cluster;
            },
            (cluster, random) ->
                cluster
                    .topics()
                    .create("news", TopicOptions.of(TopicKind.DURABLE))
                    .thenCompose(done -> cluster.topics().publish("news", Message.of("text"))),
            cluster -> CompletableFuture.allOf())
        .with(NO_STEPS);
  }

  private static ClusterLife.Outcome run(ClusterLife<?> lives, Step... steps) {
    return lives.run(ClusterLifeTest.plan(1, steps));
  }

  private static void subscribe(Cluster cluster, String topic, Subscriber subscriber) {
    cluster
        .ready()
        .thenCompose(ready -> cluster.topics().create(topic, TopicOptions.of(TopicKind.DURABLE)))
        .thenCompose(done ->
            cluster.topics().subscribe(topic, SubscribeOptions.group("readers"), subscriber));
  }

  @Test
  void a_subscriber_that_waits_fails_the_life_with_its_place() {
    var lives =
        lives(cluster ->
            subscribe(
                cluster,
                "news",
                delivery -> cluster.store("read", Codec.STRING, Codec.STRING).get("key").join()));
    assertThat(Lives.verdict(run(lives))).contains("must not wait for a future", "UserCodeTest");
  }

  @Test
  void an_open_that_waits_fails_the_life_with_its_place() {
    assertThat(Lives.verdict(run(lives(cluster -> cluster.ready().join()))))
        .contains("must not wait for a future", "UserCodeTest");
  }

  @Test
  @Tag("slow")
  void a_wait_for_a_plain_future_is_reported_instead_of_hanging() {
    assertThatThrownBy(() -> run(lives(cluster -> new CompletableFuture<>().join())))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContainingAll("blocks the simulation", "UserCodeTest");
  }

  @Test
  void a_subscriber_that_always_throws_fails_the_life() {
    var lives =
        lives(cluster ->
            subscribe(
                cluster,
                "news",
                delivery -> {
                  throw new IOException("no printer");
                }));
    assertThat(Lives.verdict(run(lives, Step.BURST, Step.PACKET_LOSS)))
        .contains("work: the subscriber \"news\" has failed in all", "no printer");
  }

  @Test
  void callbacks_that_never_ran_are_reported_and_the_next_day_runs_a_daily_job() {
    var lives =
        lives(cluster -> {
          subscribe(cluster, "news", delivery -> {});
          subscribe(cluster, "olds", delivery -> {});
          cluster.coordination().daily("bills", LocalTime.of(3, 0), ZoneOffset.UTC, run -> {});
        });
    String subscriber = "the subscriber \"olds\" was never called";
    assertThat(lives.gaps(run(lives).occurrences()))
        .containsExactly("the daily job \"bills\" was never called", subscriber);
    assertThat(lives.gaps(run(lives, Step.NEXT_DAY).occurrences())).containsExactly(subscriber);
  }

  @Test
  void a_watch_without_events_is_reported() {
    var lives = lives(cluster -> Notes.notes(cluster).watch(WatchOptions.key(1L), event -> {}));
    assertThat(lives.gaps(run(lives).occurrences()))
        .containsExactly("the listener \"watch of a store\" was never called");
  }

  @Test
  void skipped_invariants_and_missing_steps_are_reported() {
    var lives =
        CounterService.lives(true).with(NO_STEPS.withSteps(Set.of(Step.PAUSE, Step.DISASTER)));
    assertThat(lives.gaps(lives.run(ClusterLifeTest.plan(3, Step.DISASTER)).occurrences()))
        .hasSize(2)
        .anyMatch(gap -> gap.startsWith("the invariant was skipped in 1 of 1 lives"))
        .contains("steps that never took effect: pause");
  }

  @Test
  void options_reach_the_nodes_and_skip_seeds() {
    List<RaftOptions> seen = new ArrayList<>();
    RaftOptions raft = RaftOptions.defaults().withMaxCommandBytes(2_000_000);
    var lives =
        lives(cluster -> seen.add(cluster.raft().options()))
            .with(NO_STEPS.withCluster(node -> node.withRaft(raft)).withSkippedSeeds(Set.of(1L)));
    assertThat(lives.check(1, 2))
        .containsEntry(CoverageGaps.SKIPPED_SEED, 1)
        .containsEntry(CoverageGaps.CHECKED, 1);
    assertThat(seen).containsOnly(raft);
    assertThatThrownBy(() -> NO_STEPS.withLoad(Duration.ZERO, 1))
        .hasMessageContainingAll("requestInterval", "PT0S");
    assertThatThrownBy(() -> NO_STEPS.withLoad(Duration.ofSeconds(1), 0))
        .hasMessage("openRequests must be at least 1, was 0");
  }

  @Test
  void a_slow_service_gets_no_more_than_the_open_requests() {
    List<CompletableFuture<?>> requests = new ArrayList<>();
    run(
        ClusterLife.<Cluster>of(life ->
            new Notes(life) {
              @Override
              public CompletableFuture<?> work(Cluster cluster, RandomGenerator random) {
                CompletableFuture<?> endless = new CompletableFuture<>();
                if (life.seed() != 0) {
                  requests.add(endless);
                }
                return endless;
              }

              @Override
              public CompletableFuture<?> probe(Cluster cluster, RandomGenerator random) {
                return super.work(cluster, random);
              }
            }));
    assertThat(requests).hasSize(LifeOptions.defaults().openRequests());
  }

  private static Guard guard(Cluster cluster) {
    Environment node = cluster.environment();
    EventLoop loop = node.eventLoop("guard");
    return Guard.named("notes")
        .retry(idempotent(3))
        .time(node.clock()::monotonicNanos, (delay, task) -> loop.schedule(delay, task)::cancel)
        .seed(node.random("guard").nextLong())
        .build();
  }

  @Test
  void a_guard_on_virtual_time_retries_and_replays() {
    AtomicInteger retries = new AtomicInteger();
    ClusterLife<Guard> lives =
        ClusterLife.of(
            UserCodeTest::guard,
            (guard, random) ->
                guard.callAsync(attempt ->
                    attempt.number() == 1
                        ? CompletableFuture.<Integer>failedFuture(new RefusedException("busy"))
                        : CompletableFuture.completedFuture(retries.incrementAndGet())),
            guard -> CompletableFuture.allOf());
    ClusterLife.Outcome first = run(lives, Step.PAUSE);
    assertThat(first.violated()).as("%s", first.story()).isEmpty();
    assertThat(retries).hasPositiveValue();
    assertThat(run(lives, Step.PAUSE)).isEqualTo(first);
  }
}
