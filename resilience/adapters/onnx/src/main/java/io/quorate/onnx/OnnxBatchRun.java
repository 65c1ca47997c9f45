package io.quorate.onnx;

import ai.onnxruntime.OrtException;
import ai.onnxruntime.OrtSession;
import java.util.concurrent.CancellationException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The computations of one batch, which another thread may terminate between two operators. */
final class OnnxBatchRun implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(OnnxModel.class);

  private final OrtSession.RunOptions options;
  private volatile boolean isTerminated;

  /** Guarded by this object, so that {@link #terminate} never writes to freed memory. */
  private boolean isClosed;

  OnnxBatchRun() {
    try {
      options = new OrtSession.RunOptions();
    } catch (OrtException e) {
      throw new ModelFailure(e);
    }
  }

  OrtSession.RunOptions options() {
    return options;
  }

  /** Attributes a failure of the runtime to the termination, the input or the model. */
  RuntimeException translate(OrtException failure) {
    if (isTerminated) {
      return new CancellationException("the computation was terminated: no caller awaits it");
    }
    return failure.getCode() == OrtException.OrtErrorCode.ORT_INVALID_ARGUMENT
        ? new IllegalArgumentException(
            "the model cannot compute this input: " + failure.getMessage(), failure)
        : new ModelFailure(failure);
  }

  synchronized void terminate() {
    if (!isClosed) {
      isTerminated = true;
      try {
        options.setTerminate(true);
      } catch (OrtException e) {
        log.warn("computation not terminated", e);
      }
    }
  }

  @Override
  public synchronized void close() {
    isClosed = true;
    options.close();
  }
}
