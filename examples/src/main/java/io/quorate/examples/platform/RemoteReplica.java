package io.quorate.examples.platform;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.models.ModelRegistry;
import io.quorate.models.RegistryOptions;
import io.quorate.models.ReplicaOptions;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.LongAdder;

/**
 * A replica as an autoscaler starts it: a client of the cluster, without a vote or data of its own.
 */
final class RemoteReplica implements Handler {
  final NodeId id;
  private final Platform platform;
  private final Environment environment;
  private final ModelRegistry<String, float[]> models;
  private final Profiles profiles;
  private final LongAdder answers = new LongAdder();

  /**
   * Starts a replica in the region of {@code member}, through which it joins and reads profiles.
   */
  RemoteReplica(NodeId id, PlatformNode member, Platform platform) {
    this.id = id;
    this.platform = platform;
    Path scratch = member.directory().resolveSibling(id.value());
    environment =
        platform.wiring.add(Environment.real(PlatformNode.options(id, member.region(), scratch)));
    models =
        ModelRegistry.remote(
            environment,
            ReplicaOptions.of(member.address().toString()),
            files -> PlatformApplication.load(platform.exam, files),
            RegistryOptions.defaults(),
            PlatformApplication::isNumber);
    profiles = Profiles.through(environment, member.id());
    environment
        .transport()
        .open(PlatformNode.PREDICT, environment.eventLoop(PlatformNode.PREDICT), this);
    models.advertise(id.value());
  }

  @Override
  public void onRequest(Request request) {
    if (request.payload().length == 0) {
      request.respond(new byte[0]);
    } else {
      Prediction.answer(request, models, profiles).thenRun(answers::increment);
    }
  }

  long answers() {
    return answers.sum();
  }

  /** Completes once callers have had time to move away. */
  CompletableFuture<Void> drain() {
    return models.drain();
  }

  void close() {
    platform.wiring.remove(id);
    environment.close();
  }
}
