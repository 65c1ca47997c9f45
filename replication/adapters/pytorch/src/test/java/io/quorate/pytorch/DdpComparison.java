package io.quorate.pytorch;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.StringJoiner;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Trains one TorchScript network as a {@code TrainingJob}, and with PyTorch's
 * DistributedDataParallel on gloo with fused AdamW. Each product has one process on each machine.
 * They take turns, so both see the same processors and links. Neither saves checkpoints.
 *
 * <p>Arguments: a Python that has PyTorch, and the names of rows, or none for all. The rows with
 * TLS or 1 Gbit/s need {@code openssl}, or {@code unshare}, {@code nsenter}, {@code ip} and {@code
 * tc}. {@code -Dwarm.seconds} and {@code -Drounds} shorten a trial.
 */
public final class DdpComparison implements AutoCloseable {
  private static final String PYTHON_SIDE = "src/test/python/ddp.py";
  private static final String NATIVE_JARS = "target/tcnative/*";
  private static final int ROUNDS = Integer.getInteger("rounds", 11);
  private static final int WARM_SECONDS = Integer.getInteger("warm.seconds", 55);
  private static final double ROUND_SECONDS = 0.7;

  /** A row of the table; {@code batch} is the number of examples in a shard. */
  enum Row {
    SMALL("1 million parameters", 1_000, 2, 256),
    LARGE("10 million parameters", 3_160, 2, 256),
    SHARDS("1 million, eight shards of 64", 1_000, 8, 64),
    TLS("1 million, TLS against gloo's plain TCP", 1_000, 2, 256),
    NATIVE_TLS("1 million, TLS of `netty-tcnative` against plain TCP", 1_000, 2, 256),
    GIGABIT("1 million, 1 Gbit/s", 1_000, 2, 256),
    BF16("1 million, 1 Gbit/s, `bf16()`", 1_000, 2, 256),
    KILL("a killed worker", 1_000, 3, 256);

    final String title;
    final int width;
    final int shards;
    final int batch;

    Row(String title, int width, int shards, int batch) {
      this.title = title;
      this.width = width;
      this.shards = shards;
      this.batch = batch;
    }

    boolean hasTls() {
      return this == TLS || this == NATIVE_TLS;
    }

    boolean isNarrow() {
      return this == GIGABIT || this == BF16;
    }
  }

  private final String python;
  private final Row row;
  private final Path folder = Files.createTempDirectory("ddp");
  private final List<Process> started = new ArrayList<>();

  /** For each machine, the start of a command that runs there. */
  private final List<String> machines = new ArrayList<>();

  private final List<Process> nodes = new ArrayList<>();
  private final List<Process> ranks = new ArrayList<>();

  /** The answers of our master: the index of its node, and the step that it has reached. */
  private final BlockingQueue<long[]> answers = new LinkedBlockingQueue<>();

  private long[] reached;

  private DdpComparison(String python, Row row) throws IOException {
    this.python = python;
    this.row = row;
  }

  /** Prints the table. */
  public static void main(String[] arguments) throws Exception {
    List<Row> rows =
        Stream.of(arguments)
            .skip(1)
            .map(name -> Row.valueOf(name.toUpperCase(Locale.ROOT)))
            .toList();
    System.out.println(
        "| job | our step | DDP's step | speed relative to DDP (range of the rounds) |");
    System.out.println("| --- | --- | --- | --- |");
    for (Row row : rows.isEmpty() ? List.of(Row.values()) : rows) {
      try (DdpComparison comparison = new DdpComparison(arguments[0], row)) {
        comparison.startAll();
        if (row == Row.KILL) {
          comparison.kill();
        } else {
          comparison.race();
        }
      }
    }
  }

  /** Starts the words of {@code prefix}, followed by {@code rest}. */
  private Process start(String prefix, Object... rest) throws IOException {
    Stream<String> words = Stream.of(prefix.split(" ", -1)).filter(word -> !word.isEmpty());
    Process process =
        new ProcessBuilder(Stream.concat(words, Stream.of(rest).map(String::valueOf)).toList())
            .redirectError(ProcessBuilder.Redirect.appendTo(folder.resolve("log").toFile()))
            .start();
    started.add(process);
    return process;
  }

  private void run(String prefix, Object... rest) throws Exception {
    if (start(prefix, rest).waitFor() != 0) {
      throw failure(prefix + " " + List.of(rest) + " has failed");
    }
  }

  private IllegalStateException failure(String reason) throws IOException {
    return new IllegalStateException(reason + ":\n" + Files.readString(folder.resolve("log")));
  }

  /** Creates two private network namespaces with a link of 1 Gbit/s in each direction. */
  private void connectNarrowly() throws Exception {
    long pid = 0;
    for (int i = 0; i < 2; i++) {
      Process holder =
          start(
              i == 0 ? "unshare -rn" : machines.get(0) + " unshare -n",
              "sh",
              "-c",
              "echo; exec cat");
      if (holder.inputReader().readLine() == null) {
        throw failure("no network namespace");
      }
      pid = holder.pid();
      machines.add("nsenter --preserve-credentials -U -n -t " + pid);
    }
    run(machines.get(0) + " ip link add link0 type veth peer name link1 netns " + pid);
    for (int i = 0; i < 2; i++) {
      run(machines.get(i) + " ip address add 10.0.0." + (i + 1) + "/24 dev link" + i);
      run(machines.get(i) + " ip link set link" + i + " up");
      run(machines.get(i) + " ip link set lo up");
      run(
          machines.get(i)
              + " tc qdisc add dev link"
              + i
              + " root tbf rate 1gbit burst 128kb latency 100ms");
    }
  }

  private void startAll() throws Exception {
    run("", python, PYTHON_SIDE, "script", folder.resolve("network.pt"), row.width);
    if (row.isNarrow()) {
      connectNarrowly();
    } else {
      machines.addAll(Collections.nCopies(row == Row.KILL ? 3 : 2, ""));
    }
    if (row.hasTls()) {
      run(
          "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=quorate"
              + " -addext subjectAltName=DNS:n0,DNS:n1",
          "-keyout",
          folder.resolve("tls.key"),
          "-out",
          folder.resolve("tls.crt"));
    }
    StringJoiner members = new StringJoiner(",");
    for (int i = 0; i < machines.size(); i++) {
      try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
        String host = row.isNarrow() ? "10.0.0." + (i + 1) : "127.0.0.1";
        members.add("n" + i + "=" + host + ":" + free.getLocalPort());
      }
    }
    for (String machine : machines) {
      long index = nodes.size();
      Path java = Path.of(System.getProperty("java.home"), "bin", "java");
      String classes =
          System.getProperty("java.class.path") + (row == Row.NATIVE_TLS ? ":" + NATIVE_JARS : "");
      Process node =
          start(
              machine,
              java,
              "-cp",
              classes,
              DdpNode.class.getName(),
              row,
              folder,
              "n" + index,
              members);
      nodes.add(node);
      Thread reader =
          new Thread(() ->
              node.inputReader()
                  .lines()
                  .filter(line -> line.matches("\\d+"))
                  .forEach(step -> answers.add(new long[] {index, Long.parseLong(step)})));
      reader.setDaemon(true);
      reader.start();
    }
    startRanks(machines.size());
    ddp(5, "plain");
    awaitMaster();
  }

  private void startRanks(int count) throws IOException {
    ranks.clear();
    for (int rank = 0; rank < count; rank++) {
      String link = row.isNarrow() ? "link" + rank : "lo";
      ranks.add(
          start(
              machines.get(rank),
              python,
              PYTHON_SIDE,
              "train",
              folder.resolve("network.pt"),
              row.width,
              rank,
              count,
              row.shards / count,
              row.batch,
              link));
    }
  }

  private void awaitMaster() throws Exception {
    reached = answers.poll(2, TimeUnit.MINUTES);
    if (reached == null) {
      throw failure("the job takes no step");
    }
  }

  /** Lets our job take {@code steps} steps, and returns the seconds of one. */
  private double ours(int steps) throws Exception {
    long began = System.nanoTime();
    long expected = reached[1] + steps;
    nodes.get((int) reached[0]).outputWriter().append(steps + "\n").flush();
    awaitMaster();
    if (reached[1] != expected) {
      throw failure("the job is at step " + reached[1] + ", expected " + expected);
    }
    return (System.nanoTime() - began) / 1e9 / steps;
  }

  private double ddp(int steps, String kind) throws IOException {
    long began = System.nanoTime();
    for (Process rank : ranks) {
      rank.outputWriter().append(steps + " " + kind + "\n").flush();
    }
    for (Process rank : ranks) {
      // Some versions of gloo print a line when they connect.
      if (rank.inputReader().lines().noneMatch("done"::equals)) {
        throw failure("a rank of DDP has ended");
      }
    }
    return (System.nanoTime() - began) / 1e9 / steps;
  }

  /** Warms up the JIT compiler, and returns the steps of a round. */
  private int warmUp(int seconds) throws Exception {
    int steps = 1;
    for (long end = System.nanoTime() + seconds * 1_000_000_000L; System.nanoTime() - end < 0; ) {
      steps = (int) Math.ceil(ROUND_SECONDS / ours(steps));
    }
    return steps;
  }

  private void race() throws Exception {
    int steps = warmUp(WARM_SECONDS);
    List<String> kinds = row == Row.BF16 ? List.of("plain", "fp16") : List.of("plain");
    double[] own = new double[ROUNDS];
    double[][] theirs = new double[kinds.size()][ROUNDS];
    for (String kind : kinds) {
      ddp(steps, kind);
    }
    for (int round = 0; round < ROUNDS; round++) {
      own[round] = ours(steps);
      for (int kind = 0; kind < kinds.size(); kind++) {
        theirs[kind][round] = ddp(steps, kinds.get(kind));
      }
    }
    for (int kind = 0; kind < kinds.size(); kind++) {
      double[] other = theirs[kind];
      double[] ratios =
          IntStream.range(0, ROUNDS).mapToDouble(i -> other[i] / own[i]).sorted().toArray();
      System.out.printf(
          Locale.ROOT,
          "| %s | %.1f ms | %.1f ms | %.2f (%.2f to %.2f) |%n",
          kind == 0 ? row.title : "the same against DDP's fp16 hook",
          1e3 * median(own),
          1e3 * median(other),
          median(ratios),
          ratios[0],
          ratios[ROUNDS - 1]);
    }
  }

  private static double median(double[] values) {
    return Arrays.stream(values).sorted().toArray()[values.length / 2];
  }

  /** Kills one of three workers. DDP's other ranks must start again, as torchrun has them do. */
  private void kill() throws Exception {
    warmUp(WARM_SECONDS / 3);
    nodes.get((int) (reached[0] + 1) % nodes.size()).destroyForcibly();
    double own = ours(1);
    ranks.forEach(Process::destroyForcibly);
    long began = System.nanoTime();
    startRanks(2);
    ddp(1, "plain");
    System.out.printf(
        Locale.ROOT,
        "%nAfter one of three workers is killed, our next step ends in %.2f s, and no step is lost."
            + " DDP's ends in %.2f s, after a restart that loses all steps since its checkpoint.%n",
        own,
        (System.nanoTime() - began) / 1e9);
  }

  @Override
  public void close() throws IOException {
    started.forEach(process -> process.destroyForcibly().onExit().join());
    try (Stream<Path> files = Files.walk(folder)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(file);
      }
    }
  }
}
