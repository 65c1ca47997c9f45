package io.quorate.benchmarks;

import io.quorate.consensus.bench.Disk;
import io.quorate.consensus.bench.IdleMember;
import io.quorate.consensus.bench.Load;
import io.quorate.consensus.bench.TlsCluster;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.ToDoubleFunction;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Prints the cost of an idle node beside other products: {@code IdleTable DIRECTORY EARLY_SECONDS
 * SECONDS [LATE_SECONDS]}. Each product has three JVMs with default settings. The products start
 * one after another, and are then observed together for SECONDS, twice: after the early rest, while
 * the JIT compiler still works, and after the late one, which is five minutes by default.
 */
public final class IdleTable {
  private static final int MEMBERS = 3;
  private static final int LATE_SECONDS = 300;
  private static final int FIRST_PORT = 25_900;
  private static final int PORTS_PER_PRODUCT = 10;
  private static final String NETTY =
      "netty-(buffer|codec-base|codec-compression|codec-http|common|handler|resolver|transport"
          + "|transport-classes-epoll|transport-native-unix-common)";

  /** In the order of their start. Those with short timeouts are last, since starts disturb them. */
  private enum Product {
    JVM("a JVM that only waits", "slf4j-api"),
    HAZELCAST("Hazelcast", "hazelcast"),
    JGROUPS("jgroups-raft, default timeout of 40 s", "jgroups|jgroups-raft"),
    QUORATE_TLS("Quorate with TLS", NETTY),
    QUORATE("Quorate", NETTY),
    JGROUPS_EQUAL("jgroups-raft, timeout of 300 ms", "jgroups|jgroups-raft");

    final String title;
    private final Pattern jars;

    Product(String title, String artifacts) {
      this.title = title;
      this.jars = Pattern.compile("(quorate-[a-z]+|slf4j-[a-z]+|" + artifacts + ")-\\d.*");
    }

    /** Leaves out the jars of other products, since the index of each jar takes heap. */
    String classPath() {
      return Arrays.stream(System.getProperty("java.class.path").split(File.pathSeparator))
          .filter(
              entry -> !entry.endsWith(".jar") || jars.matcher(new File(entry).getName()).matches())
          .collect(Collectors.joining(File.pathSeparator));
    }
  }

  private record Reading(
      double atSeconds, double cpuSeconds, long writtenBytes, long threads, long residentBytes) {}

  private record Window(Map<IdleProcess, Reading> before, Map<IdleProcess, Reading> after) {
    double rate(IdleProcess member, ToDoubleFunction<Reading> counter) {
      Reading first = before.get(member);
      Reading last = after.get(member);
      return (counter.applyAsDouble(last) - counter.applyAsDouble(first))
          / (last.atSeconds() - first.atSeconds());
    }
  }

  private final Map<Product, List<IdleProcess>> members = new EnumMap<>(Product.class);
  private final Map<Product, Double> readySeconds = new EnumMap<>(Product.class);

  private IdleTable() {}

  public static void main(String[] arguments) throws IOException, InterruptedException {
    Path directory = Path.of(arguments[0]).toAbsolutePath().resolve("idle-nodes");
    long earlySeconds = Long.parseLong(arguments[1]);
    long seconds = Long.parseLong(arguments[2]);
    long lateSeconds =
        arguments.length > 3
            ? Long.parseLong(arguments[3])
            : Math.max(LATE_SECONDS, earlySeconds + seconds);
    if (lateSeconds < earlySeconds + seconds) {
      throw new IllegalArgumentException(
          "LATE_SECONDS must be at least " + (earlySeconds + seconds) + ", was " + lateSeconds);
    }
    Disk.delete(directory);
    System.out.printf(
        Locale.ROOT,
        "`idle`: %d s after rests of %d and %d s, the highest of three nodes; load %.1f"
            + " before.%n%n",
        seconds,
        earlySeconds,
        lateSeconds,
        Load.loadAverage());
    IdleTable table = new IdleTable();
    try {
      for (Product product : Product.values()) {
        System.err.println("idle: starting " + product.title);
        table.start(product, Files.createDirectories(directory.resolve(product.name())));
      }
      Thread.sleep(1000 * earlySeconds);
      Window early = table.observe(seconds);
      Thread.sleep(1000 * (lateSeconds - earlySeconds - seconds));
      table.print(early, table.observe(seconds));
    } finally {
      table.members.values().forEach(three -> three.forEach(IdleProcess::close));
    }
    Disk.delete(directory);
  }

  /**
   * Times the start of the second and third member. The first is running by then: the peers wait
   * for seconds when they find nobody, and may form separate clusters when all start together.
   */
  private void start(Product product, Path directory) throws IOException {
    if (product == Product.QUORATE_TLS) {
      TlsCluster.prepare(directory, MEMBERS);
    }
    List<IdleProcess> three = new ArrayList<>();
    members.put(product, three);
    three.add(launch(product, directory, 0));
    three.get(0).answer();
    long begin = System.nanoTime();
    for (int number = 1; number < MEMBERS; number++) {
      three.add(launch(product, directory, number));
    }
    for (IdleProcess member : three.subList(1, MEMBERS)) {
      member.answer();
    }
    writeOnEach(three);
    readySeconds.put(product, (System.nanoTime() - begin) / 1e9);
  }

  private static IdleProcess launch(Product product, Path directory, int number)
      throws IOException {
    int port = FIRST_PORT + PORTS_PER_PRODUCT * product.ordinal();
    return new IdleProcess(
        ProductProcess.java(
            product.classPath(),
            IdleMember.class,
            product.name(),
            "" + directory,
            "" + port,
            "" + number),
        directory.resolve(number + ".log"));
  }

  private static void writeOnEach(List<IdleProcess> three) throws IOException {
    for (IdleProcess member : three) {
      member.ask(IdleMember.WRITE);
    }
    for (IdleProcess member : three) {
      member.answer();
    }
  }

  private Window observe(long seconds) throws IOException, InterruptedException {
    Map<IdleProcess, Reading> before = read();
    Thread.sleep(1000 * seconds);
    return new Window(before, read());
  }

  private Map<IdleProcess, Reading> read() throws IOException {
    Map<IdleProcess, Reading> readings = new HashMap<>();
    for (List<IdleProcess> three : members.values()) {
      for (IdleProcess member : three) {
        readings.put(
            member,
            new Reading(
                System.nanoTime() / 1e9,
                member.cpuSeconds(),
                member.writtenBytes(),
                member.threads(),
                member.residentBytes()));
      }
    }
    return readings;
  }

  private void print(Window early, Window late) throws IOException {
    // A cluster that has fallen apart would be cheap, and must not be reported.
    for (List<IdleProcess> three : members.values()) {
      writeOnEach(three);
    }
    System.out.println(
        "| | threads | live heap, MB | resident, MB | CPU, ms a second | the same, mean of three"
            + " | CPU while warming up | written to disk, kB a second | ready after, s |");
    System.out.println("| --- ".repeat(9) + "|");
    for (Product product : Product.values()) {
      List<IdleProcess> three = members.get(product);
      long heapBytes = 0;
      for (IdleProcess member : three) {
        member.ask(IdleMember.HEAP);
        heapBytes = Math.max(heapBytes, member.answer());
      }
      ToDoubleFunction<IdleProcess> cpu = member -> late.rate(member, Reading::cpuSeconds);
      System.out.printf(
          Locale.ROOT,
          "| %s | %.0f | %.1f | %.0f | %.1f | %.1f | %.1f | %.1f | %.1f |%n",
          product.title,
          highest(three, member -> late.after().get(member).threads()),
          heapBytes / 1e6,
          highest(three, member -> late.after().get(member).residentBytes()) / 1e6,
          highest(three, cpu) * 1e3,
          three.stream().mapToDouble(cpu).average().orElseThrow() * 1e3,
          highest(three, member -> early.rate(member, Reading::cpuSeconds)) * 1e3,
          highest(three, member -> late.rate(member, Reading::writtenBytes)) / 1e3,
          readySeconds.get(product));
    }
  }

  private static double highest(List<IdleProcess> three, ToDoubleFunction<IdleProcess> figure) {
    return three.stream().mapToDouble(figure).max().orElseThrow();
  }
}
