/**
 * Runs an ordinary workload of each component under each condition of production, on the simulator
 * and with default options.
 *
 * <p>A {@code Cell} combines a {@code Workload} with one or two constants of {@code Condition}. A
 * {@code Trial} drives the workload and records the result of each {@code Check} that it has made.
 * To add a component, write a subclass of {@code Workload} and list it in {@code Component}.
 */
package io.quorate.examples.conditions;
