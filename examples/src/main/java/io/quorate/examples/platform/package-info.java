/**
 * A complete platform built from the library: three regions elect a master, train through failures,
 * publish the model, serve it through a seeded schedule of faults, and check each requirement.
 *
 * <p>{@code PlatformApplication} is the program that each node runs, and {@code Front} routes requests to
 * it. The other classes stage and measure: {@code Story} is the order of events, {@code Fault}
 * injects a failure, {@code Scorecard} prints the results, and {@code UiServer} serves the page.
 */
package io.quorate.examples.platform;
