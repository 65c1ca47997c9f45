/** Checks of an application's state machine that need no cluster. */
package io.quorate.machine;
