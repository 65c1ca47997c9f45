package io.quorate.examples.platform;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.transport.Request;
import io.quorate.examples.training.Task;
import io.quorate.models.ModelRegistry;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.RealTime;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * An answer.
 *
 * @param label the index of the class
 * @param probability of it, 0 to 1
 * @param version of the model
 * @param profiled whether the user's profile was taken into account
 */
record Prediction(int label, float probability, long version, boolean profiled) {
  private static final int FORMAT = 1;

  /** Answers a request with the user's version of the model, and the user's profile. */
  static CompletableFuture<Prediction> answer(
      Request request, ModelRegistry<String, float[]> models, Profiles profiles) {
    ByteReader in = new ByteReader(request.payload());
    String user = in.text();
    Deadline deadline = Deadline.afterNanos(request.remainingNanos(), RealTime.clock());
    return models
        .answer(PlatformApplication.MODEL, user, in.text(), deadline)
        .thenCombine(profiles.of(user), Prediction::of)
        .whenComplete(
            (prediction, failure) -> {
              if (failure == null) {
                request.respond(prediction.encode());
              } else {
                request.refuse(String.valueOf(failure.getMessage()));
              }
            });
  }

  /** The most probable class, given the model's probabilities and the user's profile. */
  static Prediction of(ModelRegistry.Answer<float[]> answer, Optional<Profile> profile) {
    float[] weighed = profile.orElse(Profile.UNKNOWN).weigh(answer.value());
    int label = Task.mostProbable(weighed);
    return new Prediction(
        label, weighed[label], Long.parseLong(answer.version()), profile.isPresent());
  }

  byte[] encode() {
    return new ByteWriter()
        .int8(FORMAT)
        .varint(label)
        .float32(probability)
        .varint(version)
        .bool(profiled)
        .toByteArray();
  }

  static Prediction decode(byte[] bytes) {
    ByteReader in = new ByteReader(bytes);
    if (in.uint8() != FORMAT) {
      throw in.malformed("not a prediction of format " + FORMAT);
    }
    return new Prediction(
        in.varint(Integer.MAX_VALUE, "label"), in.float32(), in.varint(), in.bool());
  }
}
