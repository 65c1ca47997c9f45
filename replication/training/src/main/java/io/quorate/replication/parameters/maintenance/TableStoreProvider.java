package io.quorate.replication.parameters.maintenance;

import io.quorate.core.Lifecycle;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Phase;
import io.quorate.core.catalog.Spec;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.maintenance.CatalogAccess;
import io.quorate.core.maintenance.StoreDefinition;
import io.quorate.core.maintenance.StoreProvider;
import io.quorate.core.storage.Storage;
import io.quorate.replication.cluster.SharedOptions;
import io.quorate.replication.parameters.ParameterOptions;
import io.quorate.replication.parameters.ParameterStore;
import io.quorate.replication.parameters.ParameterTable;
import io.quorate.replication.parameters.RowOptimizer;
import io.quorate.replication.parameters.core.RowLayout;
import io.quorate.replication.parameters.node.TableShape;
import io.quorate.replication.training.TrainingOptions;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Opens the tables of an ended job so that their files can be maintained. The tables load no rows
 * into memory.
 */
public final class TableStoreProvider implements StoreProvider {
  private static final long MEMORY_BYTES = 1 << 20;

  /** The floats of a row that hold its last step. */
  private static final int STEP_FLOATS = 2;

  /** Called by the service loader. */
  public TableStoreProvider() {}

  @Override
  public List<String> kinds() {
    return List.of("tables");
  }

  /** Rows that a leaving node gives to maintained tables would be missing from the open ones. */
  @Override
  public boolean joinsOpenStores(String kind) {
    return false;
  }

  @Override
  public CompletableFuture<Optional<StoreDefinition>> define(
      ComponentId id, Spec spec, ClusterNode cluster) {
    return SharedOptions.define(cluster, TableShape.valueName(id.name()), spec);
  }

  @Override
  public boolean isEmpty(ComponentId id, Spec spec, Storage storage) {
    return !spec.directories().isEmpty()
        && spec.directories().stream()
            .filter(storage::exists)
            .allMatch(path -> storage.list(path).isEmpty());
  }

  /** Completes empty unless the job has ended, and has shared the shape of its tables. */
  @Override
  public CompletableFuture<Optional<Supplier<Lifecycle>>> prepare(
      ComponentId id, Spec spec, ClusterNode cluster) {
    String job = id.name();
    return CatalogAccess.of(cluster)
        .job(new ComponentId("training", job))
        .read()
        .thenCombine(
            cluster.agreed(TableShape.valueName(job)).read(),
            (record, shared) ->
                shared
                    .map(found -> SharedOptions.decode(found.value()))
                    // A restore writes the tables before the job's record.
                    .filter(options ->
                        record
                            .map(its -> its.value().phase() != Phase.ACTIVE)
                            .orElse(options.get(SharedOptions.RESTORED, 0) == 1))
                    .map(TableShape::of)
                    .map(shape -> () -> open(cluster, job, shape)));
  }

  private static Lifecycle open(ClusterNode cluster, String job, TableShape shape) {
    RowLayout layout = shape.layout();
    return ParameterStore.open(
        cluster,
        TrainingOptions.of(job, "closed", layout.shards(), 0),
        ParameterOptions.of(
                layout.tables().stream()
                    .map(TableStoreProvider::tableLike)
                    .toArray(ParameterTable[]::new))
            .withDirectory(shape.directory())
            .withSlots(layout.slots())
            .withMemoryBytes(MEMORY_BYTES));
  }

  /** The optimizer never runs, and only determines the length of a row. */
  private static ParameterTable tableLike(RowLayout.Table table) {
    RowOptimizer optimizer =
        switch (table.floats() - table.width() - STEP_FLOATS) {
          case 0 -> RowOptimizer.sgd(1);
          case 1 -> RowOptimizer.adagrad(1);
          default -> RowOptimizer.adam(1);
        };
    return ParameterTable.of(table.name(), table.width()).withOptimizer(optimizer);
  }
}
