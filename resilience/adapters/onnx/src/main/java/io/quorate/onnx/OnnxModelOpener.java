package io.quorate.onnx;

import ai.onnxruntime.OnnxJavaType;
import ai.onnxruntime.OrtEnvironment;
import ai.onnxruntime.OrtException;
import ai.onnxruntime.OrtSession;
import ai.onnxruntime.TensorInfo;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** Creates the runtime's session for a file or for bytes, and explains a failure to load. */
final class OnnxModelOpener {
  private static final String WEIGHTS_FOLDER =
      "session.model_external_initializers_file_folder_path";

  private OnnxModelOpener() {}

  static OnnxModel open(Path path) {
    if (!Files.isReadable(path)) {
      throw new IllegalArgumentException("model " + path + " does not exist or cannot be read");
    }
    if (path.getFileSystem() != FileSystems.getDefault()) {
      throw new IllegalArgumentException(
          "model "
              + path.toUri()
              + " must be an ordinary file; open a model in a jar by its bytes");
    }
    return open(
        "the model " + path,
        ", which must be a complete ONNX file",
        new Opening() {
          @Override
          public OrtSession open(OrtEnvironment runtime, OrtSession.SessionOptions options)
              throws OrtException, IOException {
            List<String> missing = ModelOutline.missingWeights(path);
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
