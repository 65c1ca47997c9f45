package io.quorate.torch.binding;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.function.Function;

/** Frees native resources together, the newest first. Not thread-safe. */
public final class ResourceScope implements AutoCloseable {
  private final Deque<Runnable> closers = new ArrayDeque<>();

  /** Creates an object that owns a new scope, and closes the scope if the creation fails. */
  public static <T> T construct(Function<ResourceScope, T> constructor) {
    ResourceScope scope = new ResourceScope();
    try {
      return constructor.apply(scope);
    } catch (RuntimeException | Error e) {
      scope.close();
      throw e;
    }
  }

  public DeviceTensor own(DeviceTensor tensor) {
    defer(tensor::close);
    return tensor;
  }

  public List<DeviceTensor> own(List<DeviceTensor> tensors) {
    tensors.forEach(this::own);
    return tensors;
  }

  public void defer(Runnable closer) {
    closers.push(closer);
  }

  @Override
  public void close() {
    while (!closers.isEmpty()) {
      closers.pop().run();
    }
  }
}
