package io.quorate.examples.platform;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.topic.TopicsOptions;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/**
 * A process of the {@link PlatformApplication}, over a real socket and a real directory, that can be
 * killed, started again, slowed down and made to fail. Safe for use by many threads.
 */
final class PlatformNode implements Handler {
  /** The service for users. An empty request is a health check. */
  static final String PREDICT = "predict";

  /** The delay that a slow node adds to each answer: at least ten times the usual response time. */
  static final Duration SLOWNESS = Duration.ofMillis(20);

  enum Mood {
    WELL,
    SLOW,
    FAILING
  }

  private final NodeId id;
  private final Platform platform;
  private final Path directory;

  /** The running process, or the last one; null before the first start. */
  private volatile PlatformApplication application;

  private volatile boolean isUp;
  private volatile Mood mood = Mood.WELL;
  private volatile long serviceNanos;
  private CompletableFuture<Void> closed = CompletableFuture.allOf();

  /** The time at which the delayed predictions end. Owned by the loop of the service. */
  private long busyNanos = System.nanoTime();

  PlatformNode(NodeId id, Platform platform, Path root) {
    this.id = id;
    this.platform = platform;
    this.directory = root.resolve(id.value());
  }

  NodeId id() {
    return id;
  }

  String region() {
    return id.value().split("-")[0];
  }

  Address address() {
    return application.cluster.environment().transport().address();
  }

  Path directory() {
    return directory;
  }

  PlatformApplication application() {
    return application;
  }

  boolean isUp() {
    return isUp;
  }

  boolean isCut() {
    return platform.wiring.isCut(id);
  }

  /** Starts on the files that are there, and returns at once. Does nothing if the node is up. */
  synchronized void start() {
    if (isUp) {
      return;
    }
    closed.join();
    EnvironmentOptions options = options(id, region(), directory);
    Environment environment = platform.wiring.add(Environment.real(options));
    List<NodeId> founders = platform.nodes().stream().map(PlatformNode::id).toList();
    application = new PlatformApplication(join(environment, options, founders), platform.exam);
    environment.transport().open(PREDICT, environment.eventLoop(PREDICT), this);
    mood = Mood.WELL;
    isUp = true;
  }

  /** Ends the node at once. It loses its network first, so it hands nothing over. */
  synchronized void kill() {
    if (isUp) {
      isUp = false;
      platform.wiring.remove(id);
      closed =
          CompletableFuture.runAsync(application.cluster::close, work -> new Thread(work).start());
    }
  }

  /** Ends the node in order if it is up, and waits until it has released its files. */
  synchronized void stop() {
    if (isUp) {
      application.cluster.close();
    }
    kill();
    closed.join();
  }

  @Override
  public void onRequest(Request request) {
    if (request.payload().length == 0 && application.version() > 0) {
      request.respond(new byte[0]);
    } else if (request.payload().length == 0 || mood == Mood.FAILING) {
      request.refuse(mood == Mood.FAILING ? "broken" : "no model yet");
    } else if (mood == Mood.WELL && serviceNanos == 0) {
      answer(request);
    } else {
      long nowNanos = System.nanoTime();
      busyNanos = nowNanos + Math.max(0, busyNanos - nowNanos) + serviceNanos;
      long delayNanos = busyNanos - nowNanos + (mood == Mood.SLOW ? SLOWNESS.toNanos() : 0);
      application
          .cluster
          .environment()
          .eventLoop(PREDICT)
          .schedule(delayNanos, () -> answer(request));
    }
  }

  private void answer(Request request) {
    Prediction.answer(request, application.models, application.profiles);
  }

  Mood mood() {
    return mood;
  }

  void mood(Mood mood) {
    this.mood = mood;
  }

  /** Makes each prediction take this much longer, one after the other. */
  void serviceTime(Duration time) {
    serviceNanos = time.toNanos();
  }

  /** Opens a node of a cluster whose addresses come from a {@link Wiring}. */
  static Cluster join(Environment environment, EnvironmentOptions options, List<NodeId> founders) {
    return Cluster.open(
        environment,
        new ClusterOptions(
            options,
            new TreeSet<>(founders),
            RaftOptions.defaults(),
            TopicsOptions.defaults(),
            Optional.empty()));
  }

  static EnvironmentOptions options(NodeId id, String region, Path directory) {
    return EnvironmentOptions.of(id, "platform")
        .withListen(new Address("127.0.0.1", 0))
        .insecure()
        .withZone(region)
        .withDataDirectory(directory);
  }
}
