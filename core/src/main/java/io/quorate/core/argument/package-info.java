/** Checks of the arguments that users pass. */
package io.quorate.core.argument;
