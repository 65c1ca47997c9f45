package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.RefusedException;
import io.quorate.core.scale.Scale;
import io.quorate.core.sim.DiskOptions;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongFunction;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Ordinary deployments, in which every call and every command must succeed in bounded time.
 *
 * <p>Random lives are short, have equal nodes, and excuse requests that fail during faults. These
 * lives are scripted, and have at most one kind of fault. In each, the operator performs a rolling
 * upgrade, a backup under load, a restore into a new cluster, and the replacement of a node. {@link
 * Deployment} has the time limits.
 *
 * <p>All nodes run the present code, so the upgrade tests only the procedure. Sizes are scaled
 * down: a small memory budget stands for the heap, and many small files on a slow disk stand for
 * large checkpoints.
 */
@Tag("slow")
class DeploymentsTest {
  private static void check(LongFunction<Deployment<?>> deployment) {
    Scale.forEachSeed(1, 3, seed -> deployment.apply(seed).check());
  }

  @Test
  void a_laptop_keeps_its_model_and_purges_expired_keys() {
    check(LaptopDeployment::new);
  }

  @Test
  void a_changing_number_of_large_nodes_trains_beside_small_voters() {
    check(UnequalNodesDeployment::new);
  }

  @Test
  void slow_rollouts_change_a_job_and_let_locked_work_finish() {
    check(SlowRolloutDeployment::new);
  }

  @Test
  void large_checkpoints_and_closed_stores_hinder_no_operation() {
    check(OldAndLargeDeployment::new);
  }

  @Test
  void three_regions_answer_after_idle_times_and_rejected_commands() {
    check(ThreeRegionsDeployment::new);
  }

  @Test
  void a_refused_request_fails_a_deployment() {
    assertThatThrownBy(answering(CompletableFuture.failedFuture(new RefusedException("no")))::check)
        .hasMessageContaining("a request on n1 has failed");
  }

  @Test
  void an_unanswered_request_fails_a_deployment() {
    assertThatThrownBy(answering(new CompletableFuture<>())::check)
        .hasMessageContaining("a request on n1 has not ended");
  }

  private static Deployment<Void> answering(CompletableFuture<Void> answer) {
    return new Deployment<>(1, 1, DiskOptions.defaults()) {
      @Override
      CompletableFuture<Void> open(Cluster cluster) {
        return cluster.ready();
      }

      @Override
      void live() {
        load("a request", Duration.ofSeconds(1), service -> answer);
        simulation.run(Duration.ofMillis(1_500));
      }
    };
  }
}
