package io.quorate.examples.gateway;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpServer;
import io.quorate.examples.cli.JarVersionProvider;
import io.quorate.examples.cli.TemporaryDirectory;
import io.quorate.resilience.Guard;
import io.quorate.resilience.Retry;
import io.quorate.resilience.balance.LoadBalancer;
import java.io.IOException;
import java.io.PrintWriter;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** Runs three {@link GatewayNode} processes and three back ends, and kills one of each. */
@Command(
    name = "gateway",
    description = "All five primitives in a gateway that loses a back end and a node.",
    mixinStandardHelpOptions = true,
    versionProvider = JarVersionProvider.class)
public final class GatewayProgram implements Callable<Integer> {
  private static final List<String> NODES = List.of("n1", "n2", "n3");
  private static final List<String> BACK_ENDS = List.of("b1", "b2", "b3");
  private static final int USERS = 60;

  private final List<HttpServer> backEnds = new ArrayList<>();
  private final List<Process> nodes = new ArrayList<>();

  /** The client retries on another node, so a request whose answer was lost is billed twice. */
  private final Guard client =
      Guard.named("gateway").timeout(Duration.ofSeconds(30)).retry(Retry.idempotent(5)).build();

  private volatile boolean starting = true;

  @Spec private CommandSpec spec;

  @Override
  public Integer call() throws Exception {
    try (TemporaryDirectory directory = TemporaryDirectory.create("gateway")) {
      try (LoadBalancer<URI> gateways = LoadBalancer.of(start(directory.path()))) {
        return run(gateways);
      } finally {
        backEnds.forEach(server -> server.stop(0));
        for (Process node : nodes) {
          node.destroyForcibly().waitFor();
        }
      }
    }
  }

  private int run(LoadBalancer<URI> gateways) throws Exception {
    for (int user = 0; user < USERS; user++) {
      send(gateways, "profile user-" + user + " topic-" + user);
    }
    int right = phase(gateways, "all running");
    backEnds.get(0).stop(0);
    right += phase(gateways, "back end b1 killed");
    nodes.get(0).destroyForcibly().waitFor();
    right += phase(gateways, "node n1 killed");

    int sent = 3 * USERS;
    long billed = Long.parseLong(send(gateways, "usage"));
    out().printf(Locale.ROOT, "%n%d requests, %d right answers, %d billed%n", sent, right, billed);
    return right == sent && billed >= sent ? 0 : 1;
  }

  /** Sends one request for each user; returns the number of answers that match the profile. */
  private int phase(LoadBalancer<URI> gateways, String title) throws Exception {
    SortedMap<String, Integer> byBackEnd = new TreeMap<>();
    int right = 0;
    for (int user = 0; user < USERS; user++) {
      String answer = send(gateways, "rank user-" + user);
      byBackEnd.merge(answer.split(":", -1)[0], 1, Integer::sum);
      right += answer.endsWith(": topic-" + user) ? 1 : 0;
    }
    out().printf(Locale.ROOT, "%-20s %d of %d right, from %s%n", title, right, USERS, byBackEnd);
    return right;
  }

  private String send(LoadBalancer<URI> gateways, String request) throws Exception {
    return client.call(
        gateways, (gateway, attempt) -> LoopbackHttp.post(gateway, request, attempt.remaining()));
  }

  /** Starts the back ends and the nodes; returns the HTTP addresses of the nodes. */
  private List<URI> start(Path directory) throws IOException {
    for (String name : BACK_ENDS) {
      backEnds.add(LoopbackHttp.serve((interest, deadline) -> name + ": " + interest));
    }
    String members = initialMembers();
    for (String name : NODES) {
      List<String> command =
          new ArrayList<>(
              List.of(
                  Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                  "-Xmx256m",
                  "-XX:TieredStopAtLevel=1",
                  "-Dsun.net.httpserver.nodelay=true",
                  "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
                  "-cp",
                  System.getProperty("java.class.path"),
                  GatewayNode.class.getName(),
                  name,
                  members,
                  directory.resolve(name).toString()));
      backEnds.forEach(server -> command.add(LoopbackHttp.uriOf(server).toString()));
      nodes.add(new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start());
    }
    // The other nodes would wait for ever for a node that has failed to start.
    nodes.forEach(node -> node.onExit().thenRun(this::stopIfStarting));
    List<URI> gateways = new ArrayList<>();
    for (Process node : nodes) {
      String address = node.inputReader(UTF_8).readLine();
      if (address == null) {
        throw new IOException("a node ended before it was ready; see its error above");
      }
      gateways.add(URI.create(address));
    }
    starting = false;
    return gateways;
  }

  private void stopIfStarting() {
    if (starting) {
      nodes.forEach(Process::destroyForcibly);
    }
  }

  /** Names each node with a loopback port that is free now. */
  private static String initialMembers() throws IOException {
    InetAddress host = InetAddress.getByName("127.0.0.1");
    try (ServerSocket first = new ServerSocket(0, 1, host);
        ServerSocket second = new ServerSocket(0, 1, host);
        ServerSocket third = new ServerSocket(0, 1, host)) {
      return String.format(
          Locale.ROOT,
          "n1=127.0.0.1:%d,n2=127.0.0.1:%d,n3=127.0.0.1:%d",
          first.getLocalPort(),
          second.getLocalPort(),
          third.getLocalPort());
    }
  }

  private PrintWriter out() {
    return spec.commandLine().getOut();
  }
}
