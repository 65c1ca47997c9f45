/** The refusals that a transport distinguishes for the remote layer. */
package io.quorate.core.transport.failure;
