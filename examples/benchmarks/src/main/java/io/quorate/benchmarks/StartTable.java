package io.quorate.benchmarks;

import io.quorate.consensus.bench.Disk;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.codec.Codec;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.spi.ToolProvider;

/**
 * Measures the time from the start of a JVM until its node has stored a first value, with and
 * without a class-data archive: {@code StartTable DIRECTORY ROUNDS}.
 */
public final class StartTable {
  private static final String NEEDED =
      "(.*(core|consensus|partitioning|resilience|benchmarks).target.classes|.*"
          + "(netty-(buffer|codec-base|common|handler|resolver|transport)|slf4j-(api|simple))"
          + "-[0-9][^/]*jar)";

  private final Path directory;
  private final String classPath;

  private StartTable(Path directory) throws IOException {
    this.directory = directory;
    this.classPath = jars(directory);
  }

  /** A node with one store. It prints a line when its first value is stored. */
  static final class Node {
    private Node() {}

    public static void main(String[] arguments) {
      try (Environment environment = Environment.local(Path.of(arguments[0]), "a").get(0)) {
        Raft raft = Raft.open(environment);
        ConsistentStore.open(raft, "map", List.of(environment.self()), Codec.STRING, Codec.STRING)
            .put("key", "value")
            .join();
        System.out.println("stored");
      }
    }
  }

  public static void main(String[] arguments) throws Exception {
    Path directory = Path.of(arguments[0]);
    Disk.delete(directory);
    StartTable table = new StartTable(Files.createDirectories(directory));
    Path archive = directory.resolve("node.jsa");
    table.millis("-XX:ArchiveClassesAtExit=" + archive);
    int rounds = Integer.parseInt(arguments[1]);
    long[] plain = new long[rounds];
    long[] archived = new long[rounds];
    for (int round = 0; round < rounds; round++) {
      plain[round] = table.millis("-Xshare:auto");
      archived[round] = table.millis("-XX:SharedArchiveFile=" + archive);
    }
    System.out.println("| a new JVM until its first put | median | maximum |");
    System.out.println("| --- | --- | --- |");
    print("without an archive", plain);
    print("with an archive", archived);
    Disk.delete(directory);
  }

  private static void print(String name, long[] millis) {
    Arrays.sort(millis);
    System.out.printf(
        "| %s | %d ms | %d ms |%n", name, millis[millis.length / 2], millis[millis.length - 1]);
  }

  /** Returns the class path of such a service. An archive needs jars, so folders are packed. */
  private static String jars(Path directory) throws IOException {
    List<String> jars = new ArrayList<>();
    for (String entry : System.getProperty("java.class.path").split(File.pathSeparator)) {
      if (entry.matches(NEEDED)) {
        jars.add(
            entry.endsWith(".jar") ? entry : pack(entry, directory.resolve(jars.size() + ".jar")));
      }
    }
    return String.join(File.pathSeparator, jars);
  }

  private static String pack(String folder, Path jar) throws IOException {
    ToolProvider tool = ToolProvider.findFirst("jar").orElseThrow();
    if (tool.run(System.out, System.err, "cf", jar.toString(), "-C", folder, "io") != 0) {
      throw new IOException("cannot pack " + folder);
    }
    return jar.toString();
  }

  private long millis(String flag) throws IOException, InterruptedException {
    Path data = directory.resolve("data");
    Path log = directory.resolve("log");
    Disk.delete(data);
    String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
    ProcessBuilder node =
        new ProcessBuilder(
            java, flag, "-Xlog:disable", "-cp", classPath, Node.class.getName(), data.toString());
    long begin = System.nanoTime();
    Process process = node.redirectError(log.toFile()).start();
    String line = process.inputReader().readLine();
    long millis = (System.nanoTime() - begin) / 1_000_000;
    if (process.waitFor() != 0 || !"stored".equals(line)) {
      throw new IOException("the node failed, see " + log);
    }
    return millis;
  }
}
