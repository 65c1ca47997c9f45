package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.replication.training.TrainingModel;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A node that differs from its run waits for a limited time, except in a deployment. */
@Tag("slow")
class BadNightTest {
  private static final List<String> TRAINERS = List.of("n1", "n2");
  private static final List<String> ALL = List.of("n1", "n2", "n3");
  private static final int TIMEOUT_SECONDS = (int) NightlyTrainers.STEP_TIMEOUT.toSeconds();

  private final OperatedStores shop = new OperatedStores(3);
  private final NightlyTrainers job = new NightlyTrainers(shop);

  @AfterEach
  void close() {
    shop.close();
  }

  @Test
  void a_night_whose_nodes_differ_fails_with_the_cause_and_the_next_one_trains() {
    job.train(TRAINERS, 1);
    CompletableFuture<TrainingModel> first = job.open("n1", 2);
    shop.run(2);
    job.rate = 2;
    CompletableFuture<TrainingModel> second = job.open("n2", 2);
    shop.run(2 * TIMEOUT_SECONDS);

    for (CompletableFuture<TrainingModel> model : List.of(first, second)) {
      assertThat(model).isDone();
      assertThatThrownBy(model::join).hasMessageContaining("node n1 has the settings");
    }
    assertThat(job.train(TRAINERS, 3)).containsExactly(4, 3);
    assertThat(shop.page("n1", "/health").status()).isEqualTo(200);
  }

  /** Begins night 2 while only n2 has the new rate. Returns the model of n1. */
  private CompletableFuture<TrainingModel> beginNightDuringADeployment() {
    job.acceptsOtherSettings = true;
    job.train(TRAINERS, 1);
    CompletableFuture<TrainingModel> outdated = job.open("n1", 2);
    shop.run(2);
    job.rate = 2;
    job.open("n2", 2);
    shop.run(3 * TIMEOUT_SECONDS);
    assertThat(outdated).isNotDone();
    return outdated;
  }

  @Test
  void a_night_that_accepts_other_settings_outlasts_a_slow_deployment() {
    beginNightDuringADeployment();
    shop.restart("n1");

    assertThat(shop.await(job.open("n1", 2)).parameters()).startsWith(4f, 2f);
  }

  @Test
  void the_wait_for_a_deployment_ends_when_another_node_opens_the_next_night() {
    CompletableFuture<TrainingModel> outdated = beginNightDuringADeployment();
    shop.restart("n2");
    CompletableFuture<TrainingModel> next = job.open("n2", 3);
    shop.run(2 * TIMEOUT_SECONDS);

    assertThat(outdated).isCompletedExceptionally();
    shop.await(job.open("n1", 3));
    assertThat(shop.await(next).parameters()).startsWith(4f, 3f);
  }

  @Test
  void a_restarted_node_waits_for_any_time_and_only_its_health_fails() {
    job.steps = 20;
    TRAINERS.forEach(node -> job.open(node, 1));
    shop.run(10);
    job.rate = 2;
    shop.restart("n2");
    CompletableFuture<TrainingModel> model = job.open("n2", 1);
    shop.run(TIMEOUT_SECONDS - 10);
    assertThat(shop.page("n2", "/health").status()).isEqualTo(200);

    shop.run(3 * TIMEOUT_SECONDS);
    assertThat(model).isNotDone();
    assertThat(shop.page("n2", "/health").body())
        .contains("ranker has been waiting", "the settings");
    assertThat(shop.page("n2", "/ready").status()).isEqualTo(200);
    assertThat(shop.page("n3", "/health").status()).isEqualTo(200);
  }

  @Test
  void a_canary_keeps_waiting_beside_a_run_that_takes_steps_without_a_checkpoint() {
    job.train(ALL, 1);
    job.steps = 1_000;
    job.checkpointEvery = 1_000;
    job.rate = 2;
    CompletableFuture<TrainingModel> canary = job.open("n1", 2);
    shop.run(2);
    job.rate = 1;
    job.open("n2", 2);
    job.open("n3", 2);
    shop.run(3 * TIMEOUT_SECONDS);

    assertThat(canary).isNotDone();
    assertThat(shop.page("n1", "/health").status()).isEqualTo(200);
  }

  @Test
  void a_node_that_awaits_the_next_run_is_healthy_while_the_active_run_takes_steps() {
    job.steps = 1_000;
    job.checkpointEvery = 1_000;
    ALL.forEach(node -> job.open(node, 1));
    shop.run(10);
    shop.restart("n1");
    CompletableFuture<TrainingModel> early = job.open("n1", 2);
    shop.run(2 * TIMEOUT_SECONDS);

    assertThat(early).isNotDone();
    assertThat(shop.page("n1", "/health").status()).isEqualTo(200);
  }

  @Test
  void health_reports_a_long_wait_for_a_run_until_that_run_begins() {
    job.train(TRAINERS, 1);
    CompletableFuture<TrainingModel> early = job.open("n1", 2);
    shop.run(TIMEOUT_SECONDS + 5);
    assertThat(shop.page("n1", "/health").status()).isEqualTo(503);

    shop.await(job.open("n2", 2));
    shop.await(early);
    assertThat(shop.page("n1", "/health").status()).isEqualTo(200);
  }
}
