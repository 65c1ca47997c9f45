package io.quorate.examples.pipeline;

import io.quorate.examples.tabular.Row;
import io.quorate.examples.tabular.Scaling;
import io.quorate.replication.training.Preprocessing;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.StreamSupport;

/** Scales features by the statistics of a run's rows, in training and in serving. */
final class RowScaler implements Preprocessing<List<Row>, List<Row>> {
  @Override
  public Map<String, String> fit(Iterable<List<Row>> epoch) {
    Scaling scaling =
        Scaling.of(() ->
            StreamSupport.stream(epoch.spliterator(), false)
                .flatMap(List::stream)
                .map(Row::features)
                .iterator());
    return Map.of("means", format(scaling.means()), "factors", format(scaling.factors()));
  }

  @Override
  public Function<List<Row>, List<Row>> transform(Map<String, String> fitted) {
    Scaling scaling = scalingOf(fitted);
    return rows ->
        rows.stream()
            .map(row -> new Row(row.text(), row.label(), scaling.apply(row.features())))
            .toList();
  }

  static Scaling scalingOf(Map<String, String> fitted) {
    return new Scaling(parse(fitted.get("means")), parse(fitted.get("factors")));
  }

  private static String format(float[] values) {
    return IntStream.range(0, values.length)
        .mapToObj(i -> Float.toHexString(values[i]))
        .collect(Collectors.joining(" "));
  }

  private static float[] parse(String text) {
    String[] words = text.split(" ", -1);
    float[] values = new float[words.length];
    for (int i = 0; i < values.length; i++) {
      values[i] = Float.parseFloat(words[i]);
    }
    return values;
  }
}
