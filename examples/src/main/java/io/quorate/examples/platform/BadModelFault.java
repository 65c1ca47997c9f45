package io.quorate.examples.platform;

import io.quorate.models.ReleaseOptions;
import io.quorate.models.RolledBackException;
import io.quorate.replication.training.Weights;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * A fault that releases a model whose training has diverged. The fault is overcome when the
 * registry rolls the model back.
 */
final class BadModelFault implements Fault {
  private static final String VERSION = "3";

  private final Platform platform;
  private CompletableFuture<Throwable> outcome;

  BadModelFault(Platform platform) {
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
    float[] parameters = new float[platform.exam.layout().size()];
    Arrays.fill(parameters, Float.NaN);
    ReleaseOptions plan = ReleaseOptions.defaults().withSteps(25, 50);
    outcome =
        platform
            .any()
            .release(VERSION, Weights.of(platform.exam.layout(), parameters), plan)
            .handle((released, failure) -> failure == null ? null : failure.getCause());
    return "model " + VERSION + ", whose parameters are NaN, is released";
  }

  @Override
  public boolean isOvercome() {
    return outcome.getNow(null) instanceof RolledBackException;
  }

  @Override
  public String mend() throws Exception {
    platform.any().models.rollback(PlatformApplication.MODEL, VERSION).get(1, TimeUnit.MINUTES);
    return isOvercome()
        ? outcome.join().getMessage()
        : "model " + VERSION + " is rolled back by hand";
  }
}
