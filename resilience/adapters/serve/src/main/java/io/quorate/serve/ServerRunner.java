package io.quorate.serve;

import io.quorate.grpc.GrpcServer;
import io.quorate.inference.InferenceOptions;
import io.quorate.inference.InferenceServer;
import io.quorate.resilience.serving.ModelServer.DeviceFailure;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Opens the ports for some models, and serves until the process should end.
 *
 * @param drain the time for which an orderly stop reports "not ready" and keeps serving
 */
record ServerRunner(Optional<Integer> grpcPort, Duration drain, PrintWriter out) {
  /** The time for which callers and probes see a broken device before the process ends. */
  private static final Duration BROKEN_NOTICE = Duration.ofSeconds(1);

  /**
   * Serves until {@code stop} completes, and closes the models.
   *
   * @throws IllegalStateException if the node stops by itself, or a device breaks
   */
  void run(ServedModels models, InferenceOptions options, CompletableFuture<Void> stop) {
    try (InferenceServer server = InferenceServer.open(models.source(), options)) {
      Optional<GrpcServer> grpc = grpcPort.map(port -> GrpcServer.open(server.service(), port));
      try {
        models.advertising().accept(server);
        grpc.ifPresent(second -> out.println("gRPC on port " + second.address().getPort()));
        out.println("listening on " + server.uri());
        CompletableFuture<DeviceFailure> broken = models.source().server().deviceFailure();
        CompletableFuture.anyOf(stop, models.ended(), broken).join();
        if (broken.isDone()) {
          throw abandon(broken.join(), server, grpc);
        }
        if (!stop.isDone()) {
          throw new IllegalStateException("the node has stopped; its log has the reason");
        }
        leave(models, server, grpc);
      } finally {
        grpc.ifPresent(GrpcServer::close);
      }
    } finally {
      models.closing().run();
    }
  }

  /** Keeps serving until probes and resolvers have noticed, and then finishes running requests. */
  private void leave(ServedModels models, InferenceServer server, Optional<GrpcServer> grpc) {
    server.service().beginDrain();
    try {
      models.leaving().run();
    } finally {
      CompletableFuture<Void> drained = server.drain(drain);
      grpc.ifPresent(second -> second.drain(drain).join());
      drained.join();
    }
  }

  /** Lets running requests get their status 503, but does not wait for slow clients. */
  private static IllegalStateException abandon(
      DeviceFailure failure, InferenceServer server, Optional<GrpcServer> grpc) {
    CompletableFuture.allOf(
            server.drain(BROKEN_NOTICE),
            grpc.map(second -> second.drain(BROKEN_NOTICE)).orElseGet(CompletableFuture::allOf))
        .completeOnTimeout(null, 2 * BROKEN_NOTICE.toMillis(), TimeUnit.MILLISECONDS)
        .join();
    return new IllegalStateException(
        "the device broke during a call of %s %s, so the server must be restarted: %s"
            .formatted(failure.name(), failure.version(), failure.reason().getMessage()),
        failure.reason());
  }
}
