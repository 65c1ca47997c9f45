package io.quorate.pytorch;

import ai.djl.MalformedModelException;
import ai.djl.ndarray.NDManager;
import ai.djl.nn.Block;
import io.quorate.replication.training.Weights;
import java.io.IOException;
import java.nio.file.Path;

/** Creates a network, and knows its file format. */
interface NetworkSource {
  /** Creates the network with its initial parameters, whose arrays {@code manager} owns. */
  Block create(NDManager manager);

  /** As {@link #create}, with the buffers of {@code weights} that cannot be set later. */
  default Block create(NDManager manager, Weights weights) {
    return create(manager);
  }

  /** Reads a network that {@link #write} has written. */
  Block read(NDManager manager, Path file) throws IOException, MalformedModelException;

  /** Writes a network with all its parameters to a new file. */
  void write(Block network, Path file) throws IOException;
}
