/**
 * Derives the writer and the reader of a control format from one description. {@link
 * io.quorate.core.codec.format.Formats} is the entry point.
 */
package io.quorate.core.codec.format;
