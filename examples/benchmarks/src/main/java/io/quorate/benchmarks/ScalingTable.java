package io.quorate.benchmarks;

import io.quorate.benchmarks.SimulatedStoreRate.Kind;
import java.util.Locale;
import java.util.function.IntToDoubleFunction;

/** Prints the throughput of serving, training and the stores on 3, 6 and 12 simulated machines. */
public final class ScalingTable {
  private ScalingTable() {}

  public static void main(String[] arguments) {
    System.out.println(
        "| in a simulated second | 3 machines | 6 | 12 | 12 against 3 | 12 against 6 |");
    System.out.println("| --- | --- | --- | --- | --- | --- |");
    print("serving: predictions", SimulatedServingRate::of);
    print("training: examples", SimulatedTrainingRate::of);
    for (Kind kind : Kind.values()) {
      print(kind.label + ": writes", nodes -> SimulatedStoreRate.ofWrites(kind, nodes));
      if (kind != Kind.UNSHARDED) {
        print(kind.label + ": reads", nodes -> SimulatedStoreRate.ofReads(kind, nodes));
      }
    }
  }

  private static void print(String label, IntToDoubleFunction rate) {
    double three = rate.applyAsDouble(3);
    double six = rate.applyAsDouble(6);
    double twelve = rate.applyAsDouble(12);
    System.out.printf(
        Locale.ROOT,
        "| %s | %,.0f | %,.0f | %,.0f | %.2f | %.2f |%n",
        label,
        three,
        six,
        twelve,
        twelve / three,
        twelve / six);
  }
}
