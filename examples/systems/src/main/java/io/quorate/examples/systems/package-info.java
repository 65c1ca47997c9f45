/**
 * One recommendation service that runs on this library only, or on the systems that a company
 * already has: only the implementation of {@link io.quorate.examples.systems.BackingSystems}
 * differs.
 */
package io.quorate.examples.systems;
