/** The transport between nodes in one JVM. */
package io.quorate.core.transport.memory;
