package io.quorate.resilience.serving;

import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * The base of a model that wraps another one. It forwards each method that a subclass does not
 * override, so that the wrapper loses no check and no limit.
 *
 * @param <I> the type of inputs
 * @param <O> the type of answers
 * @since 0.5.0
 */
public abstract class ForwardingModel<I, O> implements Model<I, O> {
  private final Model<I, O> model;

  protected ForwardingModel(Model<I, O> model) {
    this.model = Objects.requireNonNull(model, "model");
  }

  /** Calls {@link #predict(List, CompletionStage)}, which is the method to override. */
  @Override
  public final List<O> predict(List<I> inputs) {
    return predict(inputs, new CompletableFuture<>());
  }

  @Override
  public List<O> predict(List<I> inputs, CompletionStage<Void> abandoned) {
    return model.predict(inputs, abandoned);
  }

  @Override
  public void check(I input) {
    model.check(input);
  }

  @Override
  public void checkAnswer(O answer) {
    model.checkAnswer(answer);
  }

  @Override
  public int rows(I input) {
    return model.rows(input);
  }

  @Override
  public int maxRows() {
    return model.maxRows();
  }

  @Override
  public int chooseBatchRows(int configured) {
    return model.chooseBatchRows(configured);
  }

  @Override
  public int concurrency() {
    return model.concurrency();
  }

  @Override
  public long bytes() {
    return model.bytes();
  }

  @Override
  public Optional<Signature> signature() {
    return model.signature();
  }

  @Override
  public void close() {
    model.close();
  }
}
