package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Users' code may throw, block or return null; only the affected component fails. Uses real
 * threads.
 */
class UsersCodeTest {
  private static final NodeId MASTER = NodeId.of("users-master");
  private static final TrainingOptions JOB = TrainingOptions.of("job", "v1", 2, 1);

  private final Environment node = environment(MASTER);
  private final Environment other = environment(NodeId.of("users-worker"));
  private final CountDownLatch never = new CountDownLatch(1);

  private static Environment environment(NodeId id) {
    return Environment.real(
        EnvironmentOptions.of(id, "users").withListen(new Address("127.0.0.1", 0)).insecure());
  }

  @AfterEach
  void close() {
    never.countDown();
    node.close();
    other.close();
  }

  private void block() {
    try {
      never.await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private TrainingMaster master(
      TrainingOptions options, Optimizer optimizer, TrainingListener listener) {
    return TrainingMaster.builder(node, options, optimizer)
        .initial(new float[4])
        .steps(40)
        .listener(listener)
        .open();
  }

  private void worker(
      TrainingOptions options,
      GradientFunction<Integer> function,
      Supplier<Optional<NodeId>> whoLeads) {
    other.transport().setPeer(MASTER, node.transport().address());
    TrainingWorker.builder(other, options, function, new Shards())
        .parameters(4)
        .master(whoLeads)
        .open();
  }

  private record Shards() implements BatchSource<Integer> {
    @Override
    public Integer batch(long epoch, long step, int shard, int shards) {
      return shard;
    }

    @Override
    public long stepsPerEpoch() {
      return 10;
    }
  }

  private static Loss toOne(float[] p, Integer batch, float[] sum, StepContext context) {
    sum[0] += p[0] - 1;
    return new Loss(1, 1);
  }

  private static void assertIsDone(TrainingMaster master) throws Exception {
    assertThat(master.report().get(30, TimeUnit.SECONDS).steps()).isEqualTo(40);
  }

  @Test
  void a_supplier_that_throws_errors_and_returns_null_is_asked_again() throws Exception {
    AtomicInteger asked = new AtomicInteger();
    TrainingMaster master = master(JOB, Optimizer.sgd(0.1), TrainingListener.NONE);
    worker(
        JOB,
        UsersCodeTest::toOne,
        () ->
            switch (asked.getAndIncrement()) {
              case 0 -> throw new AssertionError("no idea");
              case 1 -> null;
              default -> Optional.of(MASTER);
            });

    assertIsDone(master);
  }

  @Test
  void a_listener_that_throws_errors_hears_the_next_step_and_one_that_blocks_holds_up_nobody()
      throws Exception {
    AtomicInteger heard = new AtomicInteger();
    TrainingMaster master =
        master(
            JOB,
            Optimizer.sgd(0.1),
            new TrainingListener() {
              @Override
              public void onStep(StepStats stats) {
                heard.incrementAndGet();
                if (stats.step() == 20) {
                  block();
                }
                throw new StackOverflowError("too deep");
              }
            });
    worker(JOB, UsersCodeTest::toOne, () -> Optional.of(MASTER));

    assertIsDone(master);
    assertThat(heard).hasValue(21);
  }

  @Test
  void one_jobs_optimizer_gradient_and_supplier_that_block_leave_the_next_job_alone()
      throws Exception {
    TrainingOptions stuck = TrainingOptions.of("stuck", "v1", 2, 1);
    CountDownLatch begun = new CountDownLatch(1);
    master(stuck, Optimizer.sgd(0.1), TrainingListener.NONE);
    worker(
        stuck,
        (p, batch, sum, context) -> {
          begun.countDown();
          block();
          return Loss.NONE;
        },
        () -> Optional.of(MASTER));
    begun.await();

    TrainingMaster master = master(JOB, Optimizer.sgd(0.1), TrainingListener.NONE);
    worker(JOB, UsersCodeTest::toOne, () -> Optional.of(MASTER));

    assertIsDone(master);
  }

  /** An exception whose own methods fail. */
  private static final class Speechless extends RuntimeException {
    @Override
    public String toString() {
      throw new IllegalStateException("no words");
    }
  }

  @Test
  void a_failure_that_cannot_be_printed_is_named_by_its_class() {
    TrainingMaster master = master(JOB, Optimizer.sgd(0.1), TrainingListener.NONE);
    worker(
        JOB,
        (p, batch, sum, context) -> {
          throw new Speechless();
        },
        () -> Optional.of(MASTER));

    assertThatThrownBy(() -> master.report().get(30, TimeUnit.SECONDS))
        .hasRootCauseInstanceOf(TrainingException.class)
        .hasMessageContaining("of worker users-worker")
        .hasMessageContaining("Speechless");
  }

  @Test
  void what_hangs_on_the_report_may_wait_for_the_next_job() throws Exception {
    TrainingMaster master = master(JOB, Optimizer.sgd(0.1), TrainingListener.NONE);
    worker(JOB, UsersCodeTest::toOne, () -> Optional.of(MASTER));
    TrainingOptions second = TrainingOptions.of("second", "v1", 2, 1);

    long steps =
        master
            .report()
            .thenApply(report -> {
              TrainingMaster next = master(second, Optimizer.sgd(0.1), TrainingListener.NONE);
              worker(second, UsersCodeTest::toOne, () -> Optional.of(MASTER));
              return next.report().join().steps();
            })
            .get(30, TimeUnit.SECONDS);

    assertThat(steps).isEqualTo(40);
  }
}
