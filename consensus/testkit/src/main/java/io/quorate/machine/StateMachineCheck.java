package io.quorate.machine;

import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.StateMachine;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Finds mistakes in a {@link StateMachine} that let replicas diverge: an {@code apply} that is not
 * deterministic, a {@code freeze} that shares live state, and a {@code restore} that loses state or
 * merges it.
 *
 * <pre>{@code
 * StateMachineCheck.verify(Stock::new, stock -> stock.items, List.of("add tea", "remove tea"));
 * }</pre>
 *
 * @since 0.2.0
 */
public final class StateMachineCheck {
  /** Bounds the number of positions at which snapshots are taken; each one costs a few replays. */
  private static final int MAX_POSITIONS = 64;

  private StateMachineCheck() {}

  /**
   * Applies {@code commands} to several machines, takes and restores snapshots in between, and
   * compares states and results by {@code equals}. Only mistakes that the commands reach are found,
   * so include commands that add, change and remove state.
   *
   * @param factory creates a machine in its initial state
   * @param state returns the whole state of a machine, such as its map, or a list of its fields
   * @throws AssertionError that names the mistake, the command and both values
   */
  public static <C, M extends StateMachine<C, ?>> void verify(
      Supplier<M> factory, Function<? super M, ?> state, List<? extends C> commands) {
    if (commands.isEmpty()) {
      throw new IllegalArgumentException("commands must not be empty");
    }
    Trial<C, M> trial = new Trial<>(factory, state, List.copyOf(commands));
    trial.checkDeterminism();
    int step = (commands.size() + MAX_POSITIONS - 1) / MAX_POSITIONS;
    for (int position = 0; position < commands.size() + step; position += step) {
      trial.checkSnapshot(Math.min(position, commands.size()));
    }
  }

  /** The exception of a command, in the place of its result. */
  private record Thrown(Class<?> type) {}

  /** A position is the number of commands that a machine has applied. */
  private record Trial<C, M extends StateMachine<C, ?>>(
      Supplier<M> factory, Function<? super M, ?> state, List<C> commands) {

    void checkDeterminism() {
      M first = factory.get();
      M second = factory.get();
      if (first == second) {
        throw new IllegalArgumentException("factory must return a new machine for each call");
      }
      String mistake =
          "apply is not deterministic (or the value lacks equals); use only the state and the"
              + " arguments, and Applied.timeMillis as the clock";
      require("new machines differ (or the state lacks equals)", 0, state(first), state(second));
      for (int position = 0; position < commands.size(); position++) {
        Object result = apply(first, position);
        if (position < MAX_POSITIONS) {
          awaitNextMillisecond();
        }
        require(mistake, position + 1, result, apply(second, position));
        require(mistake, position + 1, state(first), state(second));
      }
    }

    void checkSnapshot(int position) {
      M original = machineAt(position);
      byte[] snapshot = write(original.freeze(), position, "the snapshot cannot be written");
      M copy = restore(factory.get(), snapshot, position);
      String lossy = "freeze and restore do not keep the whole state";
      require(lossy, position, state(original), state(copy));

      int last = commands.size();
      for (int other : new int[] {Math.max(0, position - 1), Math.min(last, position + 1), last}) {
        require(
            "restore merges the snapshot with the earlier state; it must replace that state",
            position,
            state(original),
            state(restore(machineAt(other), snapshot, position)));
        if (other > position) {
          checkFrozenWhileApplying(position, other, original);
        }
      }
      for (int next = position; next < last; next++) {
        require(lossy, next + 1, apply(original, next), apply(copy, next));
      }
      require(lossy, last, state(original), state(copy));
    }

    private void checkFrozenWhileApplying(int position, int until, M expected) {
      M machine = machineAt(position);
      Frozen frozen = machine.freeze();
      for (int next = position; next < until; next++) {
        apply(machine, next);
      }
      String mistake = "freeze shares state that later commands change; it must copy that state";
      M copy = restore(factory.get(), write(frozen, position, mistake), position);
      require(mistake, position, state(expected), state(copy));
    }

    private Object state(M machine) {
      return state.apply(machine);
    }

    private M machineAt(int position) {
      M machine = factory.get();
      for (int next = 0; next < position; next++) {
        apply(machine, next);
      }
      return machine;
    }

    private Object apply(M machine, int position) {
      Applied at = at(position + 1);
      machine.timePassed(at);
      try {
        return machine.apply(at, commands.get(position));
      } catch (RuntimeException e) {
        return new Thrown(e.getClass());
      }
    }

    private byte[] write(Frozen frozen, int position, String mistake) {
      ByteArrayOutputStream out = new ByteArrayOutputStream();
      try {
        frozen.writeTo(out);
      } catch (IOException | RuntimeException e) {
        throw new AssertionError(mistake + ". " + where(position) + ": " + e, e);
      }
      return out.toByteArray();
    }

    private M restore(M machine, byte[] snapshot, int position) {
      try {
        machine.restore(new ByteArrayInputStream(snapshot));
      } catch (IOException | RuntimeException e) {
        throw new AssertionError("restore failed. " + where(position) + ": " + e, e);
      }
      machine.restored(at(position));
      return machine;
    }

    private void require(String mistake, int position, Object expected, Object actual) {
      if (!Objects.deepEquals(expected, actual)) {
        throw new AssertionError(
            mistake
                + ". "
                + where(position)
                + ", the two values were "
                + Arrays.deepToString(new Object[] {expected, actual}));
      }
    }

    private String where(int position) {
      return position == 0
          ? "Before the first command"
          : "After command " + position + " (" + commands.get(position - 1) + ")";
    }
  }

  /** One command each second of log time. */
  private static Applied at(int index) {
    return new Applied(index, 1, index * 1_000L);
  }

  /** Lets a machine that reads the wall clock see two different times. */
  private static void awaitNextMillisecond() {
    long millis = Instant.now().toEpochMilli();
    while (Instant.now().toEpochMilli() == millis) {
      Thread.onSpinWait();
    }
  }
}
