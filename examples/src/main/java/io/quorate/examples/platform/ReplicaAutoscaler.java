package io.quorate.examples.platform;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.models.ReplicaResolver;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Adds and removes remote replicas under load. The users' balancers follow the registry's list. */
final class ReplicaAutoscaler implements AutoCloseable {
  private static final Duration LIMIT = Duration.ofSeconds(60);
  private static final long FOLLOW_NANOS = 200_000_000;

  private final Platform platform;
  private final ReplicaResolver resolver;
  private final List<RemoteReplica> running = new ArrayList<>();
  private final EventLoop loop;

  private long answers;

  ReplicaAutoscaler(Platform platform) {
    this.platform = platform;
    Environment caller = platform.users().get(0);
    resolver =
        ReplicaResolver.open(
            caller, platform.nodes().get(0).address().toString(), PlatformApplication.MODEL);
    loop = caller.eventLoop("autoscaling");
    resolver.ready().thenRun(this::follow);
  }

  private void follow() {
    if (!resolver.ended().isDone()) {
      platform.front().useRemote(resolver.resolve());
      loop.schedule(FOLLOW_NANOS, this::follow);
    }
  }

  /** Starts a replica in each region, and waits until the users' balancers have them all. */
  void scaleUp() throws Exception {
    for (String region : Platform.REGIONS) {
      PlatformNode member =
          platform.nodes().stream()
              .filter(node -> node.region().equals(region))
              .findFirst()
              .orElseThrow();
      running.add(new RemoteReplica(NodeId.of(region + "-remote"), member, platform));
    }
    Waiting.until(
        () -> running.stream().map(replica -> replica.id).allMatch(platform.front()::knows),
        LIMIT,
        "the start of the remote replicas");
  }

  /** Stops all remote replicas in order. */
  void scaleDown() {
    running.stream().map(RemoteReplica::drain).toList().forEach(CompletableFuture::join);
    answers += running.stream().mapToLong(RemoteReplica::answers).sum();
    stopAll();
  }

  /** The answers of the replicas that have been stopped. */
  long answers() {
    return answers;
  }

  private void stopAll() {
    running.forEach(RemoteReplica::close);
    running.clear();
  }

  @Override
  public void close() {
    resolver.close();
    stopAll();
  }
}
