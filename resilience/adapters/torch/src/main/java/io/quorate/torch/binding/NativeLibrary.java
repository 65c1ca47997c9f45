package io.quorate.torch.binding;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/**
 * A shared library, which stays loaded until the process ends. Unlike the JDK's lookup, it can make
 * its symbols global, and reports why a library does not load.
 */
final class NativeLibrary {
  private static final int RTLD_LAZY = 1;
  private static final int RTLD_NOW = 2;
  private static final int RTLD_GLOBAL = 0x100;
  private static final NativeFunction OPEN = system("dlopen", ADDRESS, JAVA_INT);
  private static final NativeFunction SYMBOL = system("dlsym", ADDRESS, ADDRESS);
  private static final NativeFunction ERROR = system("dlerror");

  /** By the SHA-256 of their code. Versions that differ only in their weights share a library. */
  private static final Map<String, NativeLibrary> UNPACKED = new ConcurrentHashMap<>();

  private final String name;
  private final MemorySegment handle;

  private NativeLibrary(String name, int flags) {
    this.name = name;
    try (Arena arena = Arena.ofConfined()) {
      ERROR.pointer(); // The first call of a function may itself clear the error.
      this.handle = OPEN.pointer(arena.allocateFrom(name), flags);
      if (handle.address() == 0) {
        throw new IllegalArgumentException(NativeFunction.text(ERROR.pointer()).orElse(name));
      }
    }
  }

  /**
   * Opens a library whose symbols serve later libraries.
   *
   * @throws IllegalArgumentException with the linker's reason
   */
  static NativeLibrary global(Path file) {
    return new NativeLibrary(file.toString(), RTLD_LAZY | RTLD_GLOBAL);
  }

  /** Opens a library of the system, if it is installed. */
  static Optional<NativeLibrary> installed(String name) {
    try {
      return Optional.of(new NativeLibrary(name, RTLD_LAZY));
    } catch (IllegalArgumentException _) {
      return Optional.empty();
    }
  }

  /**
   * Opens a library of a package. All programs export the same names, so its symbols stay private.
   * They are bound at once, because a missing symbol would later end the process.
   *
   * @throws IllegalArgumentException with the linker's reason
   */
  static NativeLibrary of(byte[] code) {
    try {
      String digest = HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(code));
      return UNPACKED.computeIfAbsent(digest, _ -> unpack(code));
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every JDK has SHA-256", e);
    }
  }

  private static NativeLibrary unpack(byte[] code) {
    try {
      Path file = Files.createTempFile("quorate-torch", ".so");
      try {
        return new NativeLibrary(Files.write(file, code).toString(), RTLD_NOW);
      } finally {
        Files.delete(file);
      }
    } catch (IOException e) {
      throw new UncheckedIOException("cannot unpack a program into java.io.tmpdir: " + e, e);
    }
  }

  /** Links a function that returns 0 for success, or another {@code int}. */
  NativeFunction status(String symbol, MemoryLayout... parameters) {
    return function(symbol, FunctionDescriptor.of(JAVA_INT, parameters));
  }

  /** Links a function without a result. */
  NativeFunction procedure(String symbol, MemoryLayout... parameters) {
    return function(symbol, FunctionDescriptor.ofVoid(parameters));
  }

  NativeFunction function(String symbol, FunctionDescriptor type) {
    return find(symbol, type)
        .orElseThrow(() -> new IllegalArgumentException(name + " has no function " + symbol));
  }

  Optional<NativeFunction> find(String symbol, FunctionDescriptor type) {
    try (Arena arena = Arena.ofConfined()) {
      return Optional.of(SYMBOL.pointer(handle, arena.allocateFrom(symbol)))
          .filter(address -> address.address() != 0)
          .map(address -> new NativeFunction(symbol, address, type));
    }
  }

  private static NativeFunction system(String symbol, MemoryLayout... parameters) {
    MemorySegment address = Linker.nativeLinker().defaultLookup().findOrThrow(symbol);
    return new NativeFunction(symbol, address, FunctionDescriptor.of(ADDRESS, parameters));
  }
}
