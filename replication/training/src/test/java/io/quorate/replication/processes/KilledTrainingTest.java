package io.quorate.replication.processes;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.process.ErrorLogs;
import io.quorate.core.process.Jvm;
import io.quorate.core.process.StablePorts;
import io.quorate.core.scale.Scale;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Goal T2, with real processes, sockets and disks: master and workers are killed at random moments,
 * also while a checkpoint is written, and the job ends in the same bits.
 */
@Tag("campaign")
class KilledTrainingTest {
  private static final int KILLS = 3;
  private static final int WORKERS = 2;

  private static String expected;

  /** One job's processes. */
  private static final class Job implements AutoCloseable {
    private final Path place;
    private final String address;
    private final ErrorLogs errors;
    private final List<Process> workers = new ArrayList<>();
    private Process master;
    private int term;

    Job(Path directory) throws IOException {
      place = directory;
      errors = new ErrorLogs(directory);
      address = "127.0.0.1:" + StablePorts.free(1)[0];
      startMaster();
      for (int i = 0; i < WORKERS; i++) {
        workers.add(start("w" + i, ""));
      }
    }

    private void startMaster() throws IOException {
      master = start(TrainingProcess.MASTER, String.valueOf(++term));
    }

    private Process start(String id, String argument) throws IOException {
      String data = place.resolve(id).toString();
      return errors.start(
          id, Jvm.quick("-Xmx128m").process(TrainingProcess.class, id, data, address, argument));
    }

    /** Kills one of them after a while, and starts it again. */
    void kill(SplittableRandom random) throws Exception {
      master.waitFor(100 + random.nextInt(1_200), TimeUnit.MILLISECONDS);
      if (random.nextInt(3) > 0) {
        master.destroyForcibly().waitFor();
        startMaster();
      } else {
        int victim = random.nextInt(WORKERS);
        workers.get(victim).destroyForcibly().waitFor();
        workers.set(victim, start("w" + victim, ""));
      }
    }

    String digest() throws IOException {
      BufferedReader out =
          new BufferedReader(
              new InputStreamReader(master.getInputStream(), StandardCharsets.UTF_8));
      return String.valueOf(out.readLine());
    }

    @Override
    public void close() {
      master.destroyForcibly().onExit().join();
      workers.forEach(worker -> worker.destroyForcibly().onExit().join());
    }
  }

  @BeforeAll
  static void undisturbed(@TempDir Path directory) throws IOException {
    try (Job job = new Job(directory)) {
      expected = job.digest();
      assertThat(expected).as(job.errors::text).matches("digest [0-9a-f]{64}");
    }
  }

  static LongStream seeds() {
    return Scale.seeds(0, 1, 10);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void whoever_is_killed_and_when_the_job_ends_in_the_same_bits(long seed, @TempDir Path directory)
      throws Exception {
    SplittableRandom random = new SplittableRandom(seed);
    try (Job job = new Job(directory)) {
      for (int kill = 0; kill < KILLS; kill++) {
        job.kill(random);
      }

      assertThat(job.digest()).as(job.errors::text).isEqualTo(expected);
    }
  }
}
