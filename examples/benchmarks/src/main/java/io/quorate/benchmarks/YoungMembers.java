package io.quorate.benchmarks;

import io.quorate.consensus.bench.Disk;
import io.quorate.consensus.bench.RaftMember;
import io.quorate.consensus.bench.TlsCluster;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.logging.Level;
import java.util.logging.Logger;

/**
 * Starts three new processes for each measurement. The first leader puts values for {@code
 * loadSeconds}, and then measures further puts. CPU time and allocation are those of its process.
 */
record YoungMembers(String product, Path directory, double loadSeconds)
    implements Workloads.Workload {
  private static final int FIRST_PORT = 25_750;
  private static final int PATIENCE_SECONDS = 120;

  /**
   * Runs one member until it is killed: {@code YoungMembers PRODUCT DIRECTORY NUMBER SECONDS
   * LOAD_SECONDS}.
   */
  public static void main(String[] arguments) throws Exception {
    Logger.getLogger("").setLevel(Level.OFF);
    Path directory = Path.of(arguments[1]);
    RaftMember member =
        RaftMember.start(arguments[0], directory, FIRST_PORT, Integer.parseInt(arguments[2]));
    while (!member.leads().getAsBoolean()) {
      Thread.sleep(20);
    }
    // Fails if another member has led before, so that only one puts values.
    Files.createFile(directory.resolve("leader"));
    SpeedRow row = Subject.YOUNG.rows().get(0);
    byte[] value = row.value();
    SplittableRandom random = new SplittableRandom(1);
    Supplier<CompletionStage<?>> put =
        () -> member.put().apply(Workloads.key(random.nextLong(Workloads.FEW_KEYS)), value);
    ClosedLoop.run(1, row.depth(), Double.parseDouble(arguments[4]), put);
    Outcome outcome = ClosedLoop.run(1, row.depth(), Double.parseDouble(arguments[3]), put);
    System.out.println(ProductMain.RESULT + outcome.encode());
    Thread.currentThread().join();
  }

  @Override
  public Outcome measure(SpeedRow row, double seconds) throws Exception {
    Path data = Files.createTempDirectory(directory, "members");
    TlsCluster.prepare(data, 3);
    List<Process> members = new ArrayList<>();
    CompletableFuture<Outcome> outcome = new CompletableFuture<>();
    try {
      for (int number = 0; number < 3; number++) {
        List<String> command =
            ProductProcess.java(
                YoungMembers.class,
                product,
                "" + data,
                "" + number,
                "" + seconds,
                "" + loadSeconds);
        Process member =
            new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
        members.add(member);
        new Thread(() -> await(member.inputReader(), outcome)).start();
      }
      return outcome.get(PATIENCE_SECONDS + (long) (loadSeconds + seconds), TimeUnit.SECONDS);
    } finally {
      members.forEach(member -> member.destroyForcibly().onExit().join());
      Disk.delete(data);
    }
  }

  private static void await(BufferedReader member, CompletableFuture<Outcome> outcome) {
    try {
      outcome.complete(ProductMain.readResult(member));
    } catch (IOException e) {
      outcome.completeExceptionally(e);
    }
  }
}
