package io.quorate.core.transport.rpc;

/** Marks the library's transports, which check the identity and the rights of peers themselves. */
public interface PeerCheckingTransport {}
