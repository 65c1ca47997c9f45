package io.quorate.life;

import io.quorate.cli.SimulatedCommandLine;
import io.quorate.cli.SimulatedCommandLine.Result;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.transport.Address;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/** The operator's machine, which runs the real commands. */
final class OperatorConsole<S> {
  private static final Duration LIMIT = Duration.ofMinutes(15);
  private static final byte[] NO_INPUT = new byte[0];

  /** The exit code of a process that was ended by Ctrl-C. */
  static final int CANCELLED = 130;

  private final SimulatedSite<S> site;
  private final SimNode<Environment> node;
  private final RandomGenerator random;

  /** The time after which the next command that changes something is cancelled; 0 for never. */
  long cancelAfterMicros;

  /** True if the next command that changes something is given twice. */
  boolean repeat;

  /** Unwinds a command whose process has ended. */
  private static final class Ended extends Error {}

  OperatorConsole(SimulatedSite<S> site) {
    this.site = site;
    this.random = site.simulation.random("console");
    NodeId id = NodeId.of("operator");
    if (site.plan.zones() > 0) {
      site.simulation.network().zone("z0", id);
    }
    this.node = site.simulation.node(id, environment -> environment);
    site.synchronize(node);
    node.kill();
  }

  boolean hasMistakeDue() {
    return repeat || cancelAfterMicros > 0;
  }

  /** Runs a command that only asks. */
  Result ask(String line) {
    return run(line, NO_INPUT, this::process, 0);
  }

  /** Runs a command on the files of a stopped machine. */
  Result onFiles(SimulatedMachine<S> machine, String line) {
    Result result = run(line, NO_INPUT, machine::shell, 0);
    machine.node.kill();
    return result;
  }

  Result change(String line) {
    return change(line, NO_INPUT);
  }

  /** Runs a command that changes something, with the mistakes that are due. */
  Result change(String line, byte[] input) {
    long micros = cancelAfterMicros;
    cancelAfterMicros = 0;
    Result first = run(line, input, this::process, micros);
    if (first.code() == CANCELLED) {
      site.eventLog.count(Step.CANCELLED_COMMAND.title());
    } else if (repeat) {
      repeat = false;
      site.eventLog.count(Step.REPEATED_COMMAND.title());
      Result second = run(line, input, this::process, 0);
      return first.code() == 0 ? first : second;
    }
    return first;
  }

  private Environment process() {
    node.restart();
    return node.environment();
  }

  private Result run(String line, byte[] input, Supplier<Environment> process, long cancelMicros) {
    List<Address> addresses = new ArrayList<>();
    site.living().forEach(member -> addresses.add(member.node.address()));
    Collections.rotate(addresses, random.nextInt(100));
    if (cancelMicros > 0) {
      int incarnation = node.incarnation() + 1;
      site.simulation.at(Duration.ofNanos(1_000 * cancelMicros), () -> cancel(incarnation));
    }
    long endNanos = site.simulation.nowNanos() + LIMIT.toNanos();
    Result result;
    try {
      result =
          SimulatedCommandLine.run(
              process,
              addresses,
              future -> await(future, cancelMicros > 0, endNanos, line),
              input,
              List.of(line.split(" ")));
    } catch (Ended e) {
      result = new Result(CANCELLED, "cancelled", NO_INPUT);
    } finally {
      node.kill();
    }
    site.run(0);
    site.eventLog.tell("quorate " + line + " -> " + result.code() + " " + result.text());
    return result;
  }

  private void cancel(int incarnation) {
    if (node.incarnation() == incarnation) {
      node.kill();
    }
  }

  private void await(CompletableFuture<?> future, boolean cancellable, long endNanos, String line) {
    Simulation simulation = site.simulation;
    BooleanSupplier ended = () -> cancellable && !node.isRunning();
    simulation.runUntil(
        () -> future.isDone() || ended.getAsBoolean() || simulation.nowNanos() > endNanos,
        LIMIT.multipliedBy(2));
    if (ended.getAsBoolean()) {
      throw new Ended();
    } else if (!future.isDone()) {
      site.life.fail(
          Check.PROGRESS,
          "quorate " + line + " has not ended in " + LIMIT.toMinutes() + " minutes");
      throw site.life.violation;
    }
  }
}
