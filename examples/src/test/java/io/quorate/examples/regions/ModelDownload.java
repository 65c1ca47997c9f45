package io.quorate.examples.regions;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.transport.Address;
import io.quorate.models.ModelRegistry;
import io.quorate.models.RegistryOptions;
import io.quorate.models.ReplicaOptions;
import io.quorate.resilience.serving.Model;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;

/**
 * A remote replica downloads two versions of a model from another region, and reads a small value
 * over the same connection meanwhile. A download lasts from its first bytes on the link until the
 * loader is called, so it includes the acceleration, the sync and the check of the digest.
 */
final class ModelDownload {
  private static final int MODEL_BYTES = 150_000_000;
  private static final double GOAL = 0.7;
  private static final double GOAL_WITH_LOSS = 0.5;
  private static final double MAX_READ_SLOWDOWN = 1.3;
  private static final int READS_PER_SECOND = 10;

  /** More than reads and reports move while a download is awaited. */
  private static final int FLOWING_BYTES = 50_000;

  /** A download that takes this many times as long as plain TCP is abandoned. */
  private static final int TIMEOUT_FACTOR = 4;

  private ModelDownload() {}

  public static void main(String... arguments) {
    Rig.run(ModelDownload::measure);
  }

  private static void measure() throws Exception {
    double plainSeconds = PlainTcp.seconds(MODEL_BYTES);
    RemoteProcess origin = Origin.start("origin");
    origin.call("publish first " + MODEL_BYTES);
    origin.call("publish later " + MODEL_BYTES);
    Environment pod =
        Environment.real(
            EnvironmentOptions.of(NodeId.of("pod"), "quorate")
                .withDataDirectory(Rig.file("pod"))
                .withListen(new Address(Rig.host(1), 7400)));
    Semaphore loads = new Semaphore(0);
    Model<Integer, Integer> model = inputs -> inputs;
    ModelRegistry.<Integer, Integer>remote(
            pod,
            ReplicaOptions.of(Origin.ADDRESS),
            files -> {
              loads.release();
              return model;
            },
            RegistryOptions.defaults(),
            answer -> true)
        .ready()
        .join();
    var store =
        Coordination.remote(pod, List.of(NodeId.of(Origin.NAME)))
            .store(Origin.STORE, Codec.STRING, Codec.BYTES);
    store.put("small", new byte[100]).join();
    IntFunction<CompletableFuture<?>> read = number -> store.get("small");

    for (String version : List.of("first", "later")) {
      SteadyCalls idle = new SteadyCalls(READS_PER_SECOND, read);
      Rig.pause(Duration.ofSeconds(3));
      double idleMillis = SteadyCalls.medianMillis(idle.stop());
      long before = Rig.linkBytes();
      origin.call("release " + version);
      Rig.until(() -> Rig.linkBytes() - before > FLOWING_BYTES);
      double start = Rig.seconds();
      SteadyCalls beside = new SteadyCalls(READS_PER_SECOND, read);
      if (!loads.tryAcquire((long) (TIMEOUT_FACTOR * plainSeconds), TimeUnit.SECONDS)) {
        double megabits = (Rig.linkBytes() - before) * 8e-6 / (Rig.seconds() - start);
        Rig.judge(
            false,
            String.format(Locale.ROOT, "%s version: crawls at %.1f Mbit/s", version, megabits));
        return;
      }
      double goal = Rig.losesPackets() ? GOAL_WITH_LOSS : GOAL;
      Rig.judgeRate(version + " version", Rig.seconds() - start, plainSeconds, goal);
      judgeReads(beside.stop(), idleMillis);
    }
  }

  /** A lost packet holds up all messages of its connection, so it excuses slow reads. */
  private static void judgeReads(List<SteadyCalls.Call> reads, double idleMillis) {
    double millis = SteadyCalls.medianMillis(reads);
    long failures = SteadyCalls.failures(reads);
    Rig.judge(
        failures == 0 && (Rig.losesPackets() || millis <= MAX_READ_SLOWDOWN * idleMillis),
        String.format(
            Locale.ROOT,
            "median read beside it: %.0f ms, idle %.0f ms, ratio %.2f; %d of %d fail",
            millis,
            idleMillis,
            millis / idleMillis,
            failures,
            reads.size()));
  }
}
