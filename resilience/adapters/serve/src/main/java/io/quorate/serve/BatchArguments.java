package io.quorate.serve;

import io.quorate.resilience.serving.BatchOptions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Option;
import picocli.CommandLine.TypeConversionException;

/** The command-line options for the batches and the queue of each model. */
final class BatchArguments {
  /** The batch size of one model, or of all others if the name is empty. */
  record BatchSize(String model, int rows) {}

  static final class BatchSizeConverter implements ITypeConverter<BatchSize> {
    @Override
    public BatchSize convert(String text) {
      int equals = text.indexOf('=');
      if (equals == 0) {
        throw new TypeConversionException("must be ROWS or MODEL=ROWS, was " + text);
      }
      return new BatchSize(
          equals < 0 ? "" : text.substring(0, equals),
          new OptionConverters.Count().convert(text.substring(equals + 1)));
    }
  }

  @Option(
      names = "--batch-size",
      paramLabel = "[MODEL=]ROWS",
      converter = BatchSizeConverter.class,
      description =
          "The most rows that are computed together, for all models or for one; may be repeated."
              + " With 1, requests are neither joined nor split. Default: 64, or 256 on a GPU.")
  private List<BatchSize> sizes = new ArrayList<>();

  @Option(
      names = "--independent-rows",
      paramLabel = "MODEL",
      description =
          "Declares that no row of this ONNX model affects another, where its graph does not prove"
              + " it. Its requests are then joined and split. May be repeated.")
  private List<String> independent = new ArrayList<>();

  @Option(
      names = "--max-waiting",
      paramLabel = "COUNT",
      converter = OptionConverters.Count.class,
      description = "The most requests that wait for one version of a model. Default: 4096.")
  private int maxWaiting = BatchOptions.defaults().maxWaiting();

  /** The options of the models without a size of their own. */
  BatchOptions options() {
    BatchOptions options = BatchOptions.defaults().withMaxWaiting(maxWaiting);
    for (BatchSize size : sizes) {
      options = size.model.isEmpty() ? options.withMaxRows(size.rows) : options;
    }
    return options;
  }

  Map<String, Integer> rowsByModel() {
    Map<String, Integer> rows = new TreeMap<>();
    sizes.forEach(size -> rows.put(size.model, size.rows));
    rows.remove("");
    return rows;
  }

  /** The size that was set for this model, or else for all models. */
  OptionalInt rowsOf(String model) {
    return Stream.of(model, "")
        .flatMap(name -> sizes.reversed().stream().filter(size -> size.model.equals(name)))
        .mapToInt(BatchSize::rows)
        .findFirst();
  }

  /** The models whose rows are declared to be independent. */
  Set<String> independentModels() {
    return new TreeSet<>(independent);
  }
}
