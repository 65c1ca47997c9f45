import io.quorate.core.process.StablePorts;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/** Three processes of a Spring application on loopback. They end with this JVM. */
final class SpringProcesses {
  static final List<String> NODES = List.of("a", "b", "c");

  private static final int PATIENCE_SECONDS = 120;

  private final Path folder;
  private final List<String> arguments;
  private final int[] ports = StablePorts.free(2 * NODES.size());
  private final Map<String, Process> running = new ConcurrentHashMap<>();

  /** Takes the arguments of {@code java}, without the settings of the cluster. */
  SpringProcesses(Path folder, List<String> arguments) {
    this.folder = folder;
    this.arguments = arguments;
    Runtime.getRuntime()
        .addShutdownHook(new Thread(() -> running.values().forEach(Process::destroyForcibly)));
  }

  void start(String node) throws IOException {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(List.of("-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"));
    command.addAll(arguments);
    command.add("--quorate.node=" + node);
    command.add("--quorate.directory=" + folder.resolve(node));
    for (String member : NODES) {
      command.add("--quorate.members." + member + "=127.0.0.1:" + nodePort(member));
    }
    command.addAll(List.of("--server.address=127.0.0.1", "--server.port=" + httpPort(node)));
    running.put(
        node,
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(
                ProcessBuilder.Redirect.appendTo(folder.resolve(node + ".log").toFile()))
            .start());
  }

  int nodePort(String node) {
    return ports[NODES.indexOf(node)];
  }

  int httpPort(String node) {
    return ports[NODES.size() + NODES.indexOf(node)];
  }

  long pid(String node) {
    return running.get(node).pid();
  }

  /** Sends SIGTERM, and waits for the end of the process. */
  void terminate(String node) throws InterruptedException {
    Process process = running.get(node);
    process.destroy();
    require(process.waitFor(PATIENCE_SECONDS, TimeUnit.SECONDS), node + " did not end");
  }

  static void await(String event, Callable<Boolean> happened) throws Exception {
    long endNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(PATIENCE_SECONDS);
    while (!happened.call()) {
      require(System.nanoTime() - endNanos < 0, "waited in vain for " + event);
      Thread.sleep(50);
    }
  }

  /** Ends the check with {@code complaint} unless {@code condition} holds. */
  static void require(boolean condition, String complaint) {
    if (!condition) {
      System.out.println("FAILED: " + complaint);
      System.exit(1);
    }
  }
}
