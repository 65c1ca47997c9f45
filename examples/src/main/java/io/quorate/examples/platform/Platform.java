package io.quorate.examples.platform;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.resilience.balance.LoadBalancer.State;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * One cluster in three regions and one JVM, over real sockets and real files. Each region has two
 * nodes of the application, and a node in front that its users come through.
 */
final class Platform implements AutoCloseable {
  static final List<String> REGIONS = List.of("eu", "us", "ap");

  private static final Map<Set<String>, Duration> ROUND_TRIPS =
      Map.of(
          Set.of("eu", "us"), Duration.ofMillis(80),
          Set.of("us", "ap"), Duration.ofMillis(150),
          Set.of("eu", "ap"), Duration.ofMillis(220));

  final Wiring wiring = new Wiring();
  final Exam exam;

  private final List<PlatformNode> nodes = new ArrayList<>();
  private final List<Environment> users = new ArrayList<>();
  private final Chronicle chronicle;
  private volatile Front front;

  /** All nodes, none of them up; their files are below {@code root}. */
  Platform(Exam exam, Path root, Chronicle chronicle) {
    this.exam = exam;
    this.chronicle = chronicle;
    for (String region : REGIONS) {
      nodes.add(new PlatformNode(NodeId.of(region + "-serve-1"), this, root));
      nodes.add(new PlatformNode(NodeId.of(region + "-serve-2"), this, root));
      NodeId id = NodeId.of(region + "-users");
      users.add(Environment.real(PlatformNode.options(id, region, root.resolve(id.value()))));
    }
    users.forEach(wiring::add);
  }

  /** The round trip between two regions; zero within one. */
  static Duration roundTrip(String region, String other) {
    return region.equals(other) ? Duration.ZERO : ROUND_TRIPS.get(Set.of(region, other));
  }

  /** Opens the front to users. */
  void serve() {
    Map<NodeId, String> regions = new LinkedHashMap<>();
    nodes.forEach(node -> regions.put(node.id(), node.region()));
    front = new Front(users, regions, chronicle, Front.Time.REAL);
  }

  List<PlatformNode> nodes() {
    return nodes;
  }

  /** The node of each region's users. */
  List<Environment> users() {
    return users;
  }

  /** The users' way in; null before {@link #serve}. */
  Front front() {
    return front;
  }

  /** The nodes that are up and can reach the others. */
  Stream<PlatformNode> live() {
    return nodes.stream().filter(node -> node.isUp() && !node.isCut());
  }

  /** The application on one of the {@link #live} nodes. */
  PlatformApplication any() {
    return live().findFirst().orElseThrow().application();
  }

  /** Waits until a live node passes {@code test}, such as being a leader, and returns that node. */
  PlatformNode await(Predicate<PlatformApplication> test, String what) throws Exception {
    return Waiting.forValue(
        () -> live().filter(node -> test.test(node.application())).findFirst(),
        Duration.ofMinutes(2),
        what);
  }

  /** Starts a node if it is down, and waits until it has its data and gets calls again. */
  void revive(PlatformNode node) throws Exception {
    node.start();
    node.application().cluster.ready().get(1, TimeUnit.MINUTES);
    List<State> out = List.of(State.UNHEALTHY, State.EJECTED);
    Waiting.until(
        () -> !out.contains(front.balancers().get(node.region()).state(node.id()).orElseThrow()),
        Duration.ofSeconds(10),
        "the recovery of " + node.id());
  }

  @Override
  public void close() {
    if (front != null) {
      front.close();
    }
    nodes.forEach(PlatformNode::kill);
    nodes.forEach(PlatformNode::stop);
    users.forEach(Environment::close);
    wiring.close();
  }
}
