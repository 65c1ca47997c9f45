/** The access to native memory, for the PyTorch adapter alone. */
package io.quorate.replication.training.buffer;
