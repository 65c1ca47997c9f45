package io.quorate.consensus.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Three Kafka brokers on loopback. Each has a JVM of its own, and is also a KRaft controller. */
final class KafkaBrokers implements AutoCloseable {
  static final int COUNT = 3;

  private static final String HOST = "127.0.0.1";
  private static final String CLUSTER_ID = "MkU3OEVBNTcwNTJENDM2Qg";

  private final String jars;
  private final Path directory;

  /** The ports of the brokers, then those of the controllers. */
  private final List<Integer> ports;

  private final List<Process> brokers = new ArrayList<>();

  /** Launches the brokers from the folder {@code jars}, without waiting until they listen. */
  KafkaBrokers(String jars, Path directory) throws IOException, InterruptedException {
    this.jars = jars;
    this.directory = directory.toAbsolutePath();
    Set<Integer> free = new TreeSet<>();
    while (free.size() < 2 * COUNT) {
      free.add(LoopbackPorts.free());
    }
    ports = List.copyOf(free);
    List<Process> formatters = new ArrayList<>();
    for (int i = 0; i < COUNT; i++) {
      Files.write(config(i), settings(i));
      formatters.add(
          java(i, "kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c", "" + config(i)));
    }
    for (int i = 0; i < COUNT; i++) {
      if (formatters.get(i).waitFor() != 0) {
        throw new IOException("Kafka has not formatted its storage, see " + log(i));
      }
    }
    for (int i = 0; i < COUNT; i++) {
      brokers.add(java(i, "kafka.Kafka", "" + config(i)));
    }
  }

  /** The value of a client's {@code bootstrap.servers}. */
  String addresses() {
    return IntStream.range(0, COUNT).mapToObj(this::broker).collect(Collectors.joining(","));
  }

  private List<String> settings(int number) {
    String voters =
        IntStream.range(0, COUNT)
            .mapToObj(i -> (i + 1) + "@" + controller(i))
            .collect(Collectors.joining(","));
    return List.of(
        "process.roles=broker,controller",
        "node.id=" + (number + 1),
        "controller.quorum.voters=" + voters,
        // By default, Kafka listens on all interfaces.
        "listeners=PLAINTEXT://" + broker(number) + ",CONTROLLER://" + controller(number),
        "advertised.listeners=PLAINTEXT://" + broker(number),
        "controller.listener.names=CONTROLLER",
        "inter.broker.listener.name=PLAINTEXT",
        "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
        "log.dirs=" + directory.resolve("data-" + number),
        "auto.create.topics.enable=false",
        "group.initial.rebalance.delay.ms=0",
        // The default of 50 would only add idle partitions to each fetch of a follower.
        "offsets.topic.num.partitions=1",
        // By default, retention is applied after 30 s and then every five minutes.
        "log.initial.task.delay.ms=1000",
        "log.retention.check.interval.ms=1000");
  }

  private String broker(int number) {
    return HOST + ":" + ports.get(number);
  }

  private String controller(int number) {
    return HOST + ":" + ports.get(COUNT + number);
  }

  private Path config(int number) {
    return directory.resolve("broker-" + number + ".properties");
  }

  private Path log(int number) {
    return directory.resolve("broker-" + number + ".log");
  }

  private Process java(int number, String... arguments) throws IOException {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(List.of("-cp", jars + "/*"));
    command.addAll(List.of(arguments));
    return new ProcessBuilder(command)
        .redirectErrorStream(true)
        .redirectOutput(log(number).toFile())
        .start();
  }

  @Override
  public void close() {
    brokers.forEach(broker -> broker.destroyForcibly().onExit().join());
  }
}
