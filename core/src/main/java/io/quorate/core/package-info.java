/**
 * Access to the outside world. {@link io.quorate.core.Environment} gives a component its clock,
 * event loops, transport, storage, randomness and metrics; the library uses no other source for
 * them. {@link io.quorate.core.OperationException} is the base class for failed operations.
 */
package io.quorate.core;
