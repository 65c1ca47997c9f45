package io.quorate.examples.readme.settings;

import io.quorate.replication.parameters.ParameterTable;
import io.quorate.replication.parameters.RowGradientFunction;
import io.quorate.replication.parameters.RowKeys;
import io.quorate.replication.parameters.Rows;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.TrainingOptions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** A job with a table of rows, with the parts that an application provides. */
public abstract class Tables extends Job {
  protected final ParameterTable items = ParameterTable.of("items", 2);
  protected final Path folder =
      write("clicks/day-1.csv", "item,bought\n" + "1,1\n2,0\n".repeat(32)).getParent();
  protected final long[] keys = {1, 2};
  protected final TrainingOptions job = TrainingOptions.of("clicks", "towers-3", 16, 42);
  protected final RowGradientFunction<List<Click>> model =
      new RowGradientFunction<>() {
        @Override
        public void keys(List<Click> batch, RowKeys wanted) {
          batch.forEach(click -> wanted.add(items, click.item));
        }

        @Override
        public Loss compute(
            float[] parameters, List<Click> batch, Rows rows, float[] sum, StepContext context) {
          for (int i = 0; i < batch.size(); i++) {
            rows.gradientSums(items)[rows.offset(items, i)] += batch.get(i).bought ? -1 : 1;
          }
          return new Loss(0, batch.size());
        }
      };

  final Path write(String name, String text) {
    try {
      Files.createDirectories(directory.resolve(name).getParent());
      return Files.writeString(directory.resolve(name), text);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** An example. */
  protected record Click(long item, boolean bought) {
    /** Reads a row. */
    public static Click parse(List<String> cells) {
      return new Click(Long.parseLong(cells.get(0)), cells.get(1).equals("1"));
    }
  }
}
