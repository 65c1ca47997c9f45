/**
 * Runs a component on its event loop, and closes the components of a node in order. Read {@link
 * io.quorate.core.lifecycle.Scope} first.
 */
package io.quorate.core.lifecycle;
