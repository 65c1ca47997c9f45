package io.quorate.inference;

import io.netty.handler.codec.http.QueryStringDecoder;
import io.quorate.inference.InferenceService.ModelName;
import io.quorate.resilience.RealTime;
import io.quorate.resilience.serving.ModelServer;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import tools.jackson.core.JsonGenerator;

/** Maps HTTP requests to the operations of the protocol. Thread-safe. */
final class HttpInferenceRouter {
  /** Shorter responses gain nothing from compression. */
  private static final int COMPRESSED_BYTES = 512;

  private static final Pattern INFER =
      Pattern.compile("/v2/models/([^/]+)(?:/versions/([^/]+))?/infer");

  private final ModelInferenceService<?, ?> service;
  private final ModelServer<?, ?> models;
  private final InferenceOptions options;
  private final Executor workers = RealTime.timer().executor();

  HttpInferenceRouter(ModelInferenceService<?, ?> service) {
    this.service = service;
    this.models = service.source.server();
    this.options = service.options();
  }

  /**
   * Answers a complete request; {@code loop} is the event loop of its connection. The future never
   * fails.
   */
  CompletableFuture<InferenceHttpResponse> answer(InferenceHttpExchange exchange, Executor loop) {
    return CompletableFuture.completedFuture(exchange)
        .thenCompose(request -> route(request, loop))
        .exceptionally(failure -> failed(exchange, failure));
  }

  /** Refuses an inference by its head if the model has used up its connections or its memory. */
  void requireRoom(InferenceHttpExchange exchange, long bodyBytes, int openConnections) {
    boolean needsMemory = bodyBytes > InferenceCall.FREE_BYTES;
    if (!needsMemory && openConnections <= ModelAdmissionLimiter.SHARED_CONNECTIONS) {
      return;
    }
    Matcher path = INFER.matcher(exchange.path());
    if (!path.matches()) {
      return;
    }
    ModelName name = new ModelName(path.group(1), Optional.ofNullable(path.group(2)));
    try {
      service.admissions.requireConnection(name.model(), openConnections);
      if (needsMemory) {
        service.admissions.requireMemory(name.model());
      }
    } catch (StatusException e) {
      service.labelRefusal(exchange.call, name);
      throw e;
    }
  }

  /** Counts and logs a failure, and returns its response. */
  InferenceHttpResponse failed(InferenceHttpExchange exchange, Throwable failure) {
    return InferenceHttpResponse.of(
        service.failed(exchange.call, exchange.path().endsWith("/infer"), failure));
  }

  private CompletableFuture<InferenceHttpResponse> route(
      InferenceHttpExchange exchange, Executor loop) {
    if (exchange.path().equals("/metrics")) {
      require(exchange, "GET");
      return CompletableFuture.supplyAsync(service.metrics::page, workers);
    }
    List<String> path = Arrays.asList(exchange.path().split("/"));
    if (path.size() < 2 || !path.get(0).isEmpty() || !path.get(1).equals("v2")) {
      throw unknown(exchange);
    }
    List<String> rest = path.subList(2, path.size());
    if (rest.size() > 1 && rest.get(0).equals("models")) {
      return ofModel(exchange, rest.get(1), rest.subList(2, rest.size()), loop);
    }
    if (rest.size() > 1 && rest.get(0).equals("repository")) {
      return ofRepository(exchange, rest.subList(1, rest.size()));
    }
    return ofServer(exchange, String.join("/", rest));
  }

  private CompletableFuture<InferenceHttpResponse> ofServer(
      InferenceHttpExchange exchange, String path) {
    if (!List.of("", "health/live", "health/ready").contains(path)) {
      throw unknown(exchange);
    }
    require(exchange, "GET");
    if (path.equals("health/ready")) {
      return service
          .isReady()
          .thenApply(ready ->
              InferenceHttpResponse.of(
                  ready ? 200 : 503, json -> json.writeBooleanProperty("ready", ready)));
    }
    boolean isLive = service.isLive();
    return CompletableFuture.completedFuture(
        path.isEmpty()
            ? JsonMetadataWriter.server(options.repository())
            : InferenceHttpResponse.of(
                isLive ? 200 : 503, json -> json.writeBooleanProperty("live", isLive)));
  }

  private CompletableFuture<InferenceHttpResponse> ofModel(
      InferenceHttpExchange exchange, String model, List<String> path, Executor loop) {
    if (path.equals(List.of("outcomes"))) {
      return CompletableFuture.completedFuture(reportOutcome(exchange, model));
    }
    boolean hasVersion = path.size() > 1 && path.get(0).equals("versions");
    String action = String.join("/", path.subList(hasVersion ? 2 : 0, path.size()));
    if (!List.of("infer", "ready", "config", "").contains(action)) {
      throw unknown(exchange);
    }
    require(exchange, action.equals("infer") ? "POST" : "GET");
    ModelName name = new ModelName(model, hasVersion ? Optional.of(path.get(1)) : Optional.empty());
    if (action.equals("infer")) {
      Supplier<CompletableFuture<InferenceHttpResponse>> infer =
          () -> service.infer(exchange.call, name, () -> decode(exchange, model), loop);
      return exchange.isLarge()
          ? CompletableFuture.supplyAsync(infer, workers).thenCompose(reply -> reply)
          : infer.get();
    }
    if (action.equals("ready")) {
      return service.isReady(exchange.call, name).thenApply(ready -> readiness(model, ready));
    }
    return service
        .describe(exchange.call, name)
        .thenApply(found ->
            action.equals("config")
                ? JsonMetadataWriter.config(model, found.signature())
                : JsonMetadataWriter.metadata(model, found.versions(), found.signature()));
  }

  private InferenceHttpResponse reportOutcome(InferenceHttpExchange exchange, String model) {
    require(exchange, "POST");
    Map<String, List<String>> query = new QueryStringDecoder(exchange.head.uri()).parameters();
    String value = parameter(query, "value");
    double outcome;
    try {
      outcome = Double.parseDouble(value);
    } catch (NumberFormatException e) {
      throw StatusException.invalid("value must be a number, was " + StatusException.quote(value));
    }
    boolean isCounted =
        service.source.reportOutcome(
            ModelInferenceService.checked("model", model), parameter(query, "receipt"), outcome);
    return InferenceHttpResponse.of(200, json -> json.writeBooleanProperty("counted", isCounted));
  }

  private static String parameter(Map<String, List<String>> query, String name) {
    List<String> values = query.getOrDefault(name, List.of());
    if (values.size() != 1) {
      throw StatusException.invalid("the query must have one " + name + ", had " + values.size());
    }
    return values.get(0);
  }

  private static InferenceHttpResponse readiness(String model, boolean isReady) {
    return InferenceHttpResponse.of(
        isReady ? 200 : 503,
        json -> {
          json.writeStringProperty("name", model);
          json.writeBooleanProperty("ready", isReady);
        });
  }

  private static InferenceService.Request<InferenceHttpResponse> decode(
      InferenceHttpExchange exchange, String model) {
    InferenceMessage request = exchange.decode();
    return new InferenceService.Request<>(
        request.tensors().withRequestedOutputs(request.outputs().keySet()),
        request.timeoutMicros(),
        (version, outputs) -> {
          var answer = new ModelSource.Answer<>(version, outputs, exchange.call.receipt);
          return reply(exchange, InferenceMessageWriter.response(model, answer, request));
        });
  }

  private static InferenceHttpResponse reply(
      InferenceHttpExchange exchange, InferenceHttpBody body) {
    Optional<String> encoding =
        body.length() < COMPRESSED_BYTES ? Optional.empty() : exchange.acceptedEncoding();
    return new InferenceHttpResponse(200, encoding.map(body::compressed).orElse(body), encoding);
  }

  private CompletableFuture<InferenceHttpResponse> ofRepository(
      InferenceHttpExchange exchange, List<String> path) {
    if (!options.repository()) {
      throw new StatusException(
          403, "repository calls are off; enable them with InferenceOptions.withRepository");
    }
    require(exchange, "POST");
    if (path.equals(List.of("index"))) {
      return CompletableFuture.completedFuture(
          new InferenceHttpResponse(200, InferenceJson.value(this::writeIndex), Optional.empty()));
    }
    if (path.size() != 3 || !path.get(0).equals("models")) {
      throw unknown(exchange);
    }
    String model = ModelInferenceService.checked("model", path.get(1));
    CompletableFuture<Void> done =
        switch (path.get(2)) {
          case "load" ->
              service
                  .source
                  .versions(model)
                  .thenCompose(known ->
                      models.reload(model, known.isEmpty() ? "1" : known.get(known.size() - 1)));
          case "unload" ->
              CompletableFuture.allOf(
                  models.loaded().stream()
                      .filter(loaded -> loaded.name().equals(model))
                      .map(loaded -> models.unload(model, loaded.version()))
                      .toArray(CompletableFuture<?>[]::new));
          default -> throw unknown(exchange);
        };
    return done.exceptionally(ModelInferenceService::notLoaded)
        .thenApply(none -> InferenceHttpResponse.of(200, json -> {}));
  }

  private void writeIndex(JsonGenerator json) {
    json.writeStartArray();
    for (ModelServer.Loaded loaded : models.loaded()) {
      json.writeStartObject();
      json.writeStringProperty("name", loaded.name());
      json.writeStringProperty("version", loaded.version());
      json.writeStringProperty("state", "READY");
      json.writeEndObject();
    }
    json.writeEndArray();
  }

  private static void require(InferenceHttpExchange exchange, String method) {
    if (!exchange.head.method().name().equals(method)) {
      throw new StatusException(
          405,
          "the method must be "
              + method
              + ", was "
              + StatusException.quote(exchange.head.method().name()));
    }
  }

  private static StatusException unknown(InferenceHttpExchange exchange) {
    return new StatusException(
        404, "no such endpoint: " + StatusException.quote(exchange.head.uri()));
  }
}
