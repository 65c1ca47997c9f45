package io.quorate.examples.platform;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.examples.platform.PlatformNode.Mood;
import io.quorate.models.ReleaseOptions;
import io.quorate.replication.training.Weights;
import io.quorate.resilience.Deadline;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;

/** The demo's application and front on virtual time, under the demo's 300 requests per second. */
final class SimulatedPlatform extends SimCluster<PlatformApplication> {
  private static final Exam EXAM = Exam.languages();
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  final Simulation sim = simulation;
  final Map<NodeId, Mood> moods = new TreeMap<>();
  final Front front;
  private long requests;

  SimulatedPlatform(long seed) {
    super(Simulation.of(SimulationOptions.seeded(seed).withBuggify(false)), TIMEOUT);
    Map<NodeId, String> regions = new TreeMap<>();
    for (String region : Platform.REGIONS) {
      replicasIn(region).forEach(id -> regions.put(id, region));
      sim.network().zone(region, NodeId.of(region + "-users"));
    }
    regions.forEach((id, region) -> sim.network().zone(region, id));
    sim.network()
        .roundTrip("eu", "us", Platform.roundTrip("eu", "us"))
        .roundTrip("us", "ap", Platform.roundTrip("us", "ap"))
        .roundTrip("eu", "ap", Platform.roundTrip("eu", "ap"));
    String initialMembers = addresses(regions.keySet());
    startAll(List.copyOf(regions.keySet()), node -> open(node, initialMembers));
    nodes.forEach(node -> await(node.service().cluster.ready()));
    await(release("1", 0, ReleaseOptions.defaults()));
    front = front(regions, seed);
    sim.every(Duration.ofMillis(10), () -> Platform.REGIONS.forEach(this::ask));
    sim.run(Duration.ofSeconds(5));
  }

  static List<NodeId> replicasIn(String region) {
    return List.of(NodeId.of(region + "-serve-1"), NodeId.of(region + "-serve-2"));
  }

  private Front front(Map<NodeId, String> regions, long seed) {
    List<Environment> users =
        Platform.REGIONS.stream()
            .map(region -> sim.environment(NodeId.of(region + "-users")))
            .toList();
    EventLoop loop = users.get(0).eventLoop("front");
    return new Front(
        users,
        regions,
        new Chronicle(
            new PrintStream(OutputStream.nullOutputStream(), false, StandardCharsets.UTF_8)),
        new Front.Time(
            sim::nowNanos,
            (nanos, task) -> loop.schedule(nanos, task)::cancel,
            new Random(seed)::nextLong));
  }

  /** The balancers and routers record the outcomes. */
  private void ask(String region) {
    front.predict(region, "user-" + requests++, "Vereinigtes Königreich");
  }

  private PlatformApplication open(Environment node, String initialMembers) {
    PlatformApplication application =
        new PlatformApplication(
            Cluster.open(node, ClusterOptions.of(node.self().value(), initialMembers)), EXAM);
    EventLoop loop = node.eventLoop(PlatformNode.PREDICT);
    Handler handler =
        new Handler() {
          @Override
          public void onRequest(Request request) {
            Mood mood = moods.getOrDefault(node.self(), Mood.WELL);
            if (request.payload().length == 0) {
              request.respond(new byte[0]);
            } else if (mood == Mood.FAILING) {
              request.refuse("broken");
            } else {
              loop.schedule(
                  mood == Mood.SLOW ? PlatformNode.SLOWNESS.toNanos() : 0,
                  () -> answer(application, request));
            }
          }
        };
    node.transport().open(PlatformNode.PREDICT, loop, handler);
    return application;
  }

  /** Answers without a profile, since the cache of profiles runs on real time. */
  private static void answer(PlatformApplication application, Request request) {
    ByteReader in = new ByteReader(request.payload());
    Deadline deadline =
        Deadline.afterNanos(
            request.remainingNanos(), application.cluster.environment().clock()::monotonicNanos);
    application
        .models
        .answer(PlatformApplication.MODEL, in.text(), in.text(), deadline)
        .whenComplete((answer, failure) -> {
          if (failure == null) {
            request.respond(Prediction.of(answer, Optional.empty()).encode());
          } else {
            request.refuse(failure.toString());
          }
        });
  }

  /** Releases a model whose parameters all have one value. */
  CompletableFuture<Void> release(String version, float value, ReleaseOptions plan) {
    float[] parameters = new float[EXAM.layout().size()];
    Arrays.fill(parameters, value);
    return applications().get(0).release(version, Weights.of(EXAM.layout(), parameters), plan);
  }

  List<PlatformApplication> applications() {
    return nodes.stream().filter(SimNode::isRunning).map(SimNode::service).toList();
  }

  /** Runs until {@code condition} holds, and returns the virtual time that took. */
  Duration timeUntil(BooleanSupplier condition) {
    long beganNanos = sim.nowNanos();
    while (!condition.getAsBoolean() && sim.nowNanos() - beganNanos < TIMEOUT.toNanos()) {
      sim.run(Duration.ofMillis(20));
    }
    return Duration.ofNanos(sim.nowNanos() - beganNanos);
  }

  @Override
  public void close() {
    front.close();
    super.close();
  }
}
