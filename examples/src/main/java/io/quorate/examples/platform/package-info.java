/**
 * A complete platform built from the library: three regions elect a master, train through failures,
 * publish the model, serve it through a seeded schedule of faults, and check each requirement.
 *
 * <p>{@code Story} is the order of events, {@code Platform} has the nodes, {@code ModelUpdates}
 * announces new models, and {@code Front} routes requests. {@code Fault} injects a failure, {@code
 * Scorecard} prints the results, and {@code UiServer} serves the live page.
 */
package io.quorate.examples.platform;
