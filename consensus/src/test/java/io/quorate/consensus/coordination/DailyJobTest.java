package io.quorate.consensus.coordination;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.core.Environment;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.Duration;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("slow")
class DailyJobTest extends SimCluster<Coordination> {
  private static final List<NodeId> IDS = ids("a", "b", "c");
  private static final ZoneId BERLIN = ZoneId.of("Europe/Berlin");

  /** The completed runs, in Berlin time. */
  private final List<String> runs = new ArrayList<>();

  private LocalTime time = LocalTime.of(3, 0);
  private ZoneId zone = BERLIN;
  private Consumer<DailyRun> job = run -> runs.add(run.due().toLocalDateTime().toString());

  /** The environment in which the last run began. */
  private Environment running;

  private boolean started;

  DailyJobTest() {
    super(Simulation.seeded(9));
    startAll(IDS, this::open);
  }

  private Coordination open(Environment environment) {
    connect(environment, IDS);
    Coordination shared = Coordination.open(Raft.open(environment), IDS);
    if (started) {
      join(shared);
    }
    return shared;
  }

  private void join(Coordination shared) {
    shared.daily(
        "reindex",
        time,
        zone,
        run -> {
          running = shared.all().environment();
          job.accept(run);
        });
  }

  /** Sets the clocks of all nodes, and starts the job on each. */
  private void startAt(String berlinTime) {
    setClocks(berlinTime);
    nodes.forEach(node -> join(node.service()));
    started = true;
    simulation.run(Duration.ofMinutes(1));
  }

  private void setClocks(String berlinTime) {
    long millis = LocalDateTime.parse(berlinTime).atZone(BERLIN).toInstant().toEpochMilli();
    for (SimNode<Coordination> node : nodes) {
      node.clock().jumpWall(Duration.ofMillis(millis - node.clock().wallMillis()));
    }
  }

  /** Simulates ten minutes from each of these times on, and skips the time between. */
  private void pass(String... berlinTimes) {
    for (String berlinTime : berlinTimes) {
      setClocks(berlinTime);
      simulation.run(Duration.ofMinutes(10));
    }
  }

  private void restartAllAt(String berlinTime) {
    nodes.forEach(SimNode::crash);
    setClocks(berlinTime);
    nodes.forEach(SimNode::restart);
    simulation.run(Duration.ofMinutes(10));
  }

  @Test
  void a_job_runs_once_a_day_in_the_whole_cluster() {
    startAt("2026-12-20T12:00");
    pass("2026-12-21T02:55", "2026-12-21T12:00", "2026-12-22T02:55", "2026-12-23T02:55");

    assertThat(runs).containsExactly("2026-12-21T03:00", "2026-12-22T03:00", "2026-12-23T03:00");
  }

  @Test
  void a_short_job_runs_once_though_clocks_differ() {
    startAt("2026-12-21T02:50");
    nodes.get(0).clock().jumpWall(Duration.ofMinutes(7));
    nodes.get(1).clock().jumpWall(Duration.ofMinutes(-7));
    simulation.run(Duration.ofMinutes(30));

    assertThat(runs).containsExactly("2026-12-21T03:00");
  }

  @Test
  void a_job_at_a_missing_hour_runs_that_day() {
    time = LocalTime.of(2, 30);
    startAt("2026-03-28T12:00");
    pass("2026-03-29T01:55", "2026-03-29T03:25", "2026-03-30T02:25");

    // On the 29th, 2:30 does not exist.
    assertThat(runs).containsExactly("2026-03-29T03:30", "2026-03-30T02:30");
  }

  @Test
  void a_job_at_a_repeated_hour_runs_once_that_day() {
    time = LocalTime.of(2, 30);
    startAt("2026-10-24T12:00");
    pass("2026-10-25T02:25");
    nodes.forEach(node -> node.clock().jumpWall(Duration.ofMinutes(50)));
    simulation.run(Duration.ofMinutes(10));
    pass("2026-10-26T02:25");

    assertThat(runs).containsExactly("2026-10-25T02:30", "2026-10-26T02:30");
  }

  @Test
  void a_run_missed_by_all_nodes_happens_once() {
    startAt("2026-12-20T12:00");
    restartAllAt("2026-12-23T08:00");

    assertThat(runs).containsExactly("2026-12-23T03:00");
  }

  @Test
  void a_run_is_repeated_if_its_process_dies_and_has_a_higher_token_then() {
    List<DailyRun> begun = new ArrayList<>();
    job =
        run -> {
          begun.add(run);
          if (begun.size() == 1) {
            // The process is suspended, and killed before the run has ended.
            simulation.takeTime(Duration.ofHours(2));
          }
          runs.add("done");
        };
    startAt("2026-12-21T02:59");
    simulation.runUntil(() -> !begun.isEmpty(), Duration.ofMinutes(5));
    String killed = String.valueOf(begun.get(0).fencingToken());
    nodes.forEach(SimNode::crash);
    nodes.forEach(SimNode::restart);
    simulation.run(Duration.ofMinutes(5));

    assertThat(begun).hasSize(2);
    assertThat(begun.get(1).fencingToken()).isGreaterThan(Long.parseLong(killed));
    assertThat(begun.get(1).due()).isEqualTo(begun.get(0).due());
  }

  @Test
  void a_run_is_not_repeated_at_once_if_its_process_closes_since_the_job_may_still_run() {
    List<Long> begunNanos = new ArrayList<>();
    job =
        run -> {
          begunNanos.add(simulation.nowNanos());
          if (begunNanos.size() == 1) {
            running.close();
          }
        };
    startAt("2026-12-21T02:59");
    simulation.run(Duration.ofMinutes(5));

    assertThat(begunNanos).hasSize(2);
    assertThat(begunNanos.get(1) - begunNanos.get(0)).isGreaterThan(9_000_000_000L);
  }

  @Test
  void a_job_that_fails_runs_again_on_the_next_day() {
    job =
        run -> {
          runs.add("tried " + run.due().toLocalDate());
          throw new IllegalStateException("the test's own failure");
        };
    startAt("2026-12-20T12:00");
    pass("2026-12-21T02:55", "2026-12-22T02:55");

    assertThat(runs).containsExactly("tried 2026-12-21", "tried 2026-12-22");
  }

  @Test
  void a_job_whose_time_was_changed_first_runs_at_its_next_time() {
    time = LocalTime.of(22, 0);
    startAt("2026-12-20T12:00");
    pass("2026-12-20T21:55");
    time = LocalTime.of(2, 0);
    restartAllAt("2026-12-21T10:00");
    pass("2026-12-22T01:55");
    time = LocalTime.of(5, 0);
    restartAllAt("2026-12-22T10:00");
    pass("2026-12-23T04:55");

    assertThat(runs).containsExactly("2026-12-20T22:00", "2026-12-22T02:00", "2026-12-23T05:00");
  }

  @Test
  void a_clock_that_was_far_ahead_does_not_stop_the_job() {
    startAt("2026-12-20T12:00");
    nodes.get(0).clock().jumpWall(Duration.ofDays(300));
    simulation.run(Duration.ofMinutes(5));
    runs.clear();
    pass("2026-12-21T02:55");

    assertThat(runs).contains("2026-12-21T03:00");
  }

  @Test
  void a_process_that_starts_with_a_clock_far_behind_runs_nothing() {
    startAt("2026-12-20T12:00");
    SimNode<Coordination> node = nodes.get(0);

    node.crash();
    node.clock().jumpWall(Duration.ofDays(-3_000));
    node.restart();
    simulation.run(Duration.ofMinutes(1));
    pass("2026-12-20T12:10");

    assertThat(runs).isEmpty();
  }

  /** The length of the outage decides which process reaches the new leader first. */
  @ParameterizedTest
  @ValueSource(ints = {20_000, 20_700, 21_400, 22_100, 22_800, 23_500, 24_200})
  void a_long_run_is_not_repeated_after_an_outage_of_the_group(int outageMillis) {
    job =
        run -> {
          runs.add("begun");
          simulation.takeTime(Duration.ofMinutes(2));
        };
    startAt("2026-12-21T02:59:10");
    assertThat(runs).hasSize(1);

    IDS.forEach(simulation.network()::isolate);
    simulation.run(Duration.ofMillis(outageMillis));
    simulation.network().heal();
    simulation.run(Duration.ofMinutes(3));

    assertThat(runs).hasSize(1);
  }

  @Test
  void a_job_may_have_the_longest_name() {
    setClocks("2026-12-21T02:58");
    nodes.get(0).service().daily("n".repeat(64), time, BERLIN, job);
    simulation.run(Duration.ofMinutes(3));

    assertThat(runs).containsExactly("2026-12-21T03:00");
  }

  @Test
  void a_run_that_a_missing_hour_moves_past_midnight_is_not_early() {
    // In Nuuk, 23:00 of 28 March is followed by midnight: 2:00 in Berlin, or 3:00 in summer time.
    setClocks("2026-03-29T01:58");
    nodes.get(0).service().daily("reindex", LocalTime.of(23, 30), ZoneId.of("America/Nuuk"), job);
    pass("2026-03-29T01:59");
    assertThat(runs).isEmpty();

    pass("2026-03-29T03:25");
    assertThat(runs).containsExactly("2026-03-29T00:30");
  }

  /** Starts a job whose first run takes {@code length}, and closes its process meanwhile. */
  private void closeDuringFirstRun(Duration length) {
    job =
        run -> {
          runs.add("begun");
          if (runs.size() == 1) {
            simulation.takeTime(length);
          }
        };
    startAt("2026-12-21T02:58");
    simulation.runUntil(() -> !runs.isEmpty(), Duration.ofMinutes(2));
    nodes.get(IDS.indexOf(running.self())).service().close();
    simulation.run(Duration.ofMinutes(3));
  }

  @Test
  void a_run_that_ends_while_its_process_closes_is_not_repeated() {
    closeDuringFirstRun(Duration.ofSeconds(20));

    assertThat(runs).hasSize(1);
  }

  @Test
  void a_run_that_fails_after_its_job_was_closed_is_repeated() {
    setClocks("2026-12-21T02:59");
    Registration first =
        nodes
            .get(0)
            .service()
            .daily(
                "reindex",
                time,
                BERLIN,
                run -> {
                  runs.add("broken");
                  simulation.takeTime(Duration.ofSeconds(5));
                  throw new IllegalStateException("the pool is closed");
                });
    simulation.runUntil(() -> !runs.isEmpty(), Duration.ofMinutes(2));

    first.close();
    join(nodes.get(1).service());
    simulation.run(Duration.ofMinutes(1));

    assertThat(runs).containsExactly("broken", "2026-12-21T03:00");
  }

  @Test
  void closing_does_not_wait_for_a_run_of_more_than_thirty_seconds() {
    closeDuringFirstRun(Duration.ofMinutes(2));

    assertThat(runs).hasSize(2);
  }

  @Test
  void a_job_whose_zone_was_changed_first_runs_at_its_next_time() {
    time = LocalTime.of(9, 0);
    startAt("2026-12-20T12:00");
    pass("2026-12-21T08:55");
    // 9:00 in Tokyo is 1:00 in Berlin.
    zone = ZoneId.of("Asia/Tokyo");
    restartAllAt("2026-12-22T04:00");
    pass("2026-12-23T00:55");

    assertThat(runs).containsExactly("2026-12-21T09:00", "2026-12-23T09:00");
  }

  @Test
  void a_backup_from_before_a_run_does_not_bring_that_run_back() {
    startAt("2026-12-20T12:00");
    Duration limit = Duration.ofMinutes(1);
    ByteArrayOutputStream backup = new ByteArrayOutputStream();
    simulation.await(nodes.get(0).service().all().backup(backup), limit);
    pass("2026-12-21T02:55");

    ByteArrayInputStream older = new ByteArrayInputStream(backup.toByteArray());
    simulation.await(nodes.get(0).service().all().restore(older), limit);
    restartAllAt("2026-12-21T06:00");
    pass("2026-12-22T02:55");

    assertThat(runs).containsExactly("2026-12-21T03:00", "2026-12-22T03:00");
  }

  private String metrics() throws IOException {
    StringBuilder out = new StringBuilder();
    ((MetricsRegistry) running.metrics()).writePrometheus(out);
    return out.toString();
  }

  @Test
  void a_run_that_fails_is_counted() throws IOException {
    job =
        run -> {
          throw new IllegalStateException("the database is down");
        };
    startAt("2026-12-21T02:55");
    pass("2026-12-21T02:58");

    assertThat(metrics()).contains("daily_job_runs_total{job=\"reindex\",result=\"failed\"} 1");
  }

  @Test
  void the_failure_of_a_run_is_still_reported_after_a_restart() {
    job =
        run -> {
          runs.add("begun");
          throw new IllegalStateException("the database is down");
        };
    startAt("2026-12-21T02:55");
    pass("2026-12-21T02:58");
    restartAllAt("2026-12-21T12:00");

    Report node =
        simulation.await(Admin.of(nodes.getFirst().environment()).report(), Duration.ofSeconds(10));
    assertThat(node.toString()).containsPattern("failed\\W+true");
    assertThat(runs).hasSize(1);
  }

  @Test
  void a_run_that_hangs_until_the_next_one_is_due_is_reported_once() throws IOException {
    job = run -> simulation.takeTime(Duration.ofDays(3));
    startAt("2026-12-21T02:55");
    pass("2026-12-21T02:58");
    assertThat(metrics()).contains("daily_job_overruns_total{job=\"reindex\"} 0");

    pass("2026-12-22T02:58");
    assertThat(metrics()).contains("daily_job_overruns_total{job=\"reindex\"} 1");
  }

  @Test
  void a_run_that_ends_during_an_outage_is_recorded_afterwards() {
    job =
        run -> {
          runs.add("begun");
          simulation.takeTime(Duration.ofMinutes(1));
        };
    startAt("2026-12-21T02:59:10");
    IDS.forEach(simulation.network()::isolate);
    simulation.run(Duration.ofSeconds(90));
    simulation.network().heal();
    simulation.run(Duration.ofMinutes(1));

    assertThat(runs).hasSize(1);
    DailyHistory history =
        new DailyHistory(
            nodes
                .get(0)
                .service()
                .all()
                .view(Codec.STRING.encode("daily/"), Codec.STRING, Codec.STRING),
            "reindex",
            BERLIN);
    LocalDateTime due = LocalDateTime.parse("2026-12-21T03:00");
    assertThat(simulation.await(history.last(due), Duration.ofMinutes(1))).contains(due);
  }
}
