package io.quorate.onnx;

import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Computes several requests in one batch, provided that each request gets the same answer as it
 * would alone. The shapes that a model declares do not show this: the first dimension of an output
 * may be the number of objects that were found in all images, and a model may compare its rows or
 * quantise them with one scale. So a real batch is also computed in parts whenever it has more rows
 * than any batch tested so far. Two of its requests are also tested with outliers, which reveal
 * small influences. These tests are samples, not a proof. Thread-safe.
 */
final class VerifiedRequestBatcher {
  private static final Logger log = LoggerFactory.getLogger(VerifiedRequestBatcher.class);

  /** Sums may be rounded differently for another number of rows. */
  private static final double RELATIVE_ERROR = 0.01;

  private static final double ABSOLUTE_ERROR = 0.001;

  /** A factor that is not round, since quantisation may represent round multiples exactly. */
  static final float OUTLIER = (float) (10 * Math.PI);

  /** Bounds the cost of a test, for which the callers of its batch wait. */
  private static final int MAX_PARTS = 8;

  private final String source;

  /** The most rows of a batch that has passed its test. */
  private final AtomicInteger testedRows = new AtomicInteger();

  /** The same for batches of different requests. Equal ones, as in a warm-up, hide most effects. */
  private final AtomicInteger testedVariedRows = new AtomicInteger();

  /** False until the first trial. */
  private volatile boolean agree;

  /** True once a trial has used different requests. */
  private volatile boolean proven;

  /** Requests may agree by accident, so the trial is repeated for batch 2, 4, 8 and so on. */
  private final AtomicLong batches = new AtomicLong();

  /** True once a trial has failed. A concurrent trial that passes must not undo that. */
  private volatile boolean isDisproved;

  /** Names the model as {@code source} in the log. */
  VerifiedRequestBatcher(String source) {
    this.source = source;
  }

  List<Tensors> predict(UnaryOperator<Tensors> model, List<Tensors> requests) {
    List<Tensors> answers = new ArrayList<>(requests);
    List<Integer> left = new ArrayList<>();
    for (int i = 0; i < requests.size(); i++) {
      left.add(i);
    }
    while (!left.isEmpty()) {
      Tensors first = requests.get(left.get(0));
      List<Integer> alike =
          left.size() > 1 && consistsOfRows(first) && !isDisproved
              ? left.stream().filter(i -> isAlike(first, requests.get(i))).toList()
              : List.of(left.get(0));
      boolean isDue = alike.size() > 1 && Long.bitCount(batches.incrementAndGet()) == 1;
      if (isDue || (alike.size() > 1 && !proven)) {
        tryTogether(model, alike.stream().map(requests::get).toList());
        alike = isDisproved ? alike.subList(0, 1) : alike;
      }
      left.removeAll(alike);
      Iterator<Tensors> computed =
          compute(model, alike.stream().map(requests::get).toList(), isDue).iterator();
      alike.forEach(i -> answers.set(i, computed.next()));
    }
    return answers;
  }

  /** Inputs may have different numbers of rows, such as one query and many documents. */
  private static boolean consistsOfRows(Tensors request) {
    return request.rows() > 0 && haveRows(request, request.rows());
  }

  private void tryTogether(UnaryOperator<Tensors> model, List<Tensors> alike) {
    Tensors first = alike.get(0);
    Optional<Tensors> other =
        alike.stream()
            .filter(each -> !haveEqualValues(each, copies(first, 0, each.rows())))
            .findFirst();
    if (other.isPresent() || !agree) {
      setAgree(answersAgree(model, first, other.orElse(first)));
      if (other.isPresent()) {
        proven = true;
      }
    }
  }

  static Tensors copies(Tensors request, int row, int count) {
    return joined(Collections.nCopies(count, rows(request, row, 1)));
  }

  static boolean haveEqualValues(Tensors a, Tensors b) {
    return a.byName().keySet().stream()
        .allMatch(name -> Objects.deepEquals(a.get(name).values(), b.get(name).values()));
  }

  private void setAgree(boolean agree) {
    this.agree = agree;
    if (!agree) {
      isDisproved = true;
      log.info("batching is turned off for {}: together, requests get other answers", source);
    }
  }

  static boolean isAlike(Tensors a, Tensors b) {
    return consistsOfRows(b)
        && a.byName().keySet().stream().allMatch(name -> a.get(name).hasRowsLike(b.get(name)));
  }

  private List<Tensors> compute(UnaryOperator<Tensors> model, List<Tensors> batch, boolean isDue) {
    Tensors input = joined(batch);
    Tensors output = model.apply(input);
    if (batch.size() == 1) {
      return List.of(output);
    }
    if (!haveRows(output, input.rows()) || !passes(model, batch, output, isDue)) {
      setAgree(false);
      return batch.stream().map(model).toList();
    }
    List<Tensors> answers = new ArrayList<>();
    int from = 0;
    for (Tensors request : batch) {
      answers.add(rows(output, from, request.rows()));
      from += request.rows();
    }
    return answers;
  }

  /** Tests a batch if a repetition is due, or if the batch is the largest so far. */
  private boolean passes(
      UnaryOperator<Tensors> model, List<Tensors> batch, Tensors output, boolean isDue) {
    int rows = output.rows();
    if (!isDue && rows <= testedVariedRows.get()) {
      return true;
    }
    boolean isVaried = batch.stream().anyMatch(each -> !haveEqualValues(each, batch.get(0)));
    if ((isVaried || rows > testedRows.get()) && !agreesWithParts(model, batch, output)) {
      return false;
    }
    (isVaried ? testedVariedRows : testedRows).accumulateAndGet(rows, Math::max);
    return true;
  }

  /** Computes the first request alone, and the others in parts of about equal length. */
  private static boolean agreesWithParts(
      UnaryOperator<Tensors> model, List<Tensors> batch, Tensors output) {
    int parts = Math.min(MAX_PARTS, batch.size());
    int from = 0;
    int row = 0;
    for (int part = 0; part < parts; part++) {
      int to = 1 + part * (batch.size() - 1) / (parts - 1);
      Tensors input = joined(batch.subList(from, to));
      try {
        if (!isLike(rows(output, row, input.rows()), model.apply(input))) {
          return false;
        }
      } catch (IllegalArgumentException | ModelFailure e) {
        log.debug("request is answered only together with others", e);
        return false;
      }
      from = to;
      row += input.rows();
    }
    return true;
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

  /** Returns whether two requests get the same answers alone and together. */
  private static boolean answersAgree(UnaryOperator<Tensors> model, Tensors a, Tensors b) {
    // These come first, so that a bad request is not taken for a property of the model.
    Tensors aAlone = model.apply(a);
    Tensors bAlone = model.apply(b);
    Tensors input = joined(List.of(a, b));
    try {
      Tensors both = model.apply(input);
      return haveRows(both, input.rows())
          && haveRows(aAlone, a.rows())
          && haveRows(bAlone, b.rows())
          && isLike(aAlone, rows(both, 0, a.rows()))
          && isLike(bAlone, rows(both, a.rows(), b.rows()))
          && ignoresOtherRows(model, input, both, 0, OUTLIER)
          && ignoresOtherRows(model, input, both, input.rows() - 1, -OUTLIER);
    } catch (OutputSizeLimit.OversizedAnswerException e) {
      throw e; // Smaller requests can still be computed together.
    } catch (IllegalArgumentException | ModelFailure e) {
      // A traced model may declare any number of rows, and still work for one number only.
      log.debug("requests cannot be computed together", e);
      return false;
    }
  }

  /**
   * Returns whether a row keeps its answer if all other rows are replaced by its copies, with
   * outliers for floats. The shapes stay the same, so no bit may change. This finds influences that
   * are smaller than rounding errors among ordinary requests.
   */
  static boolean ignoresOtherRows(
      UnaryOperator<Tensors> model, Tensors input, Tensors output, int row, float factor) {
    Tensors changed = copies(input, row, input.rows());
    Tensors answer;
    try {
      answer = model.apply(withOutliersBeside(row, changed, factor));
    } catch (IllegalArgumentException | ModelFailure e) {
      // The model may use a float as an index.
      answer = model.apply(changed);
    }
    return haveRows(answer, input.rows())
        && haveEqualValues(rows(output, row, 1), rows(answer, row, 1));
  }

  private static Tensors withOutliersBeside(int row, Tensors input, float factor) {
    Tensors copy = rows(input, 0, input.rows());
    for (Tensor tensor : copy.byName().values()) {
      if (tensor.values() instanceof float[] values) {
        int width = values.length / tensor.rows();
        for (int i = 0; i < values.length; i++) {
          values[i] = i / width == row ? values[i] : factor * (Math.abs(values[i]) + 1);
        }
      }
    }
    return copy;
  }

  static boolean isLike(Tensors one, Tensors other) {
    return one.byName().entrySet().stream()
        .allMatch(each -> areClose(each.getValue().values(), other.get(each.getKey()).values()));
  }

  /** Compares two arrays of values. Only floating-point numbers may differ. */
  private static boolean areClose(Object values, Object others) {
    if (Objects.deepEquals(values, others)) {
      return true;
    }
    if (values instanceof float[] a && others instanceof float[] b) {
      return a.length == b.length
          && IntStream.range(0, a.length).allMatch(i -> isClose(a[i], b[i]));
    }
    return values instanceof double[] a
        && others instanceof double[] b
        && a.length == b.length
        && IntStream.range(0, a.length).allMatch(i -> isClose(a[i], b[i]));
  }

  private static boolean isClose(double a, double b) {
    double largest = Math.max(Math.abs(a), Math.abs(b));
    return Double.isFinite(largest)
        ? Math.abs(a - b) <= ABSOLUTE_ERROR + RELATIVE_ERROR * largest
        : Double.compare(a, b) == 0;
  }
}
