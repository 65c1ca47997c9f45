package io.quorate.core.transport;

import io.quorate.core.transport.memory.InMemoryAddressTable;

/**
 * Connects nodes that live in one JVM: real threads, no sockets. For tests, and for applications
 * that run several nodes in one process.
 *
 * <p>Keeps the promises of {@link Transport} and {@link Datagrams}: order, limits, back-pressure,
 * deadlines and cancellation are those of the real ones; payloads are copied on the way. Nothing is
 * lost but what is refused. Safe for use by many threads.
 */
@SuppressWarnings("exports") // The superclass has no member that an application can call.
public final class InMemoryNetwork extends InMemoryAddressTable {
  /** A network without nodes. */
  public InMemoryNetwork() {}
}
