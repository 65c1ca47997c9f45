package io.quorate.consensus.cluster;

import io.quorate.core.AgreedValue;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Report;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Spec;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.maintenance.StoreDefinition;
import io.quorate.core.maintenance.StoreProvider;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * Defines stores for a backup, and creates them for a restore. Maintenance then opens them.
 * Thread-safe.
 */
record StoreDefinitionHandler(
    ClusterContext context, ClusterNode cluster, Map<String, StoreProvider> providers) {
  /** Answers with the {@code definition} of a store, unless only the application can open it. */
  CompletableFuture<Report> define(ComponentId id) {
    Catalog.Entry entry = context.catalog().latest().entries().get(id);
    StoreProvider provider = providers.get(id.kind());
    if (entry == null || provider == null) {
      return CompletableFuture.completedFuture(Report.EMPTY);
    }
    return provider
        .prepare(id, entry.spec(), cluster)
        .thenCompose(opening ->
            opening.isEmpty()
                ? CompletableFuture.completedFuture(Report.EMPTY)
                : provider
                    .define(id, entry.spec(), cluster)
                    .thenApply(StoreDefinitionHandler::answer));
  }

  private static Report answer(Optional<StoreDefinition> definition) {
    return Report.of("definition", definition.map(StoreDefinition::encode));
  }

  /** Declares a store, unless it exists. May be repeated. */
  CompletableFuture<Void> create(ComponentId id, StoreDefinition definition) {
    return context
        .catalog()
        .store()
        .entry(id)
        .thenCompose(found ->
            found.filter(Catalog.Entry::holdsData).isPresent()
                ? CompletableFuture.allOf()
                : declare(id, definition));
  }

  /** Stores the options first, since the nodes open the store as soon as they see its entry. */
  private CompletableFuture<Void> declare(ComponentId id, StoreDefinition definition) {
    Spec spec = definition.spec();
    String[] values =
        Stream.concat(spec.values().stream(), Stream.of(definition.optionsName()))
            .toArray(String[]::new);
    return storeOptions(id, definition)
        .thenCompose(
            stored -> context.catalog().declare(id, spec.withValues(values), generation -> {}))
        .thenCompose(refusal -> {
          if (refusal.isPresent()) {
            throw new RefusedException(refusal.get());
          }
          return context.catalog().activate(id);
        });
  }

  /** Accepts the equal options of an earlier attempt. Others may belong to the application. */
  private CompletableFuture<Void> storeOptions(ComponentId id, StoreDefinition definition) {
    AgreedValue<byte[]> value = cluster.agreed(definition.optionsName());
    return value
        .compareAndSet(0, definition.options())
        .thenCompose(attempted -> value.read())
        .thenAccept(found -> {
          if (found.filter(its -> Arrays.equals(its.value(), definition.options())).isEmpty()) {
            throw new RefusedException(
                "the cluster has other options for "
                    + id
                    + " than the archive; let the application open the store, and restore"
                    + " again");
          }
        });
  }
}
