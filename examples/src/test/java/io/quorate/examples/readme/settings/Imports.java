package io.quorate.examples.readme.settings;

import static io.quorate.core.Blocking.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.replication.parameters.ParameterStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** A finished job with a table, and an imported row that training has not touched. */
@SuppressWarnings("this-escape") // The fields use only the superclass, which is complete.
public abstract class Imports extends Embeddings {
  protected final Path file = directory.resolve("items.csv");
  protected final ParameterStore tables = tablesOn(cluster);

  /** Trains the table. */
  protected Imports() {
    await(train(cluster, tables).model());
  }

  @Override
  public void after() throws IOException {
    List<String> lines = Files.readAllLines(file);
    super.after();
    assertThat(lines).hasSize(4).contains("7,0.5,0.25");
  }
}
