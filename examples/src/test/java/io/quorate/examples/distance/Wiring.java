package io.quorate.examples.distance;

import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;

/** The placement of the processes of a {@link ProcessWorld}, and the links between them. */
interface Wiring extends AutoCloseable {
  /** The command that runs {@code main} at the place of {@code node}. */
  ProcessBuilder process(NodeId node, Class<?> main, String... arguments);

  /** The address on which {@code node} listens. */
  String host(NodeId node);

  /** The address at which {@code from} reaches the {@code port} of {@code to}. */
  Address route(NodeId from, NodeId to, int port);

  /** The bytes that have passed between the zones. */
  long sentBytes();

  @Override
  default void close() {}
}
