package io.quorate.inference;

import com.fasterxml.jackson.core.JsonGenerator;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.RealTime;
import io.quorate.resilience.Verdict;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.Signature;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.lang.reflect.Array;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.regex.Pattern;

/** Answers the requests of the protocol from a {@link ModelServer}. Thread-safe. */
final class Endpoints<I, O> {
  /** Names that no loader can mistake for a path. */
  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}");

  private static final long VERSIONS_NANOS = 1_000_000_000;
  private static final int MAX_CACHED = 10_000;
  private static final long READY_MILLIS = 250;
  private static final int LARGE_ELEMENTS = 8192;

  /** Shorter responses gain nothing from compression. */
  private static final int COMPRESSED_BYTES = 512;

  private record Versions(CompletableFuture<List<String>> names, long askedNanos) {}

  private final ModelServer<I, O> models;
  private final Function<Tensors, I> toInput;
  private final Function<O, Tensors> toOutputs;
  private final InferenceOptions options;
  private final Executor workers = RealTime.timer().executor();
  private final Map<String, Versions> versions = new ConcurrentHashMap<>();
  private volatile boolean isReady = true;

  Endpoints(
      ModelServer<I, O> models,
      Function<Tensors, I> toInput,
      Function<O, Tensors> toOutputs,
      InferenceOptions options) {
    this.models = Objects.requireNonNull(models, "models");
    this.toInput = Objects.requireNonNull(toInput, "toInput");
    this.toOutputs = Objects.requireNonNull(toOutputs, "toOutputs");
    this.options = Objects.requireNonNull(options, "options");
  }

  void setNotReady() {
    isReady = false;
  }

  /** Answers a complete request; {@code loop} is the event loop of its connection. */
  CompletableFuture<Reply> answer(Exchange exchange, Executor loop) {
    try {
      String uri = exchange.head.uri();
      int query = uri.indexOf('?');
      List<String> path = Arrays.asList((query < 0 ? uri : uri.substring(0, query)).split("/"));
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
      return CompletableFuture.completedFuture(ofServer(exchange, String.join("/", rest)));
    } catch (StatusException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private Reply ofServer(Exchange exchange, String path) {
    boolean ready = isReady && !models.isClosed();
    Reply reply =
        switch (path) {
          case "" ->
              Reply.of(
                  200,
                  json -> {
                    json.writeStringField("name", "quorate");
                    json.writeStringField(
                        "version",
                        Objects.requireNonNullElse(
                            getClass().getPackage().getImplementationVersion(), "unknown"));
                    json.writeArrayFieldStart("extensions");
                    json.writeString("binary_tensor_data");
                    if (options.repository()) {
                      json.writeString("model_repository");
                    }
                    json.writeEndArray();
                  });
          case "health/live" -> Reply.of(200, json -> json.writeBooleanField("live", true));
          case "health/ready" ->
              Reply.of(ready ? 200 : 503, json -> json.writeBooleanField("ready", ready));
          default -> throw unknown(exchange);
        };
    require(exchange, "GET");
    return reply;
  }

  private CompletableFuture<Reply> ofModel(
      Exchange exchange, String model, List<String> path, Executor loop) {
    boolean hasVersion = path.size() > 1 && path.get(0).equals("versions");
    String action = String.join("/", path.subList(hasVersion ? 2 : 0, path.size()));
    if (!action.equals("infer") && !action.equals("ready") && !action.isEmpty()) {
      throw unknown(exchange);
    }
    require(exchange, action.equals("infer") ? "POST" : "GET");
    CompletableFuture<List<String>> candidates =
        hasVersion
            ? CompletableFuture.completedFuture(List.of(name("version", path.get(1))))
            : candidates(model);
    if (action.equals("ready")) {
      return ready(model, candidates);
    }
    if (action.isEmpty()) {
      return candidates
          .thenCompose(known -> withLoadable(model, known, chosen -> metadata(model, chosen)))
          .orTimeout(options.timeout().toNanos(), TimeUnit.NANOSECONDS);
    }
    long receivedNanos = RealTime.clock().getAsLong();
    Function<List<String>, CompletableFuture<Reply>> infer =
        known -> infer(exchange, model, known, receivedNanos, loop);
    return exchange.isLarge()
        ? candidates.thenComposeAsync(infer, workers)
        : candidates.thenCompose(infer);
  }

  /**
   * Calls the last of the versions. If that version cannot be loaded, for example while its file is
   * being copied, calls the one before.
   */
  private <V> CompletableFuture<V> withLoadable(
      String model, List<String> candidates, Function<String, CompletableFuture<V>> call) {
    int last = candidates.size() - 1;
    CompletableFuture<V> answer = call.apply(candidates.get(last));
    if (last == 0) {
      return answer;
    }
    return answer.exceptionallyCompose(
        failure -> {
          boolean isBroken =
              Verdict.of(answer) == Verdict.FAILED && !isLoaded(model, candidates.get(last));
          return isBroken ? withLoadable(model, candidates.subList(0, last), call) : answer;
        });
  }

  private boolean isLoaded(String model, String version) {
    return models.loaded().stream()
        .anyMatch(loaded -> loaded.name().equals(model) && loaded.version().equals(version));
  }

  private CompletableFuture<Reply> infer(
      Exchange exchange, String model, List<String> candidates, long receivedNanos, Executor loop) {
    Message request = exchange.decode();
    long nanos = options.timeout().toNanos();
    if (request.timeoutMicros() > 0) {
      nanos = Math.min(nanos, TimeUnit.MICROSECONDS.toNanos(request.timeoutMicros()));
    }
    Deadline deadline =
        Deadline.afterNanos(
            nanos - (RealTime.clock().getAsLong() - receivedNanos), RealTime.clock());
    I input = toInput.apply(request.tensors());
    return withLoadable(
        model,
        candidates,
        version -> {
          CompletableFuture<O> answer = models.predict(model, version, input, deadline);
          exchange.cancelOnRelease(answer);
          // Encoded elsewhere, so that the model's thread begins its next batch at once.
          return answer
              .thenApply(toOutputs)
              .thenCompose(
                  outputs ->
                      CompletableFuture.supplyAsync(
                          () ->
                              reply(
                                  exchange,
                                  MessageWriter.response(model, version, request, outputs)),
                          isLarge(outputs) ? workers : loop));
        });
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

  /** The question loads the model; otherwise no balancer would ever send it a first request. */
  private CompletableFuture<Reply> ready(String model, CompletableFuture<List<String>> candidates) {
    Function<String, CompletableFuture<Optional<Signature>>> load =
        version -> models.signature(model, version).exceptionally(Endpoints::notLoaded);
    CompletableFuture<Boolean> loaded =
        isReady
            ? candidates
                .thenCompose(known -> withLoadable(model, known, load))
                .thenApply(signature -> true)
                .completeOnTimeout(false, READY_MILLIS, TimeUnit.MILLISECONDS)
            : CompletableFuture.completedFuture(false);
    return loaded
        .exceptionally(Endpoints::notLoaded)
        .thenApply(
            ready ->
                Reply.of(
                    ready ? 200 : 503,
                    json -> {
                      json.writeStringField("name", model);
                      json.writeBooleanField("ready", ready);
                    }));
  }

  /** Rethrows the failure of a load or a look-up, which is never the fault of the request. */
  private static <V> V notLoaded(Throwable failure) {
    Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
    throw new CompletionException(
        cause instanceof IllegalArgumentException
            ? new IllegalStateException(cause.getMessage(), cause)
            : cause);
  }

  private CompletableFuture<Reply> metadata(String model, String version) {
    return models
        .signature(model, version)
        .exceptionally(Endpoints::notLoaded)
        .thenCombine(
            versions(model),
            (signature, known) ->
                Reply.of(
                    200,
                    json -> {
                      json.writeStringField("name", model);
                      json.writeArrayFieldStart("versions");
                      for (String each : known.isEmpty() ? List.of(version) : known) {
                        json.writeString(each);
                      }
                      json.writeEndArray();
                      json.writeStringField(
                          "platform", signature.map(Signature::platform).orElse("java"));
                      write(json, "inputs", signature.map(Signature::inputs).orElse(List.of()));
                      write(json, "outputs", signature.map(Signature::outputs).orElse(List.of()));
                    }));
  }

  private static void write(JsonGenerator json, String field, List<Signature.Port> ports)
      throws IOException {
    json.writeArrayFieldStart(field);
    for (Signature.Port port : ports) {
      json.writeStartObject();
      json.writeStringField("name", port.name());
      json.writeStringField("datatype", port.type().name());
      json.writeArrayFieldStart("shape");
      for (long dimension : port.shape()) {
        json.writeNumber(dimension);
      }
      json.writeEndArray();
      json.writeEndObject();
    }
    json.writeEndArray();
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
    versions.remove(model);
    CompletableFuture<Void> done =
        switch (path.get(2)) {
          case "load" ->
              candidates(model)
                  .thenCompose(known -> models.reload(model, known.get(known.size() - 1)));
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

  /** The versions for a request that names none, the preferred one last. */
  private CompletableFuture<List<String>> candidates(String model) {
    return versions(model).thenApply(known -> known.isEmpty() ? List.of("1") : known);
  }

  /** The loader's last answer. A new one is fetched in the background once a second. */
  private CompletableFuture<List<String>> versions(String model) {
    long nowNanos = RealTime.clock().getAsLong();
    Versions known = versions.get(model);
    if (known != null
        && (nowNanos - known.askedNanos() < VERSIONS_NANOS || !known.names().isDone())) {
      return known.names();
    }
    if (versions.size() >= MAX_CACHED) {
      versions.clear();
    }
    boolean isUsable =
        known != null
            && !known.names().isCompletedExceptionally()
            && nowNanos - known.askedNanos() < 2 * VERSIONS_NANOS;
    if (isUsable && !versions.replace(model, known, new Versions(known.names(), nowNanos))) {
      return known.names();
    }
    CompletableFuture<List<String>> asked =
        models
            .versions(model)
            .orTimeout(options.timeout().toNanos(), TimeUnit.NANOSECONDS)
            .exceptionally(Endpoints::notLoaded);
    if (isUsable) {
      asked.whenComplete((names, failure) -> versions.put(model, new Versions(asked, nowNanos)));
      return known.names();
    }
    versions.put(model, new Versions(asked, nowNanos));
    return asked;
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
