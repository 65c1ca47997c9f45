/**
 * Runs user code outside event loops: listeners, one event at a time, and continuations of futures.
 * Slow or failing code affects no other code. For the modules of this library only.
 */
package io.quorate.core.callback;
