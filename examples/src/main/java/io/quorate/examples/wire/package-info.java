/** A transport on Unix domain sockets. */
package io.quorate.examples.wire;
