package io.quorate.models;

import io.quorate.core.Metrics;
import io.quorate.core.admin.Report;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** All models on this node. Owned by the scope, unless stated otherwise. */
final class Replica {
  private static final Logger log = LoggerFactory.getLogger(ModelRegistry.class);
  private static final String MISSING = "model_versions_missing";
  private static final long TICK_NANOS = 1_000_000_000L;
  private static final long SWEEP_NANOS = 60_000_000_000L;

  private final ServedModel.Host host;
  private final CatalogCopy copy;
  private final Predicate<String> served;
  private final SortedMap<String, ServedModel> models = new TreeMap<>();
  private final Map<CompletableFuture<Void>, BooleanSupplier> waiting = new LinkedHashMap<>();

  /** Null until the entries are known. Also read by other threads, as is the next field. */
  private volatile SortedMap<String, Route> routes;

  private volatile long missing;

  Replica(Function<Runnable, ServedModel.Host> hostOf, Catalog catalog, Predicate<String> served) {
    this.host = hostOf.apply(this::follow);
    this.copy = new CatalogCopy(host.environment(), host.scope(), catalog, this::follow);
    this.served = served;
  }

  void begin() {
    Metrics metrics = host.environment().metrics();
    metrics.describe(MISSING, "Versions that have users, and are not loaded on this node.");
    metrics.gauge(MISSING, () -> missing);
    copy.begin();
    host.scope().every(TICK_NANOS, this::follow);
    host.scope().every(SWEEP_NANOS, () -> host.files().sweep(copy.entries().values()));
  }

  CatalogCopy copy() {
    return copy;
  }

  /** Any thread: empty until the entries are known. */
  Optional<SortedMap<String, Route>> routes() {
    return Optional.ofNullable(routes);
  }

  private void follow() {
    if (!copy.isKnown() || host.scope().isClosed()) {
      return;
    }
    SortedMap<String, ModelEntry> entries = copy.entries();
    entries.keySet().forEach(name -> models.computeIfAbsent(name, this::open));
    SortedMap<String, Route> next = new TreeMap<>();
    models.forEach(
        (name, model) -> {
          model.follow(entries.getOrDefault(name, ModelEntry.empty(name)));
          if (entries.containsKey(name)) {
            next.put(name, model.route());
          }
        });
    routes = next;
    missing = models.values().stream().mapToLong(model -> model.missing().size()).sum();
    List.copyOf(waiting.keySet()).forEach(this::settle);
  }

  private ServedModel open(String name) {
    try {
      return new ServedModel(host, name, served.test(name));
    } catch (RuntimeException e) {
      log.error("model not served, since the option served has failed name={}", name, e);
      return new ServedModel(host, name, false);
    }
  }

  /** Completes once {@code condition} holds, and fails if it throws. */
  CompletableFuture<Void> when(BooleanSupplier condition) {
    CompletableFuture<Void> result = new CompletableFuture<>();
    waiting.put(result, condition);
    settle(result);
    return result;
  }

  private void settle(CompletableFuture<Void> result) {
    try {
      if (!result.isDone() && waiting.get(result).getAsBoolean()) {
        result.complete(null);
      }
    } catch (RolledBackException e) {
      result.completeExceptionally(e);
    }
    if (result.isDone()) {
      waiting.remove(result);
    }
  }

  Optional<ServedModel> model(String name) {
    return Optional.ofNullable(models.get(name));
  }

  boolean isReady() {
    return copy.isKnown() && models.values().stream().allMatch(ServedModel::isReady);
  }

  Report report() {
    List<Report> parts =
        copy.entries().keySet().stream().map(name -> models.get(name).report()).toList();
    Optional<String> problem =
        !copy.isKnown()
            ? Optional.of("the node has not read the list of models yet")
            : parts.stream()
                .filter(part -> !part.texts("missing").isEmpty())
                .map(part -> part.text("problem"))
                .findFirst()
                .or(copy::problem);
    return Report.of("ready", isReady()).with("problem", problem).with("models", parts);
  }

  void close() {
    copy.close();
    models.values().forEach(ServedModel::close);
    host.environment().metrics().remove(MISSING);
  }
}
