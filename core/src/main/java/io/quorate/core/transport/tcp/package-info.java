/** Connections, frames, TLS, UDP and the event loops of Netty. Not exported. */
package io.quorate.core.transport.tcp;
