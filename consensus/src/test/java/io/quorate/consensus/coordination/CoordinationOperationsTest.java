package io.quorate.consensus.coordination;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.catalog.NodeObserver;
import io.quorate.consensus.election.DistributedLock;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Report;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.core.status.ClusterSurvey;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The actions that operators send to a coordination and to its membership. */
class CoordinationOperationsTest {
  private static final NodeId A = NodeId.of("a");
  private static final NodeId B = NodeId.of("b");
  private static final Duration SECOND = Duration.ofSeconds(1);
  private static final Duration MINUTE = Duration.ofMinutes(1);

  private final Simulation simulation =
      Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private final Environment environment = simulation.environment(A);
  private final Coordination shared = Coordination.open(Raft.open(environment), List.of(A));

  @AfterEach
  void close() {
    simulation.close();
  }

  private <T> T await(CompletableFuture<T> future) {
    return simulation.await(future, MINUTE);
  }

  private Report act(String kind, String action, Report arguments) {
    Report request = arguments.with("kind", kind).with("name", Coordination.GROUP);
    return await(Admin.of(environment).ask(A, action, request, MINUTE));
  }

  private List<Report> rows(String action) {
    return act("coordination", action, Report.EMPTY).reports("rows");
  }

  @Test
  void a_lock_is_shown_with_its_holder_and_its_waiting_callers() {
    assertThat(await(shared.lock("bills").acquire(MINUTE))).isPresent();
    shared.lock("bills").acquire(MINUTE);
    simulation.run(SECOND);

    assertThat(rows("locks"))
        .containsExactly(Report.of("lock", "lock/bills").with("holder", "a").with("waiting", 1));
    assertThat(act("coordination", "holder", Report.of("lock", "lock/bills")).text("holder"))
        .isEqualTo("a");
  }

  @Test
  void a_lock_is_released_only_from_the_named_holder_and_is_free_after_its_time_to_live() {
    DistributedLock.Held held = await(shared.lock("bills").acquire(MINUTE)).orElseThrow();
    Report lock = Report.of("lock", "lock/bills").with("operator", "ops");
    assertThatThrownBy(() -> act("coordination", "release", lock.with("holder", "b")))
        .hasMessageContaining("no longer holds");

    Report released = act("coordination", "release", lock.with("holder", "a"));
    assertThat(await(shared.lock("bills").tryAcquire())).isEmpty();
    simulation.run(SECOND.plusMillis(released.number("freeInMillis")));
    assertThat(held.isHeld()).isFalse();
    assertThat(await(shared.lock("bills").tryAcquire())).isPresent();
  }

  @Test
  void a_limit_is_shown_with_its_taken_permits_and_waiting_processes() {
    SharedLimit limit = shared.limit("mail", 10, MINUTE);
    assertThat(await(limit.acquire(10, MINUTE))).isTrue();
    limit.acquire(5, MINUTE);
    simulation.run(SECOND);

    assertThat(rows("limits"))
        .containsExactly(
            Report.of("limit", "mail")
                .with("period", "PT1M")
                .with("permits", 10)
                .with("taken", 10)
                .with("waiting", 1));
  }

  @Test
  void a_daily_job_is_shown_as_new_until_its_first_run() {
    shared.daily("index", LocalTime.NOON, ZoneOffset.UTC, run -> {});
    simulation.run(MINUTE);
    assertThat(rows("jobs")).map(row -> row.flag("neverRan")).containsExactly(true);

    simulation.node(A).clock().jumpWall(Duration.ofDays(1));
    simulation.run(MINUTE);
    assertThat(rows("jobs")).map(row -> row.flag("neverRan")).containsExactly(false);
  }

  @Test
  void a_backup_has_stores_counters_and_training_jobs_but_no_locks_or_daily_runs() {
    ConsistentStore<String, String> all =
        shared.all().view(new byte[0], Codec.STRING, Codec.STRING);
    List<String> keys =
        List.of("store/s/k", "counter/c", "catalog/job/j", "owner/lock/l", "daily/d");
    keys.forEach(key -> await(all.put(key, "old")));
    Operable operations = new CoordinationOperations(shared.all(), new OpenJobs(environment));
    ByteArrayOutputStream backup = new ByteArrayOutputStream();
    assertThat(await(operations.backup(backup, Report.EMPTY))).isEqualTo(3);
    keys.forEach(key -> await(all.delete(key)));

    await(operations.restore(new ByteArrayInputStream(backup.toByteArray()), Report.EMPTY));
    assertThat(keys)
        .filteredOn(key -> await(all.get(key)).isPresent())
        .isEqualTo(keys.subList(0, 3));
  }

  @Test
  void nodes_are_added_replaced_and_removed() {
    NodeId c = NodeId.of("c");
    Coordination.open(Raft.open(simulation.environment(B)), List.of());
    Coordination.open(Raft.open(simulation.environment(c)), List.of());
    Report timeout = Report.of("millis", MINUTE.toMillis());

    act("list", "add", timeout.with("node", "b"));
    assertThat(await(shared.nodes().current())).containsExactly(A, B);
    act(
        "list",
        "replace",
        timeout
            .with("node", "b")
            .with("successor", "c")
            .with("address", SimNode.addressOf(c).toString()));
    assertThat(await(shared.nodes().current())).containsExactly(A, c);
    act("list", "remove", timeout.with("node", "c"));
    assertThatThrownBy(() -> act("list", "remove", timeout.with("node", "a")))
        .hasMessageContaining("the last node cannot be removed");
  }

  @Test
  void only_the_first_of_two_concurrent_releases_succeeds() {
    assertThat(await(shared.lock("bills").acquire(MINUTE))).isPresent();
    Operable operations = new CoordinationOperations(shared.all(), new OpenJobs(environment));
    Report lock = Report.of("lock", "lock/bills").with("holder", "a");
    CompletableFuture<Report> first = operations.act("release", lock);
    CompletableFuture<Report> second = operations.act("release", lock);

    assertThat(await(first).number("freeInMillis")).isPositive();
    assertThatThrownBy(() -> await(second)).hasMessageContaining("no longer holds");
  }

  @Test
  void a_table_that_is_cut_short_says_so() {
    ConsistentStore<String, String> jobs =
        shared.all().view(Codec.STRING.encode("daily/"), Codec.STRING, Codec.STRING);
    assertThat(act("coordination", "jobs", Report.EMPTY).flag("more")).isFalse();
    await(
        FutureCombinators.each(
            IntStream.range(0, 5_001).boxed().toList(),
            i -> jobs.put("job" + i, "2026-01-01T12:00")));

    Report table = act("coordination", "jobs", Report.EMPTY);
    assertThat(table.reports("rows")).hasSize(5_000);
    assertThat(table.flag("more")).isTrue();
  }

  @Test
  void only_the_first_thousand_stores_are_shown_but_later_ones_work() {
    IntStream.range(0, 1_000).forEach(i -> shared.store("s" + i, Codec.STRING, Codec.STRING));
    ConsistentStore<String, String> hidden = shared.store("hidden", Codec.STRING, Codec.STRING);
    await(hidden.put("key", "value"));
    NodeObserver observer = new NodeObserver(environment, Admin.of(environment));
    ClusterSurvey survey = await(observer.survey(List.of(A), "view"));

    assertThat(survey.node("a").part(new ComponentId("view", "s999"))).isPresent();
    assertThat(survey.node("a").part(new ComponentId("view", "hidden"))).isEmpty();
    assertThat(await(hidden.get("key"))).isPresent();
  }

  @ParameterizedTest
  @ValueSource(strings = {"coordination", "list"})
  void an_unknown_action_is_refused_by_name(String kind) {
    assertThatThrownBy(() -> act(kind, "shuffle", Report.of("node", "a")))
        .hasRootCauseInstanceOf(RefusedException.class)
        .hasMessageContainingAll("a " + kind + " has no action", "shuffle");
  }
}
