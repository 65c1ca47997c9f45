package io.quorate.inference;

import com.fasterxml.jackson.core.JsonGenerator;
import io.quorate.core.MetricsRegistry;
import io.quorate.inference.ModelSource.Answer;
import io.quorate.inference.Outcomes.Target;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.RealTime;
import io.quorate.resilience.RejectedException;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.Signature;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.lang.reflect.Array;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.regex.Pattern;

/** Answers the requests of the protocol from a {@link ModelSource}. Thread-safe. */
final class Endpoints<I, O> {
  /** Names that no loader can mistake for a path. */
  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}");

  private static final long READY_MILLIS = 250;
  private static final int LARGE_ELEMENTS = 8192;

  /** Shorter responses gain nothing from compression. */
  private static final int COMPRESSED_BYTES = 512;

  private final ModelSource<I, O> source;
  private final ModelServer<I, O> models;
  private final Function<Tensors, I> toInput;
  private final Function<O, Tensors> toOutputs;
  private final InferenceOptions options;
  private final Executor workers = RealTime.timer().executor();
  private final Outcomes outcomes;
  private volatile boolean isReady = true;

  Endpoints(
      ModelSource<I, O> source,
      Function<Tensors, I> toInput,
      Function<O, Tensors> toOutputs,
      InferenceOptions options) {
    this.source = Objects.requireNonNull(source, "source");
    this.models = source.server();
    this.toInput = Objects.requireNonNull(toInput, "toInput");
    this.toOutputs = Objects.requireNonNull(toOutputs, "toOutputs");
    this.options = Objects.requireNonNull(options, "options");
    this.outcomes = new Outcomes(options.metrics().orElseGet(MetricsRegistry::new), models);
  }

  void setNotReady() {
    isReady = false;
  }

  void close() {
    outcomes.close();
  }

  /**
   * Answers a complete request; {@code loop} is the event loop of its connection. The future never
   * fails.
   */
  CompletableFuture<Reply> answer(Exchange exchange, Executor loop) {
    return CompletableFuture.completedFuture(exchange)
        .thenCompose(request -> route(request, loop))
        .exceptionally(failure -> failed(exchange, failure));
  }

  /** Counts and logs a failure, and returns its response. */
  Reply failed(Exchange exchange, Throwable failure) {
    Reply reply = Reply.of(failure);
    // 499 is the customary status of a request whose client has gone.
    int status = exchange.isReleased() ? 499 : reply.status();
    outcomes.failed(
        exchange.target, exchange.path().endsWith("/infer"), status, Reply.cause(failure));
    return reply;
  }

  private CompletableFuture<Reply> route(Exchange exchange, Executor loop) {
    if (exchange.path().equals("/metrics")) {
      require(exchange, "GET");
      return CompletableFuture.supplyAsync(outcomes::page, workers);
    }
    List<String> path = Arrays.asList(exchange.path().split("/"));
    if (path.size() < 2 || !path.get(0).isEmpty() || !path.get(1).equals("v2")) {
      throw unknown(exchange);
    }
    List<String> rest = path.subList(2, path.size());
    if (rest.size() > 1 && rest.get(0).equals("models")) {
      return ofModel(exchange, name("model", rest.get(1)), rest.subList(2, rest.size()), loop);
    }
    if (rest.size() > 1 && rest.get(0).equals("repository")) {
      return ofRepository(exchange, rest.subList(1, rest.size()));
    }
    return ofServer(exchange, String.join("/", rest));
  }

  private CompletableFuture<Reply> ofServer(Exchange exchange, String path) {
    if (!List.of("", "health/live", "health/ready").contains(path)) {
      throw unknown(exchange);
    }
    require(exchange, "GET");
    if (path.equals("health/ready")) {
      return promptly(() -> source.isReady().exceptionally(this::notReady))
          .thenApply(
              ready -> Reply.of(ready ? 200 : 503, json -> json.writeBooleanField("ready", ready)));
    }
    return CompletableFuture.completedFuture(
        path.isEmpty()
            ? Descriptions.server(options.repository())
            : Reply.of(200, json -> json.writeBooleanField("live", true)));
  }

  private boolean notReady(Throwable failure) {
    outcomes.failed(Target.NONE, false, 500, Reply.cause(failure));
    return false;
  }

  /** A question about readiness gets "no" while the server drains or the answer takes long. */
  private CompletableFuture<Boolean> promptly(Supplier<CompletableFuture<Boolean>> question) {
    return isReady
        ? question.get().completeOnTimeout(false, READY_MILLIS, TimeUnit.MILLISECONDS)
        : CompletableFuture.completedFuture(false);
  }

  private CompletableFuture<Reply> ofModel(
      Exchange exchange, String model, List<String> path, Executor loop) {
    boolean hasVersion = path.size() > 1 && path.get(0).equals("versions");
    String action = String.join("/", path.subList(hasVersion ? 2 : 0, path.size()));
    if (!List.of("infer", "ready", "config", "").contains(action)) {
      throw unknown(exchange);
    }
    require(exchange, action.equals("infer") ? "POST" : "GET");
    Optional<String> named =
        hasVersion ? Optional.of(name("version", path.get(1))) : Optional.empty();
    if (named.isPresent() && !source.offers(model, named.get())) {
      throw new StatusException(404, "this server has no such model or version");
    }
    exchange.target = named.map(version -> new Target(model, version)).orElse(Target.NONE);
    if (action.equals("infer")) {
      long receivedNanos = RealTime.clock().getAsLong();
      Supplier<CompletableFuture<Reply>> infer =
          () -> infer(exchange, model, named, receivedNanos, loop);
      return exchange.isLarge()
          ? CompletableFuture.supplyAsync(infer, workers).thenCompose(reply -> reply)
          : infer.get();
    }
    // The question loads the model; otherwise no balancer would ever send it a first request.
    Supplier<CompletableFuture<Optional<Signature>>> signature =
        () ->
            version(exchange, model, named)
                .thenCompose(version -> models.signature(model, version))
                .exceptionally(Endpoints::notLoaded);
    if (action.equals("ready")) {
      return promptly(() -> signature.get().thenApply(loaded -> true))
          .thenApply(
              ready ->
                  Reply.of(
                      ready ? 200 : 503,
                      json -> {
                        json.writeStringField("name", model);
                        json.writeBooleanField("ready", ready);
                      }));
    }
    CompletableFuture<Reply> description =
        action.equals("config")
            ? signature.get().thenApply(declared -> Descriptions.config(model, declared))
            : signature
                .get()
                .thenCombine(
                    source.versions(model).exceptionally(Endpoints::notLoaded),
                    (declared, known) ->
                        Descriptions.metadata(
                            model,
                            known.isEmpty() ? List.of(exchange.target.version()) : known,
                            declared));
    return description.orTimeout(options.timeout().toNanos(), TimeUnit.NANOSECONDS);
  }

  /** The version that the request names, or else the one that serves its user. */
  private CompletableFuture<String> version(
      Exchange exchange, String model, Optional<String> named) {
    return named
        .map(CompletableFuture::completedFuture)
        .orElseGet(
            () -> source.versionOf(model, exchange.user()).exceptionally(Endpoints::notLoaded))
        .thenApply(
            version -> {
              exchange.target = new Target(model, version);
              return version;
            });
  }

  private CompletableFuture<Reply> infer(
      Exchange exchange, String model, Optional<String> named, long receivedNanos, Executor loop) {
    Message request;
    I input;
    try {
      request = exchange.decode();
      input = toInput.apply(request.tensors());
    } catch (RuntimeException e) {
      // Labels the refusal if the version is known at once.
      version(exchange, model, named).cancel(false);
      throw e;
    }
    long nanos = options.timeout().toNanos();
    if (request.timeoutMicros() > 0) {
      nanos = Math.min(nanos, TimeUnit.MICROSECONDS.toNanos(request.timeoutMicros()));
    }
    Deadline deadline =
        Deadline.afterNanos(
            nanos - (RealTime.clock().getAsLong() - receivedNanos), RealTime.clock());
    return within(deadline, model, exchange, version(exchange, model, named))
        .thenCompose(
            version -> {
              CompletableFuture<Answer<O>> answer =
                  named.isPresent()
                      ? LoaderSource.predict(models, model, version, input, deadline)
                      : source.answer(model, version, exchange.user(), input, deadline);
              exchange.cancelOnRelease(answer);
              return answer;
            })
        .thenCompose(
            answer -> {
              exchange.target = new Target(model, answer.version());
              Tensors outputs = toOutputs.apply(answer.value());
              // Encoded elsewhere, so that the model's thread begins its next batch at once.
              return CompletableFuture.supplyAsync(
                  () -> {
                    Reply reply =
                        reply(
                            exchange,
                            MessageWriter.response(model, answer.version(), request, outputs));
                    outcomes.answered(
                        exchange.target, RealTime.clock().getAsLong() - receivedNanos);
                    return reply;
                  },
                  isLarge(outputs) ? workers : loop);
            });
  }

  /** Ends the wait for a model's first load at the deadline, or when the client goes away. */
  private static CompletableFuture<String> within(
      Deadline deadline, String model, Exchange exchange, CompletableFuture<String> version) {
    if (!version.isDone()) {
      Runnable cancel =
          RealTime.timer()
              .schedule(
                  Math.max(0, deadline.remainingNanos()),
                  () ->
                      version.completeExceptionally(
                          RejectedException.deadlineExceeded("model " + model)));
      exchange.cancelOnRelease(version);
      return version.whenComplete((found, failure) -> cancel.run());
    }
    return version;
  }

  private static boolean isLarge(Tensors outputs) {
    long elements = 0;
    for (Tensor tensor : outputs.byName().values()) {
      elements +=
          tensor.type() == Tensor.Type.BYTES ? LARGE_ELEMENTS : Array.getLength(tensor.values());
    }
    return elements >= LARGE_ELEMENTS;
  }

  private static Reply reply(Exchange exchange, Body body) {
    Optional<String> encoding =
        body.length() < COMPRESSED_BYTES ? Optional.empty() : exchange.acceptedEncoding();
    return new Reply(200, encoding.map(body::compressed).orElse(body), encoding);
  }

  /** Rethrows the failure of a load or a look-up, which is never the fault of the request. */
  private static <V> V notLoaded(Throwable failure) {
    Throwable cause = Reply.cause(failure);
    throw new CompletionException(
        cause instanceof IllegalArgumentException
            ? new IllegalStateException(cause.getMessage(), cause)
            : cause);
  }

  private CompletableFuture<Reply> ofRepository(Exchange exchange, List<String> path) {
    if (!options.repository()) {
      throw new StatusException(
          403, "repository calls are off; enable them with InferenceOptions.withRepository");
    }
    require(exchange, "POST");
    if (path.equals(List.of("index"))) {
      return CompletableFuture.completedFuture(
          new Reply(200, Json.value(this::writeIndex), Optional.empty()));
    }
    if (path.size() != 3 || !path.get(0).equals("models")) {
      throw unknown(exchange);
    }
    String model = name("model", path.get(1));
    CompletableFuture<Void> done =
        switch (path.get(2)) {
          case "load" ->
              source
                  .versions(model)
                  .thenCompose(
                      known ->
                          models.reload(
                              model, known.isEmpty() ? "1" : known.get(known.size() - 1)));
          case "unload" ->
              CompletableFuture.allOf(
                  models.loaded().stream()
                      .filter(loaded -> loaded.name().equals(model))
                      .map(loaded -> models.unload(model, loaded.version()))
                      .toArray(CompletableFuture<?>[]::new));
          default -> throw unknown(exchange);
        };
    return done.exceptionally(Endpoints::notLoaded).thenApply(none -> Reply.of(200, json -> {}));
  }

  private void writeIndex(JsonGenerator json) throws IOException {
    json.writeStartArray();
    for (ModelServer.Loaded loaded : models.loaded()) {
      json.writeStartObject();
      json.writeStringField("name", loaded.name());
      json.writeStringField("version", loaded.version());
      json.writeStringField("state", "READY");
      json.writeEndObject();
    }
    json.writeEndArray();
  }

  private static String name(String kind, String name) {
    if (!NAME.matcher(name).matches()) {
      throw StatusException.invalid(
          "the " + kind + " must match " + NAME + ", was " + StatusException.quote(name));
    }
    return name;
  }

  private static void require(Exchange exchange, String method) {
    if (!exchange.head.method().name().equals(method)) {
      throw new StatusException(
          405,
          "the method must be "
              + method
              + ", was "
              + StatusException.quote(exchange.head.method().name()));
    }
  }

  private static StatusException unknown(Exchange exchange) {
    return new StatusException(
        404, "no such endpoint: " + StatusException.quote(exchange.head.uri()));
  }
}
