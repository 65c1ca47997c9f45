package io.quorate.pytorch;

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
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A master and three workers are killed at random moments, and the job ends in the same bits. */
@Tag("campaign")
class KilledProcessTest {
  private static final int WORKERS = 3;
  private static final int KILLS = Scale.of(3, 20);

  /** The processes of a job. The master is the first. */
  private static final class Job implements AutoCloseable {
    private final String network;
    private final Path directory;
    private final String address;
    private final ErrorLogs errors;
    private final List<Process> processes = new ArrayList<>();
    private int term;

    Job(String network, Path directory) throws IOException {
      this.network = network;
      this.directory = directory;
      errors = new ErrorLogs(directory);
      address = "127.0.0.1:" + StablePorts.free(1)[0];
      for (int i = 0; i <= WORKERS; i++) {
        processes.add(start(i));
      }
    }

    private Process start(int index) throws IOException {
      String id = index == 0 ? NetworkProcess.MASTER : "w" + index;
      String data = directory.resolve(id).toString();
      return errors.start(
          id,
          Jvm.quick("-Xmx256m")
              .process(NetworkProcess.class, network, id, data, address, String.valueOf(++term)));
    }

    /** Kills a process after a while, and starts it again. */
    void kill(int index, int afterMillis) throws Exception {
      processes.get(index).waitFor(afterMillis, TimeUnit.MILLISECONDS);
      processes.get(index).destroyForcibly().waitFor();
      processes.set(index, start(index));
    }

    String digest() throws IOException {
      return String.valueOf(
          new BufferedReader(
                  new InputStreamReader(processes.get(0).getInputStream(), StandardCharsets.UTF_8))
              .readLine());
    }

    @Override
    public void close() {
      processes.forEach(process -> process.destroyForcibly().onExit().join());
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"convolutional", "transformer"})
  void kills_leave_the_digest_as_it_is(String network, @TempDir Path directory) throws Exception {
    String expected;
    try (Job job = new Job(network, directory.resolve("undisturbed"))) {
      expected = job.digest();
      assertThat(expected).as(job.errors::text).matches("digest [0-9a-f]{64}");
    }

    SplittableRandom random = new SplittableRandom(1);
    try (Job job = new Job(network, directory.resolve("killed"))) {
      for (int kill = 0; kill < KILLS; kill++) {
        // Even a few kills include the master.
        job.kill(kill == 1 ? 0 : random.nextInt(WORKERS + 1), random.nextInt(3_000));
      }
      assertThat(job.digest()).as(job.errors::text).isEqualTo(expected);
    }
  }
}
