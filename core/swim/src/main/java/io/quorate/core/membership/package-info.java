/**
 * Cluster membership and failure detection. Start with {@link
 * io.quorate.core.membership.Membership}: it joins through seed addresses, gossips (SWIM with
 * Lifeguard) and notifies listeners of every change of its {@link io.quorate.core.membership.View}.
 * {@link io.quorate.core.membership.FailureDetector} evaluates one stream of heartbeats.
 *
 * <p>A view can be briefly wrong. Use it for routing; use consensus to decide which node owns data.
 */
package io.quorate.core.membership;
