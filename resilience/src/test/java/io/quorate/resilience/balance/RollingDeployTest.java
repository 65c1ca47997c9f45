package io.quorate.resilience.balance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.resilience.Outcome;
import io.quorate.resilience.Tried;
import io.quorate.resilience.balance.LoadBalancer.State;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

class RollingDeployTest {
  private static final long SECOND = 1_000_000_000;

  private final Simulation simulation = new Simulation(1).withServers(5);
  private final LoadBalancer<Server> balancer = simulation.balancer(Policy.peakEwma());
  private final List<String> deployed = new ArrayList<>();

  private RollingDeploy<Server> deploy(
      Function<Server, CompletionStage<?>> redeploy, RollingDeploy.Options options) {
    return new RollingDeploy<>(balancer, redeploy, options, simulation.time);
  }

  /** Takes 3 s, in which the server refuses whatever reaches it. */
  private CompletableFuture<Void> restart(Server server) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    deployed.add(server.name);
    server.crashed = true;
    simulation.time.after(
        3 * SECOND,
        () -> {
          server.crashed = false;
          done.complete(null);
        });
    return done;
  }

  @Test
  void a_deploy_under_load_fails_no_call_and_takes_one_replica_at_a_time() {
    List<Long> out = new ArrayList<>();
    CompletableFuture<Void> result =
        deploy(this::restart, RollingDeploy.Options.defaults()).run(simulation.servers);

    for (int second = 0; second < 90; second++) {
      simulation.run(balancer, Simulation.rate(0.6, 5), 1);
      out.add(
          balancer.stats().replicas().stream()
              .filter(replica -> replica.state() == State.DRAINING)
              .count());
    }
    simulation.settle();

    assertThat(result).isCompleted();
    assertThat(deployed).containsExactly("s0", "s1", "s2", "s3", "s4");
    assertThat(out).contains(1L).allMatch(count -> count <= 1);
    assertThat(simulation.requests()).isGreaterThan(100_000);
    assertThat(simulation.failed()).isZero();
  }

  @Test
  void a_replica_that_failed_long_ago_and_has_had_no_call_since_may_take_over() {
    Simulation pair = new Simulation(1).withServers(2);
    LoadBalancer<Server> two = pair.balancer(Policy.roundRobin());
    pair.servers.get(1).crashed = true;
    pair.run(two, Simulation.rate(0.2, 2), 1).settle();
    RollingDeploy<Server> deploy =
        new RollingDeploy<>(two, server -> new CompletableFuture<>(), RollingDeploy.Options.defaults(), pair.time);

    assertThat(deploy.run(pair.servers.subList(0, 1))).isCompletedExceptionally();
    pair.time.runFor(3_600 * SECOND);
    assertThat(deploy.run(pair.servers.subList(0, 1))).isNotDone();
  }

  @Test
  void control_the_same_restarts_without_a_drain_do_fail_calls() {
    simulation.time.after(SECOND, () -> restart(simulation.servers.get(0)));

    simulation.run(balancer, Simulation.rate(0.6, 5), 10).settle();

    assertThat(simulation.failed()).isPositive();
  }

  @Test
  void a_replica_that_cannot_be_redeployed_stops_the_deploy_and_stays_drained() {
    CompletableFuture<Void> result =
        deploy(
                server ->
                    server.name.equals("s1")
                        ? CompletableFuture.failedFuture(new IllegalStateException("no image"))
                        : restart(server),
                RollingDeploy.Options.defaults())
            .run(simulation.servers);

    simulation.time.runFor(60 * SECOND);

    assertThatThrownBy(result::join).hasRootCauseMessage("no image");
    assertThat(deployed).containsExactly("s0");
    assertThat(balancer.state(simulation.servers.get(1))).contains(State.DRAINING);
    assertThat(balancer.state(simulation.servers.get(2))).contains(State.AVAILABLE);
  }

  @Test
  void a_replica_that_is_not_well_after_its_redeployment_stops_the_deploy() {
    CompletableFuture<Void> result =
        deploy(this::restart, RollingDeploy.Options.defaults()).run(simulation.servers);
    simulation.time.after(10 * SECOND, () -> balancer.setHealthy(simulation.servers.get(0), false));

    simulation.time.runFor(60 * SECOND);

    assertThatThrownBy(result::join).hasMessageContaining("UNHEALTHY");
    assertThat(deployed).containsExactly("s0");
  }

  @Test
  void calls_that_never_end_delay_a_deploy_no_longer_than_the_drain_timeout() {
    simulation.servers.get(0).lost = true;
    while (balancer.stats().replicas().get(0).inFlight() == 0) {
      balancer.pick(0, Tried.none(), simulation.time.getAsLong());
    }
    CompletableFuture<Void> result =
        deploy(this::restart, RollingDeploy.Options.defaults())
            .run(simulation.servers.subList(0, 1));

    simulation.time.runFor(29 * SECOND);
    assertThat(deployed).isEmpty();
    simulation.time.runFor(2 * SECOND);
    assertThat(deployed).containsExactly("s0");
    simulation.time.runFor(20 * SECOND);
    assertThat(result).isCompleted();
  }

  @Test
  void a_redeployment_that_never_ends_fails_the_deploy_in_time() {
    CompletableFuture<Void> result =
        deploy(server -> new CompletableFuture<>(), RollingDeploy.Options.defaults())
            .run(simulation.servers);

    simulation.time.runFor(301 * SECOND);

    assertThatThrownBy(result::join).hasMessageContaining("not redeployed within PT5M");
    assertThat(simulation.time.pending()).isZero();
  }

  @Test
  void the_last_available_replica_is_never_taken_out() {
    for (int i = 1; i < 5; i++) {
      balancer.setHealthy(simulation.servers.get(i), false);
    }

    CompletableFuture<Void> result =
        deploy(this::restart, RollingDeploy.Options.defaults()).run(simulation.servers);

    assertThatThrownBy(result::join).hasMessageContaining("no other replica");
    assertThat(deployed).isEmpty();
  }

  @Test
  void a_redeployment_that_throws_or_returns_null_fails_the_deploy() {
    Function<Server, CompletionStage<?>> throwing =
        server -> {
          throw new IllegalStateException("broken");
        };
    for (Function<Server, CompletionStage<?>> broken :
        List.<Function<Server, CompletionStage<?>>>of(throwing, server -> null)) {
      CompletableFuture<Void> result =
          deploy(broken, RollingDeploy.Options.defaults()).run(simulation.servers);

      assertThat(result).isCompletedExceptionally();
      balancer.undrain(simulation.servers.get(0));
    }
  }

  @Test
  void health_checks_may_take_their_time_to_see_a_restarted_replica_up() {
    Server first = simulation.servers.get(0);
    CompletableFuture<Void> result =
        deploy(this::restart, RollingDeploy.Options.defaults())
            .run(simulation.servers.subList(0, 2));
    simulation.time.runFor(SECOND);
    balancer.setHealthy(first, false);

    simulation.time.runFor(60 * SECOND);
    assertThat(deployed).containsExactly("s0");
    assertThat(result).isNotDone();
    balancer.setHealthy(first, true);
    simulation.time.runFor(30 * SECOND);

    assertThat(deployed).containsExactly("s0", "s1");
    assertThat(result).isCompleted();
  }

  @Test
  void a_replica_that_never_gets_well_stops_the_deploy_in_time() {
    CompletableFuture<Void> result =
        deploy(this::restart, RollingDeploy.Options.defaults()).run(simulation.servers);
    simulation.time.runFor(SECOND);
    balancer.setHealthy(simulation.servers.get(0), false);

    simulation.time.runFor(310 * SECOND);

    assertThatThrownBy(result::join).hasMessageContaining("UNHEALTHY");
    assertThat(deployed).containsExactly("s0");
    assertThat(simulation.time.pending()).isZero();
  }

  @Test
  void a_slow_start_after_a_quick_restart_does_not_stop_the_deploy() {
    assertThat(deployWithProbes(20 * SECOND, Duration.ofSeconds(10))).isCompleted();
    assertThat(deployed).containsExactly("a", "b");
  }

  @Test
  void a_version_that_passes_no_probe_reaches_one_replica_even_with_a_short_soak() {
    CompletableFuture<Void> result = deployWithProbes(3_600 * SECOND, Duration.ofSeconds(1));

    assertThat(deployed).containsExactly("a");
    assertThatThrownBy(() -> result.getNow(null)).hasMessageContaining("UNHEALTHY");
  }

  /** Each replica restarts at once, and then fails its probes for {@code startNanos}. */
  private CompletableFuture<Void> deployWithProbes(long startNanos, Duration soak) {
    List<String> starting = new ArrayList<>();
    Function<String, CompletionStage<?>> restart =
        target -> {
          deployed.add(target);
          starting.add(target);
          simulation.time.after(startNanos, () -> starting.remove(target));
          return CompletableFuture.completedFuture(null);
        };
    try (LoadBalancer<String> probed =
        LoadBalancer.<String>builder()
            .time(simulation.time, simulation.time)
            .health(
                (target, nanos) -> CompletableFuture.completedFuture(!starting.contains(target)),
                HealthChecker.Options.defaults())
            .build(List.of(Replica.of("a"), Replica.of("b")))) {
      simulation.time.runFor(10 * SECOND);
      var options = new RollingDeploy.Options(Duration.ofSeconds(30), Duration.ofMinutes(1), soak);
      CompletableFuture<Void> result =
          new RollingDeploy<>(probed, restart, options, simulation.time).run(List.of("a", "b"));
      simulation.time.runFor(120 * SECOND);
      return result;
    }
  }

  @Test
  void a_replica_may_come_back_under_another_address() {
    List<String> targets = new ArrayList<>(List.of("a1", "b1", "c1"));
    LoadBalancer<String> moving =
        LoadBalancer.<String>builder()
            .time(simulation.time, simulation.time)
            .resolver(Resolver.of(() -> List.copyOf(targets)), Duration.ofSeconds(2))
            .build();

    CompletableFuture<Void> result =
        new RollingDeploy<String>(
                moving,
                old -> {
                  targets.set(targets.indexOf(old), old.charAt(0) + "2");
                  return CompletableFuture.completedFuture(null);
                },
                RollingDeploy.Options.defaults(),
                simulation.time)
            .run(List.of("a1", "b1", "c1"));
    simulation.time.runFor(60 * SECOND);

    assertThat(result).isCompleted();
    assertThat(moving.stats().replicas())
        .extracting(stats -> stats.replica().target())
        .containsExactly("a2", "b2", "c2");
    moving.close();
  }

  @Test
  void cancelling_stops_before_the_next_replica() {
    CompletableFuture<Void> result =
        deploy(this::restart, RollingDeploy.Options.defaults()).run(simulation.servers);
    simulation.time.runFor(SECOND);

    result.cancel(false);
    simulation.time.runFor(60 * SECOND);

    assertThat(deployed).containsExactly("s0");
    assertThat(balancer.state(simulation.servers.get(0))).contains(State.AVAILABLE);
  }

  @Test
  void cancelling_a_drain_brings_the_replica_back() {
    LoadBalancer<String> gpus =
        LoadBalancer.<String>builder()
            .time(simulation.time, simulation.time)
            .build(List.of(Replica.of("gpu0"), Replica.of("gpu1")));
    List<Long> calls = new ArrayList<>();
    for (int i = 0; i < 4; i++) {
      calls.add(gpus.pick(0, Tried.none(), simulation.time.getAsLong()));
    }
    CompletableFuture<Void> result =
        new RollingDeploy<String>(
                gpus,
                gpu -> CompletableFuture.failedFuture(new AssertionError("not cancelled")),
                RollingDeploy.Options.defaults(),
                simulation.time)
            .run(List.of("gpu0", "gpu1"));
    simulation.time.runFor(SECOND);
    assertThat(gpus.state("gpu0")).contains(State.DRAINING);

    result.cancel(false);

    assertThat(gpus.state("gpu0").orElseThrow()).isNotEqualTo(State.DRAINING);
    calls.forEach(call -> gpus.done(call, Outcome.SUCCESS, simulation.time.getAsLong()));
  }

  @Test
  void nonsense_is_refused() {
    assertThatThrownBy(
            () -> new RollingDeploy.Options(Duration.ZERO, Duration.ofSeconds(1), Duration.ZERO))
        .hasMessageContaining("drainTimeout");
  }
}
