package io.quorate.torch.binding;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.quorate.torch.archive.ElementType;
import java.io.IOException;
import java.lang.foreign.FunctionDescriptor;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** The functions of PyTorch's stable C interface that all devices share. */
final class Libtorch {
  private static final String LIBRARY = "libtorch.so";

  final NativeLibrary library;
  final NativeFunction empty;
  final NativeFunction emptyPinned;
  final NativeFunction fromBlob;
  final NativeFunction view;
  final NativeFunction newHandle;
  final NativeFunction delete;
  final NativeFunction dataPointer;
  final NativeFunction copy;
  final NativeFunction zero;

  /** Such as {@code 2.11.0}. */
  final String version;

  private final Map<ElementType, Integer> types = new EnumMap<>(ElementType.class);

  /** Loads the libraries in {@code folder}, a result of {@link #locate}. */
  Libtorch(Path folder) {
    // As in Python: MKL, OpenMP and CUDA must be visible to the libraries that follow.
    NativeLibrary.global(folder.resolve("libtorch_global_deps.so"));
    library = NativeLibrary.global(folder.resolve(LIBRARY));
    long abi =
        library
            .find("aoti_torch_abi_version", FunctionDescriptor.of(JAVA_LONG))
            .map(function -> (long) function.call())
            .orElse(0L);
    if (abi >>> 48 < (2 << 8 | 10)) {
      throw new IllegalArgumentException("it is older than PyTorch 2.10");
    }
    version = (abi >>> 56) + "." + (abi >>> 48 & 0xFF) + "." + (abi >>> 40 & 0xFF);
    empty = creator("aoti_torch_empty_strided");
    emptyPinned = creator("aoti_torch_empty_strided_pinned");
    fromBlob =
        library.status(
            "aoti_torch_create_tensor_from_blob",
            ADDRESS,
            JAVA_LONG,
            ADDRESS,
            ADDRESS,
            JAVA_LONG,
            JAVA_INT,
            JAVA_INT,
            JAVA_INT,
            ADDRESS);
    view =
        library.status(
            "aoti_torch__reinterpret_tensor",
            ADDRESS,
            JAVA_LONG,
            ADDRESS,
            ADDRESS,
            JAVA_LONG,
            ADDRESS);
    newHandle = library.status("aoti_torch_new_tensor_handle", ADDRESS, ADDRESS);
    delete = library.status("aoti_torch_delete_tensor_object", ADDRESS);
    dataPointer = library.status("aoti_torch_get_data_ptr", ADDRESS, ADDRESS);
    copy = library.status("aoti_torch_copy_", ADDRESS, ADDRESS, JAVA_INT);
    zero = library.status("aoti_torch_zero_", ADDRESS);
    for (ElementType type : ElementType.values()) {
      types.put(type, library.status("aoti_torch_dtype_" + type.torchName()).integer());
    }
  }

  private NativeFunction creator(String symbol) {
    return library.status(
        symbol, JAVA_LONG, ADDRESS, ADDRESS, JAVA_INT, JAVA_INT, JAVA_INT, ADDRESS);
  }

  int code(ElementType type) {
    return types.get(type);
  }

  /** Finds the real folder of the libraries, in or below a folder of a Python environment. */
  static Optional<Path> locate(Path folder) throws IOException {
    Path lib = folder.resolve("lib");
    try (Stream<Path> pythons = Files.isDirectory(lib) ? Files.list(lib) : Stream.empty()) {
      Optional<Path> file =
          Stream.concat(
                  Stream.of(folder, lib, folder.resolve("torch/lib")),
                  pythons.sorted().map(python -> python.resolve("site-packages/torch/lib")))
              .map(each -> each.resolve(LIBRARY))
              .filter(Files::exists)
              .findFirst();
      // In a conda environment, torch/lib has only links.
      return file.isEmpty() ? file : Optional.of(file.get().toRealPath().getParent());
    }
  }
}
