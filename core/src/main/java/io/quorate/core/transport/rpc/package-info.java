/**
 * The path of messages and requests between an endpoint and its {@link
 * io.quorate.core.transport.rpc.Carrier}: sizes, cancellation, services and the calls of handlers.
 * Not exported.
 */
package io.quorate.core.transport.rpc;
