package io.quorate.core.membership;

import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.Registration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/**
 * This node's part in its cluster. Safe for use by many threads.
 *
 * <p>Membership is an opinion that converges: every live member learns of every change within
 * seconds, and at any moment two members may think differently. Use it to route, to balance and to
 * propose; never to choose the owner of data or a leader.
 *
 * <p>Members tell each other where their transports are, so that {@link
 * io.quorate.core.transport.Transport} finds each of them, also when it comes back elsewhere.
 *
 * <p>Metadata is limited to 512 bytes. A crashed member rejoins through the members that remember
 * it, even if its seeds are gone.
 */
public interface Membership extends Lifecycle {
  /** Joins the cluster. Returns at once; see {@link #ready}. */
  static Membership open(Environment environment, MembershipOptions options) {
    return SwimMembership.start(environment, options, Lifeguard.ON);
  }

  /**
   * Completes once a seed has answered, or a member that remembers this node from before a crash;
   * at once for a node without seeds, and soon for one whose seeds resolve only to itself. Seeds
   * are asked again and again until then. Fails with {@link io.quorate.core.RefusedException} if a
   * live node elsewhere has this node's id.
   */
  @Override
  CompletableFuture<Void> ready();

  /**
   * Completes when this node no longer takes part: normally after {@link #leave} or {@link #close};
   * with {@link io.quorate.core.RefusedException} if it gave way to another live node of its id.
   */
  @Override
  CompletableFuture<Void> ended();

  /** The current view of this node, or its last one after it has stopped; costs nothing. */
  View view();

  /**
   * Says something else about this node; known everywhere within seconds. Does nothing once this
   * node has stopped taking part.
   *
   * @throws IllegalArgumentException if it is over {@link Member#MAX_METADATA_BYTES}
   */
  void setMetadata(Map<String, String> metadata);

  /** Events that may wait for one listener. */
  int MAX_WAITING_EVENTS = 100_000;

  /**
   * Tells {@code listener} first of every present member as {@link MembershipEvent.Kind#JOINED},
   * then of every change, in order, none left out, one at a time on {@code executor}. A listener
   * that throws an exception or an {@link Error} still receives the next event. A listener is
   * removed if it falls {@link #MAX_WAITING_EVENTS} behind, or if its executor refuses a task.
   * These failures are logged and counted, and affect no other listener.
   *
   * @param executor an event loop for a listener that is quick; for one that may block a {@link
   *     Environment#blockingExecutor blocking executor}, so that it delays no other listener
   * @return ends the subscription when closed
   */
  Registration listen(Executor executor, MembershipListener listener);

  /** Says good-bye, then stops; completes like {@link #ended}, within two seconds or so. */
  CompletableFuture<Void> leave();

  /** Stops at once without a word, as a crash would. May be called twice. */
  @Override
  void close();
}
