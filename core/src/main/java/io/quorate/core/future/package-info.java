/** Combines futures, waits for them, and describes their failures. */
package io.quorate.core.future;
