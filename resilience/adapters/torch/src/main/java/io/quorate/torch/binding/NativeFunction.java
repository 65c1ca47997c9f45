package io.quorate.torch.binding;

import static java.lang.foreign.ValueLayout.ADDRESS;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodType;
import java.util.Arrays;
import java.util.Optional;

/** A linked C function. Thread-safe. */
@SuppressWarnings("restricted")
final class NativeFunction {
  /** A function has returned an error. {@link Device#attempt} looks for the cause. */
  static final class FailedException extends IllegalStateException {
    FailedException(String message) {
      super(message);
    }
  }

  private final String name;
  private final MethodHandle handle;

  NativeFunction(String name, MemorySegment address, FunctionDescriptor type) {
    this.name = name;
    this.handle =
        Linker.nativeLinker()
            .downcallHandle(address, type)
            .asSpreader(Object[].class, type.argumentLayouts().size())
            .asType(MethodType.methodType(Object.class, Object[].class));
  }

  /** Reads a C string; empty for the null pointer. */
  static Optional<String> text(MemorySegment pointer) {
    return pointer.address() == 0
        ? Optional.empty()
        : Optional.of(pointer.reinterpret(Long.MAX_VALUE).getString(0));
  }

  Object call(Object... arguments) {
    try {
      return handle.invokeExact(arguments);
    } catch (RuntimeException | Error e) {
      throw e;
    } catch (Throwable e) {
      throw new AssertionError(name + " cannot throw a checked exception", e);
    }
  }

  int integer(Object... arguments) {
    return (int) call(arguments);
  }

  MemorySegment pointer(Object... arguments) {
    return (MemorySegment) call(arguments);
  }

  /** Calls a function that returns 0 for success. */
  void check(Object... arguments) {
    int code = integer(arguments);
    if (code != 0) {
      throw new FailedException(name + " has failed with the code " + code);
    }
  }

  /** As {@link #check}, for a function whose last parameter receives a pointer. */
  MemorySegment create(Object... arguments) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment result = arena.allocate(ADDRESS);
      Object[] all = Arrays.copyOf(arguments, arguments.length + 1);
      all[arguments.length] = result;
      check(all);
      return result.get(ADDRESS, 0);
    }
  }
}
