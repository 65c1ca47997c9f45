package io.quorate.examples.platform;

import io.quorate.core.codec.ByteWriter;
import io.quorate.models.ModelRegistry;
import io.quorate.models.ReleaseOptions;
import io.quorate.models.RolledBackException;
import io.quorate.replication.checkpoint.ShardSource;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/** A model whose training has diverged is released; overcome when the registry rolls it back. */
final class BadModel implements Fault {
  private static final String VERSION = "3";

  private final Platform platform;
  private CompletableFuture<Throwable> outcome;

  BadModel(Platform platform) {
    this.platform = platform;
  }

  @Override
  public String name() {
    return "bad model released";
  }

  @Override
  public Duration limit() {
    return Duration.ofSeconds(15);
  }

  @Override
  public String strike() {
    ByteWriter parameters = new ByteWriter();
    IntStream.range(0, platform.exam.learnt().initial().length)
        .forEach(i -> parameters.float32(Float.NaN));
    ModelRegistry<?, ?> models = platform.any().models;
    ReleaseOptions plan = ReleaseOptions.defaults().withSteps(25, 50);
    outcome =
        models
            .publish(
                Application.MODEL,
                VERSION,
                Map.of("parameters", ShardSource.of(parameters.toByteArray())))
            .thenCompose(published -> models.release(Application.MODEL, VERSION, plan))
            .handle((released, failure) -> failure == null ? null : failure.getCause());
    return "model " + VERSION + ", whose parameters are NaN, is released to 25 % of the users";
  }

  @Override
  public boolean isOvercome() {
    return outcome.getNow(null) instanceof RolledBackException;
  }

  @Override
  public String mend() throws Exception {
    platform.any().models.rollback(Application.MODEL, VERSION).get(1, TimeUnit.MINUTES);
    return isOvercome()
        ? outcome.join().getMessage()
        : "model " + VERSION + " is rolled back by hand";
  }
}
