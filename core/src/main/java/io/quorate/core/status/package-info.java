/** The typed status of nodes and components, its codec, and the pure rules that judge it. */
package io.quorate.core.status;
