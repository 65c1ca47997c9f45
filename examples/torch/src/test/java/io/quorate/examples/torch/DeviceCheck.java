package io.quorate.examples.torch;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.quorate.replication.training.BrokenReplicaException;
import io.quorate.replication.training.Replica;
import io.quorate.replication.training.StepContext;
import io.quorate.resilience.serving.BrokenDeviceException;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import io.quorate.torch.ExportedModel;
import io.quorate.torch.Torch;
import io.quorate.torch.training.TorchReplica;
import io.quorate.torch.training.TrainingExport;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;

/**
 * The checks that need a real GPU: leaks, a CUDA graph, a full GPU, and a failed kernel. The last
 * one leaves the GPU unusable for this process alone.
 */
@SuppressWarnings("restricted")
final class DeviceCheck {
  private static final String FAILING_KERNEL =
      ".version 7.0\n.target sm_70\n.address_size 64\n.visible .entry fail() { trap; }\n";
  private static final StepContext STEP = new StepContext(0, 0, 0, 0, 1, () -> false);
  private static final Tensors REQUEST =
      Tensors.of("dense", Tensor.row(new float[13])).with("ids", Tensor.of(new long[26], 1, 26));

  private final Arena arena = Arena.global();
  private final SymbolLookup driver = SymbolLookup.libraryLookup("libcuda.so.1", arena);
  private final MemorySegment result = arena.allocate(JAVA_LONG, 2);

  /** The arguments are PyTorch's folder, the ranker's package, and an export for training. */
  static void main(String[] arguments) throws Throwable {
    Torch torch = Torch.load(Path.of(arguments[0]));
    if (torch.gpuBytes().isEmpty()) {
      IO.println("these checks need a GPU");
      return;
    }
    DeviceCheck check = new DeviceCheck();
    Path ranker = Path.of(arguments[1]);
    check.leaks(torch, ranker);
    TrainingExport export = TrainingExport.read(Path.of(arguments[2]));
    List<Tensors> batch = TrainingBenchmark.batch(Path.of(arguments[2]), export);
    try (ExportedModel model = ExportedModel.open(torch, ranker);
        TorchReplica replica = TorchReplica.open(torch, export)) {
      check.full(() -> loss(replica, batch));
      check.full(() -> TorchReplica.open(torch, export).close());
      graph(replica, batch);
      check.failKernel();
      Throwable serving = catchThrowable(() -> model.answer(REQUEST));
      assertThat(serving).isInstanceOf(BrokenDeviceException.class);
      assertThat(catchThrowable(() -> loss(replica, batch)))
          .isInstanceOf(BrokenReplicaException.class);
      IO.println("after a failed kernel: " + serving.getMessage());
    }
  }

  private void leaks(Torch torch, Path ranker) throws Throwable {
    List<Long> free = new ArrayList<>();
    long bytes = 0;
    for (int i = 0; i < 102; i++) {
      try (ExportedModel model = ExportedModel.open(torch, ranker)) {
        model.answer(REQUEST);
        bytes = model.bytes();
      }
      free.add(freeBytes());
    }
    long lost = free.get(1) - free.getLast();
    IO.println(
        "100 further loads of a model of %d MiB took %d MiB".formatted(bytes >> 20, lost >> 20));
    assertThat(lost).isZero();
    try (ExportedModel _ = ExportedModel.open(torch, ranker);
        ExportedModel _ = ExportedModel.open(torch, ranker)) {
      assertThat(freeBytes()).as("control: two open models").isLessThan(free.getLast());
    }
  }

  private static double loss(TorchReplica replica, List<Tensors> batch) {
    Replica.Gradient gradient = replica.gradient(batch, STEP);
    gradient.sum().close();
    return gradient.loss().sum();
  }

  /** Full batches replay a graph, and short ones do not. Both must follow their inputs. */
  private static void graph(TorchReplica replica, List<Tensors> batch) {
    List<Double> losses = new ArrayList<>();
    for (Tensors row : batch.subList(0, 3)) {
      losses.add(loss(replica, Collections.nCopies(batch.size(), row)) / batch.size());
      assertThat(losses.getLast() / loss(replica, List.of(row))).isBetween(0.9999, 1.0001);
    }
    assertThat(Math.abs(losses.get(2) / losses.get(1) - 1)).as("control").isGreaterThan(0.0002);
    IO.println("full and short batches agree: " + losses);
  }

  /** Runs an action while all but 64 MiB of the GPU's memory are taken. */
  private void full(Runnable action) throws Throwable {
    call("cuMemAlloc_v2", result.address(), freeBytes() - (64 << 20));
    long memory = result.get(JAVA_LONG, 0);
    Throwable failure = catchThrowable(action::run);
    call("cuMemFree_v2", memory);
    assertThat(failure)
        .isInstanceOf(IllegalStateException.class)
        .hasMessageMatching("(?s).*(is full|out of memory).*");
    IO.println("on a full GPU: " + failure.getMessage());
  }

  private void failKernel() throws Throwable {
    call("cuModuleLoadData", result.address(), arena.allocateFrom(FAILING_KERNEL).address());
    call(
        "cuModuleGetFunction",
        result.address(),
        result.get(JAVA_LONG, 0),
        arena.allocateFrom("fail").address());
    call("cuLaunchKernel", result.get(JAVA_LONG, 0), 1, 1, 1, 1, 1, 1, 0, 0, 0, 0);
    assertThat(status("cuCtxSynchronize")).isNotZero();
  }

  private long freeBytes() throws Throwable {
    call("cuMemGetInfo_v2", result.address(), result.address() + Long.BYTES);
    return result.get(JAVA_LONG, 0);
  }

  private void call(String function, long... words) throws Throwable {
    assertThat(status(function, words)).as(function).isZero();
  }

  /** Each integer and pointer takes one word of 64 bits in the calling conventions of Linux. */
  private int status(String function, long... words) throws Throwable {
    MemoryLayout[] layouts =
        Collections.nCopies(words.length, JAVA_LONG).toArray(MemoryLayout[]::new);
    return (int)
        Linker.nativeLinker()
            .downcallHandle(driver.findOrThrow(function), FunctionDescriptor.of(JAVA_INT, layouts))
            .invokeWithArguments(Arrays.stream(words).boxed().toList());
  }
}
