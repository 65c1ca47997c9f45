package io.quorate.examples.readme.settings;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.ExampleFormat;
import io.quorate.replication.data.FileBatchOptions;
import io.quorate.replication.data.FileBatches;
import io.quorate.replication.parameters.ParameterOptions;
import io.quorate.replication.parameters.ParameterStore;
import io.quorate.replication.training.MasterBuilder;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingWorker;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** A job with a running worker, and a file with a row that training does not touch. */
@SuppressWarnings("this-escape") // The fields use only the superclass, which is complete.
public abstract class Imports extends Tables {
  protected final Path vectors = write("vectors.csv", "key,0,1\n7,0.5,0.25\n");
  protected final Path exported = directory.resolve("items.csv");
  protected final ParameterStore tables =
      ParameterStore.open(environment, job, ParameterOptions.of(items), whoLeads);
  protected final MasterBuilder builder =
      TrainingMaster.builder(environment, job, Optimizer.sgd(1))
          .term(fencingToken)
          .initial(initial)
          .steps(steps);

  /** Starts the worker. */
  protected Imports() {
    ParameterStore own = ParameterStore.open(other, job, ParameterOptions.of(items), whoLeads);
    FileBatches<Click> clicks =
        FileBatches.open(
                other,
                DataFolder.of(folder),
                ExampleFormat.csv(',', true, Click::parse),
                FileBatchOptions.of(256, 16, 42))
            .join();
    TrainingWorker.staged(other, job, own.gradients(model), clicks)
        .parameters(initial.length)
        .master(whoLeads)
        .open();
  }

  @Override
  public void after() throws IOException {
    List<String> lines = Files.readAllLines(exported);
    super.after();
    assertThat(lines).hasSize(4).contains("7,0.5,0.25");
  }
}
