package io.quorate.core.lifecycle;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import java.util.stream.IntStream;

/**
 * Spreads components of one kind over the event loops of a node.
 *
 * @param threads the number of loops that run in parallel
 */
public record LoopPool(int threads) {
  /** The loop for the component {@code key} of this {@code kind}; always the same one. */
  public static EventLoop loop(Environment environment, String kind, String key) {
    int threads = environment.shared(LoopPool.class, () -> new LoopPool(1)).threads;
    // New names get the threads in turn, so all names are requested together.
    return IntStream.range(0, threads)
        .mapToObj(number -> environment.eventLoop(number == 0 ? kind : kind + "-" + number))
        .toList()
        .get(Math.floorMod(key.hashCode(), threads));
  }
}
