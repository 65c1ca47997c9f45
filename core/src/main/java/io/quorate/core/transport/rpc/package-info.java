/**
 * The path of messages and requests between an endpoint and its {@link
 * io.quorate.core.transport.rpc.EndpointCarrier}: sizes, cancellation, services and the calls of
 * handlers. Not exported.
 */
package io.quorate.core.transport.rpc;
