package io.quorate.examples.conditions;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import java.time.Duration;
import java.util.EnumSet;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

/** The controls: each check fails for a workload with the fault that the check looks for. */
class ChecksTest {
  @Test
  void a_sound_workload_passes_all_checks() {
    Findings findings = run(EchoWorkload::new, Condition.FAR, Condition.NARROW);

    assertThat(findings.failures()).isEmpty();
    assertThat(findings.made()).containsAll(EnumSet.complementOf(EnumSet.of(Check.SILENCE)));
  }

  @Test
  void a_check_that_was_not_made_does_not_pass() {
    Findings findings = run(EchoWorkload::new, Condition.BLOCKED);

    assertThat(findings.summary()).startsWith("ok   s-p-b-");
  }

  @Test
  void a_condition_that_does_not_apply_is_shown_as_such() {
    assertThat(run(EchoWorkload::new, Condition.FULL_DISK).summary()).isEqualTo("n/a");
  }

  @Test
  void a_store_that_acknowledges_a_write_and_drops_it_fails_safety() {
    assertThat(run(DroppedWrite::new, Condition.BLOCKED).failures()).containsKey(Check.SAFETY);
  }

  @Test
  void an_undeclared_round_trip_fails_latency() {
    assertThat(run(ExtraTrip::new, Condition.FAR).failures()).containsOnlyKeys(Check.LATENCY);
  }

  @Test
  void an_operation_that_never_ends_fails_progress() {
    assertThat(run(Hanging::new, Condition.FAR).failures()).containsOnlyKeys(Check.PROGRESS);
  }

  @Test
  void a_fixed_deadline_below_the_round_trip_fails_progress() {
    assertThat(run(Impatient::new, Condition.FAR).failures()).containsOnlyKeys(Check.PROGRESS);
  }

  @Test
  void a_transfer_that_leaves_its_link_idle_fails_progress() {
    assertThat(run(SlowTransfer::new, Condition.NARROW).failures())
        .containsOnlyKeys(Check.PROGRESS);
  }

  @Test
  void resending_after_a_fixed_time_fails_waste() {
    assertThat(run(Resending::new, Condition.FAR).failures()).containsOnlyKeys(Check.WASTE);
  }

  @Test
  void a_job_that_is_repeated_without_a_fault_fails_waste() {
    assertThat(run(Repeating::new, Condition.BLOCKED).failures()).containsOnlyKeys(Check.WASTE);
  }

  @Test
  void a_large_queue_fails_bounds() {
    assertThat(run(LargeQueue::new, Condition.FAR).failures()).containsOnlyKeys(Check.BOUNDS);
  }

  @Test
  void a_large_file_without_live_data_fails_rest() {
    assertThat(run(DeadFile::new, Condition.NARROW).failures()).containsOnlyKeys(Check.REST);
  }

  @Test
  void a_warning_without_a_fault_fails_silence() {
    Assumptions.assumeTrue(LoggerFactory.getLogger(Noisy.class).isWarnEnabled());

    assertThat(run(Noisy::new, Condition.FAR).failures()).containsOnlyKeys(Check.SILENCE);
  }

  private static Findings run(Function<Cluster, Workload> workload, Condition... conditions) {
    return Cell.of(new Component("control", workload), conditions).run();
  }

  private static final class DroppedWrite extends ConsistentStoreWorkload {
    private int writes;

    DroppedWrite(Cluster cluster) {
      super(cluster, false);
    }

    @Override
    CompletableFuture<?> put(NodeId node, String key, byte[] value) {
      if (++writes == 10) {
        return CompletableFuture.completedFuture(0L);
      }
      return super.put(node, key, value);
    }
  }

  private static final class ExtraTrip extends EchoWorkload {
    ExtraTrip(Cluster cluster) {
      super(cluster);
    }

    @Override
    CompletableFuture<?> operate(int number) {
      return echo(new byte[1]).thenCompose(first -> echo(new byte[1]));
    }
  }

  private static final class Hanging extends EchoWorkload {
    Hanging(Cluster cluster) {
      super(cluster);
    }

    @Override
    CompletableFuture<?> operate(int number) {
      return new CompletableFuture<Void>();
    }
  }

  private static final class Impatient extends EchoWorkload {
    Impatient(Cluster cluster) {
      super(cluster);
    }

    @Override
    CompletableFuture<?> operate(int number) {
      return cluster.when("answer", echo(new byte[1])::isDone, Duration.ofMillis(200));
    }
  }

  private static final class SlowTransfer extends EchoWorkload implements Workload.Bulk {
    SlowTransfer(Cluster cluster) {
      super(cluster);
    }

    /** Sends one small chunk at a time, so the link is idle while each answer returns. */
    @Override
    public Transfer beginTransfer() {
      CompletableFuture<Void> sent = CompletableFuture.completedFuture(null);
      for (int chunk = 0; chunk < 500; chunk++) {
        sent = sent.thenCompose(previous -> echo(new byte[1_000]));
      }
      CompletableFuture<Boolean> arrived = sent.thenApply(last -> true);
      return new Transfer(500_000, () -> arrived);
    }
  }

  private static final class Resending extends EchoWorkload {
    Resending(Cluster cluster) {
      super(cluster);
    }

    @Override
    CompletableFuture<?> operate(int number) {
      CompletableFuture<Void> answer = echo(new byte[1_000]);
      for (int resend = 1; resend <= 10; resend++) {
        cluster.sim().at(Duration.ofMillis(30L * resend), () -> resendUnless(answer.isDone()));
      }
      return answer;
    }

    private void resendUnless(boolean answered) {
      if (!answered) {
        echo(new byte[1_000]);
      }
    }
  }

  private static final class Repeating extends EchoWorkload {
    Repeating(Cluster cluster) {
      super(cluster);
    }

    @Override
    OptionalInt repeatedJobs() {
      return OptionalInt.of(1);
    }
  }

  private static final class LargeQueue extends EchoWorkload {
    LargeQueue(Cluster cluster) {
      super(cluster);
    }

    @Override
    long reservedBytes() {
      return 57L << 20;
    }
  }

  private static final class DeadFile extends EchoWorkload {
    DeadFile(Cluster cluster) {
      super(cluster);
    }

    @Override
    int fileBytes() {
      return 65 << 20;
    }
  }

  private static final class Noisy extends EchoWorkload {
    Noisy(Cluster cluster) {
      super(cluster);
    }

    @Override
    CompletableFuture<?> operate(int number) {
      LoggerFactory.getLogger(Noisy.class).warn("the answer may be late");
      return super.operate(number);
    }
  }
}
