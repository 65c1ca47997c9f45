package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.TrainingModel;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A failed run begins again once all its running nodes have reopened it. */
@Tag("slow")
class FailedRunRetryTest {
  @AutoClose private final OperatedStores shop = new OperatedStores(5);
  private final NightlyTrainers job = new NightlyTrainers(shop);

  private CompletableFuture<TrainingModel> reopen(String node) {
    shop.restart(node);
    return job.open(node, 1);
  }

  @Test
  void two_trainers_that_restart_in_turn_retry_without_a_lost_machine() {
    job.isBroken = true;
    for (var model : Stream.of("n3", "n4", "n5").map(node -> job.open(node, 1)).toList()) {
      assertThatThrownBy(() -> shop.await(model)).hasCauseInstanceOf(TrainingException.class);
    }
    job.isBroken = false;
    shop.node("n5").kill();
    shop.run(120);

    CompletableFuture<TrainingModel> early = reopen("n3");
    shop.run(15);
    CompletableFuture<TrainingModel> late = reopen("n4");

    assertThat(shop.await(early).step()).isEqualTo(2);
    assertThat(shop.await(late).step()).isEqualTo(2);
  }
}
