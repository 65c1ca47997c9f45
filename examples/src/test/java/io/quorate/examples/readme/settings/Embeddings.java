package io.quorate.examples.readme.settings;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.parameters.ParameterOptions;
import io.quorate.replication.parameters.ParameterStore;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.MasterBuilder;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** A cluster of two nodes, of which the other one has opened a job with a table. */
@SuppressWarnings("this-escape") // The fields use only the superclass, which is complete.
public abstract class Embeddings extends Tables {
  private final List<Cluster> nodes = Cluster.local(directory.resolve("cluster"), 2, "a", "b");
  private final Path vectors = write("vectors.csv", "key,0,1\n7,0.5,0.25\n");

  protected final Cluster cluster = nodes.getFirst();
  protected final TrainingOptions options = TrainingOptions.of("clicks", "towers-3", 2, 42);
  protected final MasterBuilder master = masterOn(cluster);

  /** Each batch has a click on each of two items. Hides the batches of numbers. */
  protected final BatchSource<List<Click>> batches =
      new BatchSource<>() {
        @Override
        public List<Click> batch(long epoch, long step, int shard, int shards) {
          return List.of(new Click(1, true), new Click(2, false));
        }

        @Override
        public long stepsPerEpoch() {
          return 1;
        }
      };

  /** Opens the job on the other node. */
  protected Embeddings() {
    nodes.forEach(node -> await(node.ready()));
    train(nodes.getLast(), tablesOn(nodes.getLast()));
  }

  final ParameterStore tablesOn(Cluster node) {
    ParameterStore tables = ParameterStore.open(node, options, ParameterOptions.of(items));
    tables.importRows(items, () -> Files.newInputStream(vectors));
    return tables;
  }

  final TrainingJob train(Cluster node, ParameterStore tables) {
    CheckpointStore store = CheckpointStore.open(node, "clicks");
    var worker =
        TrainingWorker.staged(node.environment(), options, tables.gradients(model), batches);
    return TrainingJob.open(
        node, options, masterOn(node), worker.parameters(1), term -> tables.lead(term, store));
  }

  private MasterBuilder masterOn(Cluster node) {
    return TrainingMaster.builder(node.environment(), options, Optimizer.sgd(1))
        .initial(new float[1])
        .run(1)
        .steps(steps);
  }

  @Override
  public void after() throws IOException {
    nodes.forEach(Cluster::close);
    super.after();
  }
}
