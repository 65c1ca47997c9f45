package io.quorate.torch.binding;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BOOLEAN;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.MemorySegment;
import java.util.function.LongConsumer;
import java.util.function.Supplier;

/**
 * The settings that training needs, and that libtorch keeps for the whole process. Its C interface
 * lacks them, so this class alone calls C++ functions, by their mangled names. Thread-safe.
 */
public final class ProcessSettings {
  private static final Object GENERATORS = new Object();

  private final NativeLibrary library;
  private final MemorySegment context;
  private final LongConsumer seeder;
  private boolean isExact;

  @SuppressWarnings("restricted")
  ProcessSettings(NativeLibrary library, boolean isGpu) {
    this.library = library;
    this.context = address("_ZN2at13globalContextEv");
    // A generator is a pointer to its implementation.
    MemorySegment generator =
        address("_ZN2at6detail22getDefaultCPUGeneratorEv").reinterpret(8).get(ADDRESS, 0);
    NativeFunction seed =
        library.procedure("_ZN2at16CPUGeneratorImpl16set_current_seedEm", ADDRESS, JAVA_LONG);
    LongConsumer onCpu = value -> seed.call(generator, value);
    // A program for a GPU may draw on the CPU too, and copy the numbers.
    this.seeder =
        isGpu
            ? onCpu.andThen(library.procedure("_ZN5torch4cuda11manual_seedEm", JAVA_LONG)::call)
            : onCpu;
  }

  private MemorySegment address(String symbol) {
    return library.function(symbol, FunctionDescriptor.of(ADDRESS)).pointer();
  }

  /**
   * Chooses the fastest kernels, or deterministic ones. Once a program has asked for deterministic
   * kernels, all later programs get them too.
   *
   * @param tf32 whether a GPU may multiply matrices of floats with less precision
   */
  public synchronized void chooseKernels(boolean exact, boolean tf32) {
    isExact |= exact;
    library
        .procedure(
            "_ZN2at7Context26setDeterministicAlgorithmsEbb", ADDRESS, JAVA_BOOLEAN, JAVA_BOOLEAN)
        .call(context, isExact, false);
    set("_ZN2at7Context39setDeterministicFillUninitializedMemoryEb", false);
    set("_ZN2at7Context17setBenchmarkCuDNNEb", !isExact);
    set("_ZN2at7Context18setAllowTF32CuBLASEb", tf32);
  }

  private void set(String symbol, boolean value) {
    library.procedure(symbol, ADDRESS, JAVA_BOOLEAN).call(context, value);
  }

  /** Sets the threads of the calling lane's computations, on which the order of sums depends. */
  public void useThreads(int count) {
    library.procedure("_ZN2at15set_num_threadsEi", JAVA_INT).call(count);
  }

  /** Runs an action while no other thread draws random numbers, as a graph's recording needs. */
  public void withGenerator(Runnable action) {
    synchronized (GENERATORS) {
      action.run();
    }
  }

  /** Runs a computation that has the process's generators of random numbers to itself. */
  public <T> T seeded(long seed, Supplier<T> computation) {
    synchronized (GENERATORS) {
      seeder.accept(seed);
      return computation.get();
    }
  }
}
