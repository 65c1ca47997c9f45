package io.quorate.examples.regions;

import io.quorate.core.process.Jvm;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/** The regions of {@code examples/benchmarks/regions/rig}. A program begins in region 1. */
public final class Rig {
  private static final Duration POLL = Duration.ofMillis(10);

  private static volatile boolean hasMissed;

  private Rig() {}

  /** The only address of a region. */
  public static String host(int region) {
    return "127.1.0." + region;
  }

  /** A path in the temporary directory of this run. */
  static Path file(String name) {
    return Path.of(setting("RIG"), name);
  }

  /** The command of a JVM with default settings, for {@link #in}. */
  public static ProcessBuilder java(Class<?> main, String... arguments) {
    return Jvm.of("-Dorg.slf4j.simpleLogger.defaultLogLevel=error").process(main, arguments);
  }

  /** Makes {@code command} run in {@code region}, and returns it. */
  public static ProcessBuilder in(int region, ProcessBuilder command) {
    command.command().addAll(0, List.of("nsenter", "--net=" + file("net" + region)));
    return command;
  }

  /** Drops all packets from and to {@code region} for {@code outage}. */
  static void cut(int region, Duration outage) throws IOException {
    Path marker = Files.createFile(file("cut" + region));
    pause(outage);
    Files.delete(marker);
  }

  /** The bytes that this region has sent and received, with the headers of their packets. */
  public static long linkBytes() {
    try {
      for (String line : Files.readAllLines(Path.of("/proc/self/net/dev"))) {
        String[] columns = line.strip().split("[:\\s]+", -1);
        if (columns[0].startsWith("link")) {
          return Long.parseLong(columns[1]) + Long.parseLong(columns[9]);
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    throw new IllegalStateException("this process is in no region");
  }

  /** The monotonic time. */
  static double seconds() {
    return System.nanoTime() / 1e9;
  }

  static void pause(Duration time) {
    long endNanos = System.nanoTime() + time.toNanos();
    while (endNanos - System.nanoTime() > 0) {
      LockSupport.parkNanos(endNanos - System.nanoTime());
    }
  }

  /** Waits without a limit of its own, since the rig ends the run. */
  static void until(BooleanSupplier condition) {
    while (!condition.getAsBoolean()) {
      pause(POLL);
    }
  }

  static boolean losesPackets() {
    return Double.parseDouble(setting("LOSS")) > 0;
  }

  /** Prints a figure after the settings of the link. */
  static void print(String figure) {
    System.out.printf(
        "%s, %s Mbit/s, %s ms, %s %% loss: %s%n",
        setting("TCP"), setting("MBIT"), setting("RTT"), setting("LOSS"), figure);
  }

  /** Prints a figure with its verdict, which also decides the exit code of {@link #run}. */
  static void judge(boolean holds, String figure) {
    hasMissed |= !holds;
    print(figure + (holds ? "" : "  MISSED"));
  }

  /** Requires that a transfer reaches {@code goal} times the rate of plain TCP. */
  public static void judgeRate(String transfer, double seconds, double plainSeconds, double goal) {
    double ratio = plainSeconds / seconds;
    judge(
        ratio >= goal,
        String.format(
            Locale.ROOT,
            "%s: %.1f s, plain TCP %.1f s, ratio %.2f (goal %.2f)",
            transfer,
            seconds,
            plainSeconds,
            ratio,
            goal));
  }

  /** The body of a program. */
  public interface Program {
    void run() throws Exception;
  }

  /** Runs {@code program}, and ends this process: with 1 after a missed goal, 2 after a failure. */
  public static void run(Program program) {
    try {
      program.run();
    } catch (Exception e) {
      e.printStackTrace(System.err);
      Runtime.getRuntime().halt(2);
    }
    Runtime.getRuntime().halt(hasMissed ? 1 : 0);
  }

  private static String setting(String name) {
    String value = System.getenv(name);
    if (value == null) {
      throw new IllegalStateException(name + " is not set; use examples/benchmarks/regions/run");
    }
    return value;
  }
}
