package io.quorate.pytorch;

import ai.djl.engine.EngineException;
import ai.djl.ndarray.NDManager;
import ai.djl.nn.Block;
import ai.djl.pytorch.engine.PtNDManager;
import ai.djl.pytorch.engine.PtSymbolBlock;
import ai.djl.pytorch.jni.JniUtils;
import io.quorate.replication.training.Weights;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** A network in a TorchScript file, which contains code and parameters. */
record ScriptSource(Path script) implements NetworkSource {
  ScriptSource {
    if (!Files.isReadable(script)) {
      throw new IllegalArgumentException("script " + script + " does not exist or is not readable");
    }
  }

  @Override
  public Block create(NDManager manager) {
    if (!Files.isReadable(script)) {
      throw new IllegalStateException(
          "script " + script + " is gone; it must stay until the model is closed");
    }
    try {
      return read(manager, script);
    } catch (EngineException | IOException e) {
      throw new IllegalArgumentException(
          "script "
              + script
              + " is not a TorchScript file that PyTorch can load: "
              + e.getMessage(),
          e);
    }
  }

  @Override
  public Block create(NDManager manager, Weights weights) {
    try (ScriptArchive archive = ScriptArchive.open(script)) {
      Path complete = Files.createTempFile("script", ".pt");
      try {
        archive.writeWith(weights, complete);
        return read(manager, complete);
      } finally {
        Files.delete(complete);
      }
    } catch (IOException e) {
      throw new UncheckedIOException("script " + script + " cannot be read: " + e.getMessage(), e);
    }
  }

  @Override
  public Block read(NDManager manager, Path file) throws IOException {
    try (ScriptArchive archive = ScriptArchive.open(file)) {
      if (!archive.needsMarks()) {
        return load(manager, file);
      }
      Path marked = Files.createTempFile("script", ".pt");
      try {
        archive.writeMarked(marked);
        return load(manager, marked);
      } finally {
        Files.delete(marked);
      }
    }
  }

  private static Block load(NDManager manager, Path file) {
    PtSymbolBlock block =
        JniUtils.loadModule((PtNDManager) manager, file, false, new String[0], new String[0], true);
    // Loaded modules are in inference mode, but DJL assumes training mode.
    JniUtils.enableTrainingMode(block);
    return block;
  }

  @Override
  public void write(Block network, Path file) throws IOException {
    writeScript((PtSymbolBlock) network, file);
  }

  static void writeScript(PtSymbolBlock script, Path file) throws IOException {
    try (OutputStream out = new BufferedOutputStream(Files.newOutputStream(file))) {
      JniUtils.writeModule(script, out, false);
    }
  }
}
