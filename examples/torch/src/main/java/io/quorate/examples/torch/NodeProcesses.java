package io.quorate.examples.torch;

import java.io.BufferedReader;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** The processes of a cluster of {@link TextNode}s, and the lines that they print. */
final class NodeProcesses implements AutoCloseable {
  private static final String ENDED = "ended";

  /** A line of a node, divided after its first word. */
  record Line(String node, String kind, String rest) {}

  private final Path folder;
  private final Map<String, Process> running = new ConcurrentHashMap<>();
  private final BlockingQueue<Line> lines = new LinkedBlockingQueue<>();

  /** Each node keeps its files and its log below {@code folder}. */
  NodeProcesses(Path folder) {
    this.folder = folder;
  }

  void start(List<String> names, TextProgram.Job job) throws IOException {
    String members = members(names);
    for (String name : names) {
      Path own = Files.createDirectories(folder.resolve(name));
      List<String> command = new ArrayList<>();
      command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
      command.addAll(List.of("--enable-native-access=ALL-UNNAMED", "-Dstdout.encoding=UTF-8"));
      command.addAll(
          List.of("-cp", System.getProperty("java.class.path"), TextNode.class.getName()));
      for (Object each :
          List.of(job.torch(), job.export(), job.text(), own, name, members, job.steps())) {
        command.add(each.toString());
      }
      Process process = new ProcessBuilder(command).redirectError(log(name).toFile()).start();
      running.put(name, process);
      Thread.ofPlatform().daemon().start(() -> read(name, process));
    }
  }

  private static String members(List<String> names) throws IOException {
    StringJoiner members = new StringJoiner(",");
    List<ServerSocket> taken = new ArrayList<>();
    for (String name : names) {
      taken.add(new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1")));
      members.add(name + "=127.0.0.1:" + taken.getLast().getLocalPort());
    }
    for (ServerSocket socket : taken) {
      socket.close();
    }
    return members.toString();
  }

  private void read(String name, Process process) {
    String end = "";
    try (BufferedReader in = process.inputReader(StandardCharsets.UTF_8)) {
      for (String line; (line = in.readLine()) != null; ) {
        String[] parts = line.split(" ", 2);
        lines.add(new Line(name, parts[0], parts[parts.length - 1]));
      }
    } catch (IOException e) {
      end = " (" + e + ")";
    }
    lines.add(new Line(name, ENDED, end));
  }

  private Path log(String name) {
    return folder.resolve(name).resolve("log.txt");
  }

  /**
   * Waits for the next line of any node.
   *
   * @throws IllegalStateException if a node ends by itself, or none prints anything for ten minutes
   */
  Line next() throws IOException, InterruptedException {
    Line line = lines.poll(10, TimeUnit.MINUTES);
    if (line == null) {
      throw new IllegalStateException("the nodes make no progress; their logs are in " + folder);
    }
    if (line.kind().equals(ENDED) && running.containsKey(line.node())) {
      throw new IllegalStateException(
          "node "
              + line.node()
              + " has ended"
              + line.rest()
              + ":\n"
              + Files.readString(log(line.node())));
    }
    return line;
  }

  /** Skips lines up to the next one of this kind. */
  Line next(String kind) throws IOException, InterruptedException {
    Line line = next();
    while (!line.kind().equals(kind)) {
      line = next();
    }
    return line;
  }

  List<String> names() {
    return running.keySet().stream().sorted().toList();
  }

  void send(String name, String command) throws IOException {
    running.get(name).outputWriter().append(command).append('\n').flush();
  }

  /** Sends SIGKILL. */
  void kill(String name) {
    running.remove(name).destroyForcibly().onExit().join();
  }

  @Override
  public void close() {
    names().forEach(this::kill);
  }
}
