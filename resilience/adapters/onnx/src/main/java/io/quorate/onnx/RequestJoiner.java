package io.quorate.onnx;

import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;

/** Computes the requests whose rows have equal shapes together. The rows must be independent. */
final class RequestJoiner {
  private RequestJoiner() {}

  static List<Tensors> predict(UnaryOperator<Tensors> model, List<Tensors> requests) {
    List<Tensors> answers = new ArrayList<>(requests);
    List<Integer> left = new ArrayList<>(IntStream.range(0, requests.size()).boxed().toList());
    while (!left.isEmpty()) {
      Tensors first = requests.get(left.get(0));
      List<Integer> alike =
          left.size() > 1 && consistsOfRows(first)
              ? left.stream().filter(i -> isAlike(first, requests.get(i))).toList()
              : List.of(left.get(0));
      left.removeAll(alike);
      Iterator<Tensors> computed =
          compute(model, alike.stream().map(requests::get).toList()).iterator();
      alike.forEach(i -> answers.set(i, computed.next()));
    }
    return answers;
  }

  /** Inputs may have different numbers of rows, such as one query and many documents. */
  private static boolean consistsOfRows(Tensors request) {
    return request.rows() > 0 && haveRows(request, request.rows());
  }

  static boolean isAlike(Tensors a, Tensors b) {
    return consistsOfRows(b)
        && a.byName().keySet().stream().allMatch(name -> a.get(name).hasRowsLike(b.get(name)));
  }

  private static List<Tensors> compute(UnaryOperator<Tensors> model, List<Tensors> batch) {
    Tensors input = joined(batch);
    Tensors output = model.apply(input);
    if (batch.size() == 1) {
      return List.of(output);
    }
    requireRows(output, input.rows());
    List<Tensors> answers = new ArrayList<>();
    int from = 0;
    for (Tensors request : batch) {
      answers.add(rows(output, from, request.rows()));
      from += request.rows();
    }
    return answers;
  }

  /** Only a wrong declaration of independent rows can fail this check. */
  static void requireRows(Tensors output, int rows) {
    if (!haveRows(output, rows)) {
      throw new IllegalStateException(
          "a model with independent rows must answer each of " + rows + " rows, gave " + output);
    }
  }

  static Tensors joined(List<Tensors> requests) {
    TreeMap<String, Tensor> joined = new TreeMap<>();
    for (String name : requests.get(0).byName().keySet()) {
      joined.put(name, Tensor.joined(requests.stream().map(each -> each.get(name)).toList()));
    }
    return new Tensors(joined);
  }

  /** Some rows of each tensor. */
  static Tensors rows(Tensors all, int from, int count) {
    TreeMap<String, Tensor> some = new TreeMap<>();
    all.byName().forEach((name, tensor) -> some.put(name, tensor.rows(from, count)));
    return new Tensors(some);
  }

  static boolean haveRows(Tensors answer, int rows) {
    return answer.byName().values().stream().allMatch(output -> output.rows() == rows);
  }
}
