package io.quorate.examples.firstprograms;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.process.Jvm;
import io.quorate.core.scale.Scale;
import io.quorate.examples.JavaProcess;
import io.quorate.examples.Run;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the programs in another process, which must end by itself. Short programs share one. */
@Tag("slow")
class FirstProgramsTest {
  @TempDir static Path hostDirectory;
  private static ProgramHost host;

  @TempDir Path directory;

  @AfterAll
  static void requireEndOfHost() throws Exception {
    if (host != null && host.isAlive()) {
      host.requireEnd();
    }
  }

  @Test
  void the_counter_counts_on_whichever_node_is_asked() throws Exception {
    assertThat(run(Counter.class)).containsExactly("40", "42", "42");
  }

  @Test
  void the_flaky_dependency_is_asked_again_and_spared_while_it_is_down() throws Exception {
    List<String> lines = run(FlakyDependency.class);

    assertThat(lines).startsWith("sunny at attempt 3", "as yesterday").hasSize(3);
    int reached = Integer.parseInt(Run.find("(\\d+) of 1000 calls", lines.get(2)));
    assertThat(reached).isBetween(1, 500);
  }

  @Test
  void two_workers_find_the_line() throws Exception {
    assertThat(run(TwoWorkers.class)).containsExactly("y = 3.00 x + 1.00");
  }

  @Test
  void a_cluster_of_five_goes_on_without_two() throws Exception {
    assertThat(run(GrowingCluster.class)).containsExactly("5 members", "3 of 5 are left");
  }

  @Test
  void a_node_is_replaced_in_all_components_at_once() throws Exception {
    assertThat(run(OneList.class)).containsExactly("[a, c, d]", "London");
  }

  @Test
  void all_jobs_are_done_though_a_worker_dies() throws Exception {
    assertThat(run(JobQueue.class)).containsExactly("100 jobs done");
  }

  @Test
  void a_client_outside_gets_all_orders_though_its_member_ends() throws Exception {
    assertThat(run(OutsideClient.class)).containsExactly("100 orders");
  }

  @Test
  void a_short_history_is_replayed() throws Exception {
    assertThat(run(LongHistory.class, "3")).containsExactly("3000 events replayed");
  }

  @Tag("campaign")
  @Test
  void a_history_that_exceeds_the_heap_is_replayed() throws Exception {
    assertThat(runIn128Megabytes(LongHistory.class, "1000"))
        .containsExactly("1000000 events replayed");
  }

  @Test
  void a_reminder_is_not_early() throws Exception {
    assertThat(run(Reminders.class, "1")).containsExactly("call Ada, not early");
  }

  @Tag("campaign")
  @Test
  void a_million_reminders_wait_in_a_small_heap() throws Exception {
    assertThat(runIn128Megabytes(Reminders.class, "1000")).containsExactly("call Ada, not early");
  }

  @Test
  void stores_and_an_election_share_one_group() throws Exception {
    assertThat(run(OneStore.class)).containsExactly("v124", "80");
  }

  @Test
  void no_change_of_shared_settings_is_lost() throws Exception {
    assertThat(run(SharedSettings.class)).containsExactly("30 changes");
  }

  @Test
  void jobs_share_the_gpus_of_all_processes() throws Exception {
    assertThat(run(SharedGpus.class)).containsExactly("20 jobs done, at most 4 GPUs in use");
  }

  @Test
  void processes_share_a_quota_and_a_daily_job() throws Exception {
    assertThat(run(SharedQuota.class)).containsExactly("100 calls", "the daily job ran");
  }

  @Test
  void a_small_load_is_counted_and_exported() throws Exception {
    assertThat(run(NightlyLoad.class, "12345")).containsExactly("12345 profiles", "12345 exported");
  }

  @Tag("campaign")
  @Test
  void many_profiles_are_counted_and_exported() throws Exception {
    String count = Integer.toString(Scale.of(150_000, 1_000_000));
    assertThat(run(List.of(), NightlyLoad.class, count))
        .containsExactly(count + " profiles", count + " exported");
  }

  @ParameterizedTest
  @ValueSource(
      classes = {
        Counter.class,
        FlakyDependency.class,
        TwoWorkers.class,
        GrowingCluster.class,
        JobQueue.class,
        LongHistory.class,
        NightlyLoad.class,
        OneList.class,
        OneStore.class,
        OutsideClient.class,
        Reminders.class,
        SharedGpus.class,
        SharedQuota.class,
        SharedSettings.class
      })
  void each_program_has_less_than_40_lines(Class<?> program) throws IOException {
    assertThat(Files.readAllLines(JavaProcess.sourceOf(program))).hasSizeBetween(10, 39);
  }

  /** The output of {@code program}; its files are deleted after the last test. */
  private List<String> run(Class<?> program, String... arguments) throws Exception {
    if (host == null || !host.isAlive()) {
      host = new ProgramHost(hostDirectory);
    }
    return host.run(program, arguments);
  }

  private List<String> runIn128Megabytes(Class<?> program, String argument) throws Exception {
    Process process =
        Jvm.of("-Xmx128m", "-Djava.io.tmpdir=" + directory)
            .process(program, argument)
            .redirectOutput(directory.resolve("output").toFile())
            .redirectError(directory.resolve("errors").toFile())
            .start();
    try {
      boolean succeeded = process.waitFor(5, TimeUnit.MINUTES) && process.exitValue() == 0;
      assertThat(succeeded).as(Files.readString(directory.resolve("errors"))).isTrue();
      return Files.readAllLines(directory.resolve("output"));
    } finally {
      process.destroyForcibly();
    }
  }

  private List<String> run(List<String> options, Class<?> program, String... arguments)
      throws Exception {
    return JavaProcess.run(directory, options, program, arguments);
  }
}
