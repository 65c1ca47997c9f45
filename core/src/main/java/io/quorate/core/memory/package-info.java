/** Divides the heap among the caches of a process. */
package io.quorate.core.memory;
