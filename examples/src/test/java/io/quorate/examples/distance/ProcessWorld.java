package io.quorate.examples.distance;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.examples.cli.TemporaryDirectory;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/** Runs each node in a process. */
final class ProcessWorld implements World {
  private static final String PEER = "peer";

  private final Subject subject;
  private final Layout layout;
  private final Path directory;
  private final Wiring wiring;
  private final Map<NodeId, Child> children = new TreeMap<>();
  private final Map<Long, CompletableFuture<Long>> calls = new ConcurrentHashMap<>();
  private long lastCall;

  private record Child(Process process, PrintWriter in, int port) {}

  ProcessWorld(Subject subject, Layout layout, Wiring wiring) {
    this.wiring = wiring;
    this.subject = subject;
    this.layout = layout;
    try {
      this.directory = Files.createTempDirectory("quorate-distance");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** A node: prints its port, then performs the commands on its input until that ends. */
  public static void main(String... args) throws IOException {
    EnvironmentOptions options =
        EnvironmentOptions.of(NodeId.of(args[0]), "distance")
            .withZone(args[1])
            .withListen(new Address(args[4], 0))
            .withDataDirectory(Path.of(args[2]));
    try (Environment environment = Environment.real(options)) {
      Site site = new Site(environment, Subject.valueOf(args[3]));
      System.out.println(environment.transport().address().port());
      BufferedReader in =
          new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
      for (String line = in.readLine(); line != null; line = in.readLine()) {
        String[] words = line.split(" ");
        if (words[0].equals(PEER)) {
          environment.transport().setPeer(NodeId.of(words[1]), Address.parse(words[2]));
        } else {
          site.perform(Site.Command.valueOf(words[1]), Long.parseLong(words[2]))
              .whenComplete(
                  (value, e) -> System.out.println(words[0] + " " + (e == null ? value : e)));
        }
      }
    }
  }

  @Override
  public void start(NodeId node) {
    ProcessBuilder builder =
        wiring.process(
            node,
            ProcessWorld.class,
            node.value(),
            layout.zones().get(node),
            directory.resolve(node.value()).toString(),
            subject.name(),
            wiring.host(node));
    try {
      Process process = builder.redirectError(ProcessBuilder.Redirect.INHERIT).start();
      BufferedReader out = process.inputReader();
      int port = Integer.parseInt(out.readLine());
      children.put(node, new Child(process, new PrintWriter(process.outputWriter(), true), port));
      Thread reader = new Thread(() -> out.lines().forEach(this::answered), "answers-" + node);
      reader.setDaemon(true);
      reader.start();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    for (NodeId other : children.keySet()) {
      if (!other.equals(node)) {
        connect(node, other);
        connect(other, node);
      }
    }
  }

  private void answered(String line) {
    String[] words = line.split(" ", 2);
    CompletableFuture<Long> call = calls.remove(Long.parseLong(words[0]));
    if (words[1].matches("[0-9]+")) {
      call.complete(Long.parseLong(words[1]));
    } else {
      call.completeExceptionally(new IllegalStateException(words[1]));
    }
  }

  private void connect(NodeId from, NodeId to) {
    Address address = wiring.route(from, to, children.get(to).port);
    children.get(from).in.println(PEER + " " + to + " " + address);
  }

  @Override
  public void stop(NodeId node) {
    Process process = children.remove(node).process;
    process.toHandle().destroyForcibly();
    process.onExit().join();
  }

  @Override
  public CompletableFuture<Long> begin(NodeId node, Site.Command command, long argument) {
    CompletableFuture<Long> result = new CompletableFuture<>();
    calls.put(++lastCall, result);
    children.get(node).in.println(lastCall + " " + command + " " + argument);
    return result;
  }

  @Override
  public void until(BooleanSupplier condition) {
    long startNanos = nowNanos();
    while (!condition.getAsBoolean()) {
      if (nowNanos() - startNanos > LIMIT.toNanos()) {
        throw new IllegalStateException(subject.label() + " made no progress for " + LIMIT);
      }
      LockSupport.parkNanos(1_000_000);
    }
  }

  @Override
  public long nowNanos() {
    return System.nanoTime();
  }

  @Override
  public long sentBytes() {
    return wiring.sentBytes();
  }

  @Override
  public void close() {
    List.copyOf(children.keySet()).forEach(this::stop);
    wiring.close();
    try {
      TemporaryDirectory.delete(directory);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
