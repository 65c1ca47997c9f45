package io.quorate.examples.distance;

import static io.quorate.examples.distance.Layout.A;
import static io.quorate.examples.distance.Layout.B;
import static io.quorate.examples.distance.Layout.C;

import io.quorate.examples.distance.Site.Command;
import java.time.Duration;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * The figures of one bulk transfer over one link.
 *
 * @param share of the link that useful bytes take, while 50 to 95 % of the data pass
 * @param traffic all bytes sent, as a multiple of the data
 * @param seconds from the first bytes until the receiver has everything
 * @param beside the operations over the link while the share is measured
 * @param usual the same operations without a transfer
 */
record Measurement(double share, double traffic, double seconds, Times beside, Times usual) {
  private static final double FROM = 0.5;
  private static final double TO = 0.95;
  private static final long FLOWING_BYTES = 100_000;

  /** The milliseconds of the operations in one period. */
  record Times(double echoMedian, double echoMean, double writeMedian, double writeMean) {
    static Times ofLastPeriod(World world) {
      return new Times(
          world.call(A, Command.MEDIAN, Site.ECHOES) / 1e6,
          world.call(A, Command.MEAN, Site.ECHOES) / 1e6,
          world.call(A, Command.MEDIAN, Site.WRITES) / 1e6,
          world.call(A, Command.MEAN, Site.WRITES) / 1e6);
    }
  }

  /** The data of a transfer: four seconds of the link, or eight for a model and its gradients. */
  static long bytesOf(Subject subject, Layout layout) {
    return layout.bitsPerSecond() / 8 * (subject == Subject.GRADIENTS ? 8 : 4);
  }

  /** Transfers data from {@link Layout#A} to {@link Layout#C}. */
  static Measurement of(World world, Subject subject, Layout layout) {
    long bytes = bytesOf(subject, layout);
    prepare(world, subject, bytes / Site.VALUE_BYTES);
    long before = world.sentBytes();
    Supplier<CompletableFuture<Long>> end = begin(world, subject, bytes);
    world.until(() -> world.sentBytes() - before > FLOWING_BYTES);
    long startNanos = world.nowNanos();
    world.until(() -> world.sentBytes() - before > FROM * bytes);
    long fromNanos = world.nowNanos();
    world.begin(A, Command.PERIOD, 0);
    world.until(() -> world.sentBytes() - before > TO * bytes);
    long toNanos = world.nowNanos();
    CompletableFuture<Long> ended = world.begin(A, Command.PERIOD, 0);
    CompletableFuture<Long> arrived = end.get();
    world.until(() -> arrived.isDone() && ended.isDone());
    arrived.join();
    double seconds = (world.nowNanos() - startNanos) / 1e9;
    double traffic = (double) (world.sentBytes() - before) / bytes;
    Times beside = Times.ofLastPeriod(world);
    world.pause(Duration.ofSeconds(1));
    world.call(A, Command.PERIOD, 0);
    world.pause(Duration.ofSeconds(2));
    world.call(A, Command.PERIOD, 0);
    double bitsPerSecond = (TO - FROM) * bytes * 8e9 / (toNanos - fromNanos);
    return new Measurement(
        bitsPerSecond / layout.bitsPerSecond() / traffic,
        traffic,
        seconds,
        beside,
        Times.ofLastPeriod(world));
  }

  static void prepare(World world, Subject subject, long values) {
    world.start(A);
    if (subject == Subject.CHECKPOINT || subject == Subject.GRADIENTS) {
      world.start(C);
      do {
        world.pause(Duration.ofMillis(500));
      } while (world.call(A, Command.PERIOD, 0) == 0);
      return;
    }
    world.start(B);
    if (subject == Subject.HINTS || subject == Subject.MOVE) {
      world.start(C);
      world.call(A, Command.FILL, 1);
      world.call(C, Command.AWAIT, subject == Subject.HINTS ? 1 : 0);
    }
    if (subject == Subject.HINTS) {
      world.stop(C);
    }
    world.call(A, Command.FILL, values);
    world.call(B, Command.AWAIT, values);
    if (subject == Subject.HINTS) {
      // A missed write becomes a hint after two seconds. Until then, repair would deliver it.
      world.pause(Duration.ofSeconds(3));
    }
    if (subject == Subject.SNAPSHOT) {
      world.call(A, Command.SEND, 0);
      world.call(B, Command.SEND, 0);
    }
  }

  /** Begins the transfer. Ask for its end late, since counting keys slows the receiver down. */
  static Supplier<CompletableFuture<Long>> begin(World world, Subject subject, long bytes) {
    if (subject == Subject.GRADIENTS) {
      world.begin(C, Command.SEND, bytes);
    }
    if (subject == Subject.MOVE || subject == Subject.CHECKPOINT || subject == Subject.GRADIENTS) {
      CompletableFuture<Long> sent = world.begin(A, Command.SEND, bytes);
      return () -> sent;
    }
    world.start(C);
    return () -> world.begin(C, Command.AWAIT, bytes / Site.VALUE_BYTES);
  }

  @Override
  public String toString() {
    return String.format(
        Locale.ROOT,
        "%3.0f %% of the link, traffic %.2f, %4.1f s; echo %.1f ms (mean %.1f), usually %.1f;"
            + " write %.1f ms (mean %.1f), usually %.1f",
        100 * share,
        traffic,
        seconds,
        beside.echoMedian,
        beside.echoMean,
        usual.echoMedian,
        beside.writeMedian,
        beside.writeMean,
        usual.writeMedian);
  }
}
