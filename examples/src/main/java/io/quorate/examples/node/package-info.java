/**
 * One node of a cluster as a process, with three stores over HTTP. {@link
 * io.quorate.examples.node.HttpApi} turns requests into calls of a {@link
 * io.quorate.examples.node.KeyValueStore}, and its answers into status codes.
 *
 * <p>A node started with {@code --join HOST:PORT,...} joins a running cluster. It reports its
 * progress in {@code /status} and in lines that begin with {@code join}; the last is {@code join
 * done}. {@code DELETE /cluster/ID} removes a live or dead node after its keys have moved, and
 * {@code GET /cluster} shows the progress. The {@link io.quorate.examples.node.Registry} stores the
 * list of members, and a {@link io.quorate.examples.node.Steward} on each node applies it.
 */
package io.quorate.examples.node;
