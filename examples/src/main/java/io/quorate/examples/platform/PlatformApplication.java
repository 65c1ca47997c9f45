package io.quorate.examples.platform;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.codec.Codec;
import io.quorate.models.ModelFiles;
import io.quorate.models.ModelRegistry;
import io.quorate.models.RegistryOptions;
import io.quorate.models.ReleaseOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.local.LocalOptions;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.training.MasterBuilder;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingListener;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.Weights;
import io.quorate.replication.training.WorkerBuilder;
import io.quorate.resilience.serving.Model;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** The application, the same on every node: it trains, releases models and answers users. */
final class PlatformApplication {
  static final String MODEL = "classifier";
  static final String JOB = "training";

  /** Small, since six nodes share one disk and one heap. */
  private static final LocalOptions CELLS =
      LocalOptions.in("features/cells").withSegmentBytes(4 << 20).withCacheBytes(4 << 20);

  final Cluster cluster;
  final ConsistentStore<String, byte[]> facts;
  final QuorumStore<String, byte[]> features;
  final Profiles profiles;
  private final CheckpointStore checkpoints;
  final ModelRegistry<String, float[]> models;
  private final Exam exam;
  private volatile Optional<TrainingJob> job = Optional.empty();

  PlatformApplication(Cluster cluster, Exam exam) {
    this.cluster = cluster;
    this.exam = exam;
    facts = cluster.store("facts", Codec.STRING, Codec.BYTES);
    QuorumOptions small = QuorumOptions.in("features").withLocal(CELLS);
    features = QuorumStore.open(cluster, "features", Codec.STRING, Codec.BYTES, small);
    profiles = Profiles.in(features);
    profiles.offer(cluster.environment());
    checkpoints = CheckpointStore.open(cluster, JOB);
    models =
        ModelRegistry.open(
            cluster,
            files -> load(exam, files),
            RegistryOptions.defaults(),
            PlatformApplication::isNumber);
  }

  /** Joins a job that takes {@code steps} from {@code initial}, and returns its model. */
  CompletableFuture<TrainingModel> train(
      TrainingOptions options, float[] initial, long steps, TrainingListener listener) {
    Environment node = cluster.environment();
    MasterBuilder master = exam.master(node, options, initial, steps).run(0).listener(listener);
    WorkerBuilder<?> worker = exam.worker(node, options, step -> {});
    job = Optional.of(TrainingJob.open(cluster, options, master, worker, term -> checkpoints));
    return job.get().model();
  }

  boolean leadsTraining() {
    return job.flatMap(TrainingJob::master).isPresent();
  }

  /** Publishes {@code weights} as {@code version}, and brings it to all users. */
  CompletableFuture<Void> release(String version, Weights weights, ReleaseOptions plan) {
    return models
        .publish(MODEL, version, weights)
        .thenCompose(published -> models.releaseOnce(MODEL, version, plan));
  }

  static Model<String, float[]> load(Exam exam, ModelFiles files) throws IOException {
    float[] parameters = files.weights().parameters(exam.layout());
    return texts -> texts.stream().map(text -> exam.probabilities(parameters, text)).toList();
  }

  static boolean isNumber(float[] probabilities) {
    return !Float.isNaN(probabilities[0]);
  }

  /** The version that this node gives to most users; 0 for none. */
  long version() {
    return Long.parseLong(
        models.models().stream()
            .flatMap(model -> model.serving().stream())
            .findFirst()
            .orElse("0"));
  }
}
