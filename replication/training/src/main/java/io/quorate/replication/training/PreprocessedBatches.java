package io.quorate.replication.training;

import java.io.IOException;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.LongStream;

/** Batches with a {@link Preprocessing}, which can be read once it is fitted. Immutable. */
final class PreprocessedBatches<R, B> implements BatchSource<B> {
  private final BatchSource<R> rows;
  private final Preprocessing<R, B> preprocessing;
  private final Optional<Function<R, B>> transform;

  private PreprocessedBatches(
      BatchSource<R> rows, Preprocessing<R, B> preprocessing, Optional<Function<R, B>> transform) {
    this.rows = rows;
    this.preprocessing = preprocessing;
    this.transform = transform;
  }

  static <R, B> BatchSource<B> of(BatchSource<R> rows, Preprocessing<R, B> preprocessing) {
    if (rows instanceof PreprocessedBatches) {
      throw new IllegalStateException("the batches are preprocessed already: combine both steps");
    }
    return new PreprocessedBatches<>(rows, preprocessing, Optional.empty());
  }

  /** Passes the first epoch to the application. Blocks. */
  Map<String, String> fit(int shards) {
    Iterable<R> epoch =
        () ->
            LongStream.range(0, rows.stepsPerEpoch() * shards)
                .mapToObj(i -> rows.batch(0, i / shards, (int) (i % shards), shards))
                .iterator();
    return Objects.requireNonNull(preprocessing.fit(epoch), "fit returned null");
  }

  BatchSource<B> with(Map<String, String> fitted) {
    return new PreprocessedBatches<>(
        rows,
        preprocessing,
        Optional.of(
            Objects.requireNonNull(preprocessing.transform(fitted), "transform returned null")));
  }

  @Override
  public B batch(long epoch, long step, int shard, int shards) {
    if (transform.isEmpty()) {
      throw new IllegalStateException(
          "the preprocessing is not fitted: give these batches, unwrapped, to the worker of a"
              + " TrainingJob, or read them through TrainingJob.batches");
    }
    return transform.get().apply(rows.batch(epoch, step, shard, shards));
  }

  @Override
  public long stepsPerEpoch() {
    return rows.stepsPerEpoch();
  }

  @Override
  public String description() {
    return rows.description();
  }

  @Override
  public Map<String, String> listing() {
    return rows.listing();
  }

  @Override
  public BatchSource<B> pinnedTo(Map<String, String> settings) throws IOException {
    return new PreprocessedBatches<>(
        Objects.requireNonNull(rows.pinnedTo(settings), "pinnedTo returned null"),
        preprocessing,
        transform);
  }
}
