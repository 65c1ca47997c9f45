package io.quorate.models;

import io.quorate.resilience.serving.ForwardingModel;
import io.quorate.resilience.serving.Model;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.LongSupplier;

/**
 * A user's model that records the time of each batch. The input of a pair is taken out of its batch
 * and computed alone, so that both versions are timed on equal work, whatever their load.
 *
 * <p>The first five batches of a loaded copy are not compared.
 */
final class TimedModel<I, O> extends ForwardingModel<I, O> {
  private final BatchTimeTracker times;
  private final LongSupplier clock;

  TimedModel(Model<I, O> model, BatchTimeTracker times, LongSupplier clock) {
    super(model);
    this.times = times;
    this.clock = clock;
    times.reset(model.concurrency(), clock.getAsLong());
  }

  @Override
  public List<O> predict(List<I> inputs, CompletionStage<Void> abandoned) {
    int index = inputs.size() == 1 ? -1 : times.indexToTime(inputs);
    if (index < 0) {
      return timed(inputs, abandoned);
    }
    List<I> others = new ArrayList<>(inputs);
    O answer = checked(List.of(others.remove(index)), abandoned).get(0);
    List<O> answers = new ArrayList<>(checked(others, abandoned));
    answers.add(index, answer);
    return answers;
  }

  private List<O> checked(List<I> inputs, CompletionStage<Void> abandoned) {
    List<O> answers = timed(inputs, abandoned);
    if (answers == null || answers.size() != inputs.size()) {
      throw new IllegalStateException(
          "the model returned "
              + (answers == null ? "null" : answers.size() + " answers")
              + " for "
              + inputs.size()
              + " inputs");
    }
    return answers;
  }

  private List<O> timed(List<I> inputs, CompletionStage<Void> abandoned) {
    long beganNanos = clock.getAsLong();
    times.begin(inputs.size(), beganNanos);
    try {
      return super.predict(inputs, abandoned);
    } finally {
      long nowNanos = clock.getAsLong();
      times.end(inputs, nowNanos - beganNanos, nowNanos);
    }
  }
}
