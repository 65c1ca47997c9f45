package io.quorate.inference;

import io.quorate.resilience.Deadline;
import io.quorate.resilience.serving.ModelServer;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/** Gives all users the version that a {@link ModelServer} is serving from its loader. */
record LoaderModelSource<I, O>(ModelServer<I, O> server) implements ModelSource<I, O> {
  LoaderModelSource {
    Objects.requireNonNull(server, "models").follow();
  }

  @Override
  public CompletableFuture<Boolean> isReady() {
    return server.isServing();
  }

  @Override
  public CompletableFuture<List<String>> versions(String model) {
    return server.versions(model);
  }

  @Override
  public boolean offers(String model, String version) {
    return true;
  }

  @Override
  public CompletableFuture<String> versionOf(String model, String user) {
    return server.serving(model);
  }

  @Override
  public CompletableFuture<Answer<O>> answer(
      String model, String version, String user, I input, Deadline deadline) {
    return predict(server, model, version, input, deadline);
  }

  /** Calls one version. Cancelling the answer cancels the request. */
  static <I, O> CompletableFuture<Answer<O>> predict(
      ModelServer<I, O> server, String model, String version, I input, Deadline deadline) {
    CompletableFuture<O> request = server.predict(model, version, input, deadline);
    CompletableFuture<Answer<O>> answer = request.thenApply(value -> new Answer<>(version, value));
    answer.whenComplete((value, failure) -> request.cancel(false));
    return answer;
  }
}
