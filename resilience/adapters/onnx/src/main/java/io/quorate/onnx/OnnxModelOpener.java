package io.quorate.onnx;

import ai.onnxruntime.OnnxJavaType;
import ai.onnxruntime.OrtEnvironment;
import ai.onnxruntime.OrtException;
import ai.onnxruntime.OrtSession;
import ai.onnxruntime.TensorInfo;
import io.quorate.resilience.serving.ModelFolder;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** Creates the runtime's session for a file or for bytes, and explains a failure to load. */
final class OnnxModelOpener {
  private static final String WEIGHTS_FOLDER =
      "session.model_external_initializers_file_folder_path";

  private static final int ATTEMPTS = 3;

  private OnnxModelOpener() {}

  /** Opens a model that may be replaced or overwritten at any time. */
  static OnnxModel open(Path path) {
    return open(path, Path.of(System.getProperty("java.io.tmpdir")), () -> {});
  }

  /**
   * The model's file is read several times, so a load counts only if no file has changed meanwhile.
   *
   * @param afterLoad runs before each such comparison
   */
  static OnnxModel open(Path path, Path temporary, Runnable afterLoad) {
    requireFile(path);
    try {
      for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
        String graph = ModelFolder.fingerprintOf(path);
        Set<String> weightFiles = ModelOutline.of(path).weightFiles();
        String weights = fingerprint(path, weightFiles);
        OnnxModel model = openPrivately(path, weightFiles, temporary);
        boolean isUnchanged = false;
        try {
          afterLoad.run();
          isUnchanged =
              graph.equals(ModelFolder.fingerprintOf(path))
                  && weights.equals(fingerprint(path, weightFiles));
        } finally {
          if (!isUnchanged) {
            model.close();
          }
        }
        if (isUnchanged) {
          return model;
        }
      }
    } catch (IOException e) {
      throw new IllegalArgumentException("cannot load the model " + path + ": " + e, e);
    }
    throw new IllegalArgumentException(
        "cannot load the model " + path + ": its files keep changing");
  }

  private static OnnxModel openPrivately(Path path, Set<String> weightFiles, Path temporary)
      throws IOException {
    // The runtime reads a single file into its own memory.
    if (weightFiles.isEmpty() || !missing(path, weightFiles).isEmpty()) {
      return openFile(path, path);
    }
    try (PrivateModelCopy copy = PrivateModelCopy.of(path, weightFiles, temporary)) {
      return openFile(path, copy.model());
    }
  }

  private static String fingerprint(Path model, Set<String> weightFiles) throws IOException {
    StringBuilder all = new StringBuilder();
    for (String name : weightFiles) {
      all.append(ModelFolder.fingerprintOf(model.resolveSibling(name)));
    }
    return all.toString();
  }

  private static List<String> missing(Path model, Set<String> weightFiles) {
    return weightFiles.stream().filter(name -> !Files.exists(model.resolveSibling(name))).toList();
  }

  static OnnxModel openInPlace(Path path) {
    requireFile(path);
    return openFile(path, path);
  }

  private static void requireFile(Path path) {
    if (!Files.isReadable(path)) {
      throw new IllegalArgumentException("model " + path + " does not exist or cannot be read");
    }
    if (path.getFileSystem() != FileSystems.getDefault()) {
      throw new IllegalArgumentException(
          "model "
              + path.toUri()
              + " must be an ordinary file; open a model in a jar by its bytes");
    }
  }

  /** Opens {@code path}, which is {@code original} or a copy of it. */
  private static OnnxModel openFile(Path original, Path path) {
    return open(
        "the model " + original,
        ", which must be a complete ONNX file",
        new Opening() {
          @Override
          public OrtSession open(OrtEnvironment runtime, OrtSession.SessionOptions options)
              throws OrtException, IOException {
            List<String> missing = missing(path, ModelOutline.of(path).weightFiles());
            if (!missing.isEmpty()) {
              throw new IOException("its weights are missing; put " + missing + " beside it");
            }
            options.addConfigEntry(WEIGHTS_FOLDER, path.toAbsolutePath().getParent().toString());
            return runtime.createSession(path.toString(), options);
          }

          @Override
          public long fileBytes() throws IOException {
            return ModelOutline.totalBytes(path);
          }

          @Override
          public InputStream stream() throws IOException {
            return Files.newInputStream(path);
          }

          @Override
          public ByteBuffer content() throws IOException {
            try (FileChannel file = FileChannel.open(path)) {
              return file.map(FileChannel.MapMode.READ_ONLY, 0, file.size());
            }
          }

          @Override
          public boolean mayBeIncomplete(Exception failure) {
            return failure instanceof IOException
                || (failure instanceof OrtException refusal
                    && refusal.getCode() == OrtException.OrtErrorCode.ORT_INVALID_PROTOBUF);
          }
        });
  }

  static OnnxModel open(byte[] model) {
    return open(
        "a model of " + model.length + " bytes",
        " (if its weights are in a second file, open it by its path, or export it in"
            + " one file; PyTorch: external_data=False)",
        new Opening() {
          @Override
          public OrtSession open(OrtEnvironment runtime, OrtSession.SessionOptions options)
              throws OrtException {
            return runtime.createSession(model, options);
          }

          @Override
          public long fileBytes() {
            return model.length;
          }

          @Override
          public InputStream stream() {
            return new ByteArrayInputStream(model);
          }

          @Override
          public ByteBuffer content() {
            return ByteBuffer.wrap(model);
          }
        });
  }

  private interface Opening {
    OrtSession open(OrtEnvironment runtime, OrtSession.SessionOptions options)
        throws OrtException, IOException;

    long fileBytes() throws IOException;

    InputStream stream() throws IOException;

    ByteBuffer content() throws IOException;

    /** Returns whether a missing part of the model can explain the failure. */
    default boolean mayBeIncomplete(Exception failure) {
      return true;
    }
  }

  /** The runtime's message comes last, since it can be long and a registry shortens the text. */
  private static OnnxModel open(String model, String advice, Opening opening) {
    OrtEnvironment runtime = OrtLibraryLoader.runtime();
    OrtSession session = null;
    try (OrtSession.SessionOptions options = new OrtSession.SessionOptions();
        InputStream stream = opening.stream();
        NativeMemoryMeter memory = new NativeMemoryMeter()) {
      // Cores are shared by concurrent batches, which scales better than threads within a batch.
      options.setIntraOpNumThreads(1);
      // Weights in the arena would keep its blocks from being freed.
      options.addConfigEntry("session.use_device_allocator_for_initializers", "1");
      // The runtime would keep a memory pattern for each shape that it has seen.
      options.setMemoryPatternOptimization(false);
      session = opening.open(runtime, options);
      boolean readsCharacters = false;
      if (hasTexts(session)) {
        ModelTextRecoder texts = ModelTextRecoder.of(opening.content());
        readsCharacters = texts.readsCharacters();
        if (texts.recoded().isPresent()) {
          OrtSession original = session;
          session = runtime.createSession(texts.recoded().orElseThrow(), options);
          ArenaSession.close(original);
        }
      }
      long bytes = Math.max(memory.grownBytes(), opening.fileBytes());
      return new OnnxModel(model, session, ModelOutline.of(stream), bytes, readsCharacters);
    } catch (OrtException | IOException | RuntimeException e) {
      ArenaSession.close(session);
      String subject = opening.mayBeIncomplete(e) ? model + advice : model;
      throw new IllegalArgumentException("cannot load " + subject + ": " + e.getMessage(), e);
    }
  }

  private static boolean hasTexts(OrtSession session) throws OrtException {
    return Stream.concat(
            session.getInputInfo().values().stream(), session.getOutputInfo().values().stream())
        .anyMatch(
            node -> node.getInfo() instanceof TensorInfo info && info.type == OnnxJavaType.STRING);
  }
}
