package io.quorate.benchmarks;

import io.quorate.consensus.bench.Disk;
import io.quorate.consensus.bench.RaftMember;
import io.quorate.consensus.bench.TlsCluster;
import java.io.BufferedReader;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.logging.Level;
import java.util.logging.Logger;

/**
 * Three members, each in a process of its own. The leader's process makes the puts, and reports its
 * own CPU time and allocation.
 */
final class MemberProcesses implements WorkloadFactory.Workload, AutoCloseable {
  /** The system property that shifts all ports, so that two builds can run at once. */
  static final String PORT_OFFSET = "port-offset";

  private static final int FIRST_PORT = 25_750 + Integer.getInteger(PORT_OFFSET, 0);
  private static final int PORTS_PER_PRODUCT = 10;
  private static final int MAX_ATTEMPTS = 3_000;
  private static final int YOUNG_SECONDS = 8;
  private static final String FOLLOWS = "follows";

  private final Path data;
  private final List<Process> members = new ArrayList<>();

  MemberProcesses(BenchmarkSubject subject, String product, Path directory) throws IOException {
    data = Files.createTempDirectory(directory, "members");
    TlsCluster.prepare(data, 3);
    int port = FIRST_PORT + PORTS_PER_PRODUCT * subject.products.indexOf(product);
    for (int number = 0; number < 3; number++) {
      List<String> command =
          ProductProcess.java(MemberProcesses.class, product, "" + data, "" + port, "" + number);
      members.add(
          new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start());
    }
  }

  /** Starts new processes for each measurement, which follows eight seconds of load. */
  static WorkloadFactory.Workload young(String product, Path directory) {
    return (row, seconds) -> {
      try (MemberProcesses members =
          new MemberProcesses(BenchmarkSubject.YOUNG, product, directory)) {
        members.measure(row, YOUNG_SECONDS);
        return members.measure(row, seconds);
      }
    };
  }

  /** Runs one member until its input ends: {@code PRODUCT DIRECTORY FIRST_PORT NUMBER}. */
  public static void main(String[] arguments) {
    Logger.getLogger("").setLevel(Level.OFF);
    try {
      serve(
          RaftMember.start(
              arguments[0],
              Path.of(arguments[1]),
              Integer.parseInt(arguments[2]),
              Integer.parseInt(arguments[3])));
    } catch (Exception e) {
      e.printStackTrace();
      System.exit(1);
    }
    System.exit(0);
  }

  private static void serve(RaftMember member) throws Exception {
    SplittableRandom random = new SplittableRandom(1);
    BufferedReader in =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = in.readLine(); line != null; line = in.readLine()) {
      if (!member.leads().getAsBoolean()) {
        System.out.println(FOLLOWS);
        continue;
      }
      String[] words = line.split(" ");
      SpeedRow row =
          new SpeedRow(SpeedRow.What.PUT, Integer.parseInt(words[0]), Integer.parseInt(words[1]));
      byte[] value = row.value();
      SpeedMeasurement outcome =
          ClosedLoop.run(
              1,
              row.depth(),
              Double.parseDouble(words[2]),
              () ->
                  member
                      .put()
                      .apply(
                          WorkloadFactory.key(random.nextLong(WorkloadFactory.FEW_KEYS)), value));
      System.out.println(ProductMain.RESULT + outcome.encode());
    }
  }

  @Override
  public SpeedMeasurement measure(SpeedRow row, double seconds)
      throws IOException, InterruptedException {
    for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      Process member = members.get(attempt % members.size());
      member.outputWriter().write(row.valueBytes() + " " + row.depth() + " " + seconds + "\n");
      member.outputWriter().flush();
      Optional<SpeedMeasurement> outcome = answer(member.inputReader());
      if (outcome.isPresent()) {
        return outcome.get();
      }
      Thread.sleep(20);
    }
    throw new IOException("the members in " + data + " have elected no leader");
  }

  private static Optional<SpeedMeasurement> answer(BufferedReader out) throws IOException {
    for (String line = out.readLine(); line != null; line = out.readLine()) {
      if (line.equals(FOLLOWS)) {
        return Optional.empty();
      } else if (line.startsWith(ProductMain.RESULT)) {
        return Optional.of(SpeedMeasurement.decode(line.substring(ProductMain.RESULT.length())));
      }
    }
    throw new EOFException("a member has ended without a result");
  }

  @Override
  public void close() {
    members.forEach(member -> member.destroyForcibly().onExit().join());
    Disk.delete(data);
  }
}
