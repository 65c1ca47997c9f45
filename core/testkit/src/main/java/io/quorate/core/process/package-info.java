/** Starts the processes of tests. */
package io.quorate.core.process;
