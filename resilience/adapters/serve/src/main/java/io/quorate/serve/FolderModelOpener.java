package io.quorate.serve;

import io.quorate.inference.ModelSource;
import io.quorate.resilience.serving.ModelFolder;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.ServingOptions;
import io.quorate.resilience.serving.Signature;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletionException;
import java.util.function.BiConsumer;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Opens a model's file or a folder of models, and loads as many as fit into memory. */
final class FolderModelOpener {
  /** The names that a request can state. */
  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}");

  private FolderModelOpener() {}

  /**
   * Prints a line for each model.
   *
   * @throws IllegalArgumentException if there is no model that can be served
   */
  static ServedModels open(Path path, ServingOptions options, ModelFormats formats, PrintWriter out)
      throws IOException {
    if (!Files.exists(path)) {
      throw new IllegalArgumentException(path + " does not exist");
    }
    ModelFolder<Tensors, Tensors> loader =
        Files.isDirectory(path)
            ? ModelFolder.of(path, formats.ofFolder())
            : ModelFolder.ofFile(path, formats.ofFolder());
    List<String> names = loader.names();
    if (names.isEmpty()) {
      throw new IllegalArgumentException(
          path
              + " has no model; expected NAME.onnx or NAME/VERSION/model.onnx in it, or the same"
              + " with .pt2");
    }
    ModelServer<Tensors, Tensors> server = ModelServer.open(loader, options);
    List<String> problems = new ArrayList<>();
    for (String name : names) {
      long usedBytes = server.loaded().stream().mapToLong(ModelServer.Loaded::bytes).sum();
      List<String> versions = loader.versions(name);
      if (!NAME.matcher(name).matches()) {
        problems.add("the name of a model must match " + NAME + ", was " + name);
      } else if (usedBytes > 0
          && usedBytes + loader.bytes(name, versions.get(versions.size() - 1))
              > options.maxBytes()) {
        out.println(name + ": is loaded at its first request");
      } else {
        try {
          out.println(TerminalText.escape(load(server, name)));
        } catch (CompletionException e) {
          problems.add(Objects.toString(e.getCause().getMessage(), e.getCause().toString()));
        }
      }
    }
    if (server.loaded().isEmpty()) {
      server.close();
      throw new IllegalArgumentException(String.join(System.lineSeparator(), problems));
    }
    problems.forEach(problem -> out.println("not served: " + TerminalText.escape(problem)));
    BiConsumer<String, String> warnIfAbsent =
        (flag, name) -> {
          if (!names.contains(name)) {
            out.println("warning: " + flag + " names " + name + ", which is not in " + path);
          }
        };
    BatchArguments batches = formats.batches;
    batches.rowsByModel().keySet().forEach(name -> warnIfAbsent.accept("--batch-size", name));
    batches.independentModels().forEach(name -> warnIfAbsent.accept("--independent-rows", name));
    return new ServedModels(
        ModelSource.of(server), server.ended(), http -> {}, () -> {}, server::close);
  }

  private static String load(ModelServer<Tensors, Tensors> server, String name) {
    String version = server.serving(name).join();
    Signature signature = server.signature(name, version).join().orElseThrow();
    return name
        + " "
        + version
        + ": "
        + text(signature.inputs())
        + " -> "
        + text(signature.outputs());
  }

  private static String text(List<Signature.Port> ports) {
    return ports.stream()
        .map(port -> port.name() + " " + port.type() + port.shape())
        .collect(Collectors.joining(", "));
  }
}
