package io.quorate.examples.soak;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.process.Jvm;
import io.quorate.examples.Ports;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/**
 * Runs three {@link SoakNode}s with 128 MB of heap, each on a file system of 512 MiB, which only
 * root may mount. The processes b and c are killed in turn; a runs throughout, so that a leak
 * accumulates. The last sixth of the run is compared with the second. Logs are in {@code
 * target/soak}.
 */
@EnabledIfSystemProperty(named = "soak.minutes", matches = "\\d+")
class SoakTest {
  private static final long DISK_BYTES = 512L << 20;

  /** Each sixth of the run has one kill of b and one of c. */
  private static final int TURNS = 12;

  private static final Duration DOWNTIME = Duration.ofSeconds(5);

  private final Duration length = Duration.ofMinutes(Long.getLong("soak.minutes"));
  private final Path directory = Path.of("target", "soak").toAbsolutePath();
  private final List<String> addresses =
      Arrays.stream(Ports.free(3)).mapToObj(port -> "127.0.0.1:" + port).toList();
  private final Process[] processes = new Process[3];
  private final List<Path> mounted = new ArrayList<>();
  private final SoakLog log = new SoakLog();

  @AfterEach
  void stop() throws IOException, InterruptedException {
    for (Process process : processes) {
      if (process != null) {
        process.destroyForcibly().waitFor();
      }
    }
    for (Path disk : mounted) {
      run("umount", disk.toString());
    }
  }

  @Test
  @Timeout(value = 366, unit = TimeUnit.DAYS)
  void heap_disk_threads_and_latency_stay_level() throws IOException, InterruptedException {
    for (int node = 0; node < processes.length; node++) {
      Path disk = Files.createDirectories(directory.resolve(name(node)));
      run("mount", "-t", "tmpfs", "-o", "size=" + DISK_BYTES, "tmpfs", disk.toString());
      mounted.add(disk);
      Files.deleteIfExists(errors(node));
      start(node);
    }
    Duration turn = length.dividedBy(TURNS);
    for (int number = 0; number < TURNS; number++) {
      watchUntil(turn.multipliedBy(number).plus(turn.dividedBy(2)));
      int victim = 1 + number % 2;
      processes[victim].toHandle().destroyForcibly();
      processes[victim].waitFor();
      Thread.sleep(DOWNTIME.toMillis());
      start(victim);
      printProgress(new SoakLog.Window(log.elapsed().minus(turn), log.elapsed()));
    }
    watchUntil(length);
    judge();
  }

  private void printProgress(SoakLog.Window lately) {
    print("%d s: %d steps failed", lately.to().toSeconds(), log.failures().size());
    for (String name : log.names()) {
      print("  %-30s %9.1f", name, log.quantile(name, lately, 0.5));
    }
  }

  private void judge() throws IOException {
    SoftAssertions checks = new SoftAssertions();
    Duration sixth = length.dividedBy(6);
    SoakLog.Window early = new SoakLog.Window(sixth, sixth.multipliedBy(2));
    SoakLog.Window late = new SoakLog.Window(length.minus(sixth), length);
    print("%-32s %19s %19s", "median and 99th percentile", "second sixth", "last sixth");
    for (String name : log.names()) {
      double before = log.quantile(name, early, 0.5);
      double after = log.quantile(name, late, 0.5);
      print(
          "%-32s %9.1f %9.1f %9.1f %9.1f",
          name, before, log.quantile(name, early, 0.99), after, log.quantile(name, late, 0.99));
      // Other programs on the machine change the latency, but not the other figures.
      double allowed = name.startsWith("latency") ? 2 * before + 1 : 1.2 * before;
      checks.assertThat(after).as(name).isLessThanOrEqualTo(allowed);
    }
    List<String> failures = log.failures();
    Files.write(directory.resolve("failures.log"), failures);
    double disks = (double) log.writtenBytes() / DISK_BYTES;
    print("%d steps, %d failed; %.1f times the disk written", log.steps(), failures.size(), disks);
    checks.assertThat(log.names()).as("measured components").hasSize(3 * 3 + 8);
    checks.assertThat(failures).noneMatch(reason -> reason.matches(".*(full|space|memory).*"));
    checks.assertThat(failures.size()).as("failed steps").isLessThan((int) (log.steps() / 100));
    checks.assertThat(log.undelivered(length.minusMinutes(1))).as("lost messages").isEmpty();
    checks.assertThat(disks).as("disks written").isGreaterThan(length.toMinutes() / 6.0);
    checks.assertAll();
  }

  private void watchUntil(Duration time) throws IOException, InterruptedException {
    while (log.elapsed().compareTo(time) < 0) {
      Thread.sleep(1_000);
      for (int node = 0; node < processes.length; node++) {
        assertThat(processes[node].isAlive()).as("alive; see %s", errors(node)).isTrue();
        FileStore disk = Files.getFileStore(mounted.get(node));
        long usedBytes = disk.getTotalSpace() - disk.getUnallocatedSpace();
        log.add("disk of " + name(node) + ", MB", usedBytes / 1e6);
      }
    }
  }

  private void start(int node) throws IOException {
    ProcessBuilder builder =
        Jvm.quick("-Xmx128m", "-XX:+ExitOnOutOfMemoryError")
            .process(
                SoakNode.class,
                "" + node,
                mounted.get(node).toString(),
                "" + log.nextStep(name(node)));
    builder.command().addAll(addresses);
    ProcessBuilder.Redirect errors = ProcessBuilder.Redirect.appendTo(errors(node).toFile());
    processes[node] = builder.redirectError(errors).start();
    BufferedReader output = processes[node].inputReader(StandardCharsets.UTF_8);
    new Thread(() -> output.lines().forEach(line -> log.accept(name(node), line))).start();
  }

  private Path errors(int node) {
    return directory.resolve(name(node) + ".log");
  }

  private static String name(int node) {
    return SoakNode.MEMBERS.get(node).toString();
  }

  private static void print(String format, Object... arguments) {
    System.out.println(String.format(Locale.ROOT, format, arguments));
  }

  private static void run(String... command) throws IOException, InterruptedException {
    Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor()).as("%s: %s", command[0], output).isZero();
  }
}
