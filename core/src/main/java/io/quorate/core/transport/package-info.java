/**
 * Messages between nodes. Start with {@link io.quorate.core.transport.Transport}: a component opens
 * an {@link io.quorate.core.transport.Endpoint} under the name of its service, and exchanges
 * one-way messages and requests with the same service on other nodes. {@link
 * io.quorate.core.transport.Datagrams} carries messages that may be lost.
 */
package io.quorate.core.transport;
