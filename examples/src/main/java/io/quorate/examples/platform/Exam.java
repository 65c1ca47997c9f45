package io.quorate.examples.platform;

import io.quorate.core.Environment;
import io.quorate.examples.training.Task;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.MasterBuilder;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.ParameterLayout;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import io.quorate.replication.training.WorkerBuilder;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.function.LongConsumer;

/**
 * The data that is learned and then used for questions. Safe for use by many threads.
 *
 * @param learnt examples, model and settings
 * @param classes what can be answered, for people, by label
 * @param prompt what a user types, for people
 * @param epochs how often all examples are seen unless a user says otherwise
 * @param rate of gradient descent
 * @param requiredAccuracy on held-out data, 0 to 1
 * @param heldOut questions that training does not see
 */
record Exam(
    Task<?> learnt,
    List<String> classes,
    String prompt,
    int epochs,
    double rate,
    double requiredAccuracy,
    List<Question> heldOut) {
  private static final int EPOCHS = 12;
  private static final int LANGUAGE_EPOCHS = 3;

  /** Higher than the task's own rate, which must also suit stale gradients. */
  private static final double LANGUAGE_RATE = 4;

  private static final double LANGUAGE_ACCURACY = 0.6;

  /**
   * A question whose answer is known.
   *
   * @param text as a user types it
   * @param label the index of the right class
   */
  record Question(String text, int label) {}

  /** Which language is a name in? Takes seconds. */
  static Exam languages() {
    var learnt = Task.languages();
    List<String> names =
        learnt.labels().stream()
            .map(tag -> Locale.forLanguageTag(tag).getDisplayLanguage(Locale.ENGLISH))
            .toList();
    return new Exam(
        learnt,
        names,
        "a name, such as Vereinigtes Königreich",
        LANGUAGE_EPOCHS,
        LANGUAGE_RATE,
        LANGUAGE_ACCURACY,
        questions(learnt));
  }

  /**
   * Which label does a row of {@code file} have? The model must get half of what always answering
   * the most frequent label gets wrong.
   *
   * @throws io.quorate.examples.tabular.TableException if it is no table of labels and numbers
   */
  static Exam table(Path file, long seed) {
    var learnt = Task.table(file, seed);
    List<Question> heldOut = questions(learnt);
    long[] counts = new long[learnt.labels().size()];
    heldOut.forEach(question -> counts[question.label()]++);
    long most = 0;
    for (long count : counts) {
      most = Math.max(most, count);
    }
    double blind = (double) most / heldOut.size();
    return new Exam(
        learnt,
        learnt.labels(),
        "the numbers of a row, such as " + heldOut.get(0).text(),
        EPOCHS,
        learnt.rate(),
        (1 + blind) / 2,
        heldOut);
  }

  private static <X> List<Question> questions(Task<X> learnt) {
    return learnt.heldOut().stream()
        .map(x -> new Question(learnt.text().apply(x), learnt.label().applyAsInt(x)))
        .toList();
  }

  Optimizer optimizer() {
    return Optimizer.momentum(rate, 0.9);
  }

  /** Steps that see each training example once. */
  long stepsPerEpoch() {
    return learnt.batches().stepsPerEpoch();
  }

  /**
   * The probability of each class.
   *
   * @throws IllegalArgumentException if {@code text} is no question of this exam
   */
  float[] probabilities(float[] parameters, String text) {
    return learnt.judgement().probabilities(parameters, text);
  }

  ParameterLayout layout() {
    return ParameterLayout.of("parameters", learnt.initial().length);
  }

  /** Configures a master that takes {@code steps} from the parameters {@code initial}. */
  MasterBuilder master(
      Environment environment, TrainingOptions options, float[] initial, long steps) {
    return TrainingMaster.builder(environment, options, optimizer()).initial(initial).steps(steps);
  }

  /** Configures a worker that passes the step of each piece of work to {@code before}. */
  WorkerBuilder<?> worker(Environment environment, TrainingOptions options, LongConsumer before) {
    return worker(learnt, environment, options, before);
  }

  private static <X> WorkerBuilder<List<X>> worker(
      Task<X> learnt, Environment environment, TrainingOptions options, LongConsumer before) {
    GradientFunction<List<X>> gradient =
        (parameters, batch, gradientSum, context) -> {
          before.accept(context.step());
          return learnt.gradient().compute(parameters, batch, gradientSum, context);
        };
    return TrainingWorker.builder(environment, options, gradient, learnt.batches())
        .parameters(learnt.initial().length);
  }
}
