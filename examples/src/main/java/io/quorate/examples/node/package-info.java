/**
 * One node of a {@code Cluster} as a process, with three stores over HTTP. {@code Node} opens the
 * cluster and its stores, and {@code HttpApi} turns requests into their calls.
 */
package io.quorate.examples.node;
