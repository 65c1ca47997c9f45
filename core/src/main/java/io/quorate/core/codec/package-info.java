/**
 * Converts values to and from bytes. The network, the log and the simulator use the same {@link
 * io.quorate.core.codec.Codec}; {@link io.quorate.core.codec.ByteReader} checks every length before
 * it allocates.
 */
package io.quorate.core.codec;
