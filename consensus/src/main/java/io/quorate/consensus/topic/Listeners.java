package io.quorate.consensus.topic;

import io.quorate.core.pubsub.broker.protocol.BrokerConnection;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.UnaryOperator;

/** The listeners on this node, by session. One thread at a time reports effects to them. */
final class Listeners {
  /** Sorted, so that they are told in the same order on every run. */
  private final SortedMap<String, BrokerConnection.Listener> bySession = new ConcurrentSkipListMap<>();

  void add(String session, BrokerConnection.Listener listener) {
    bySession.put(session, listener);
  }

  void remove(String session) {
    bySession.remove(session);
  }

  /** Reports that this node was removed. The listeners stay, since it may be added again. */
  void removed(String reason) {
    List.copyOf(bySession.values()).forEach(listener -> unavailable(listener, reason));
  }

  private static void unavailable(BrokerConnection.Listener listener, String reason) {
    listener.lost(reason);
    listener.unavailable(reason);
  }

  /** The sessions that are listened to. */
  List<String> sessions() {
    return List.copyOf(bySession.keySet());
  }

  /** Nothing will be heard here any more. */
  void end(String reason) {
    List<BrokerConnection.Listener> told = List.copyOf(bySession.values());
    bySession.clear();
    told.forEach(listener -> unavailable(listener, reason));
  }

  /** Passes on, as {@code translation} has them, the effects for sessions of this node. */
  void tell(List<BrokerEffect> effects, UnaryOperator<BrokerEffect> translation) {
    if (effects.isEmpty() || bySession.isEmpty()) {
      return;
    }
    Map<String, List<BrokerEffect>> own = new TreeMap<>();
    // Effects come in runs for one session, so one look-up serves many.
    String current = null;
    List<BrokerEffect> run = null;
    for (BrokerEffect effect : effects) {
      if (!effect.session().equals(current)) {
        current = effect.session();
        run =
            bySession.containsKey(current)
                ? own.computeIfAbsent(current, session -> new ArrayList<>())
                : null;
      }
      if (run != null) {
        run.add(translation.apply(effect));
      }
    }
    own.forEach(
        (session, heard) -> {
          BrokerConnection.Listener listener = bySession.get(session);
          if (listener != null) {
            listener.heard(heard);
          }
        });
  }

  /**
   * The replica has skipped a part of the log: what its sessions were told there is lost.
   *
   * @param before the sessions that were open before
   * @param after those that are open now
   */
  void jumped(List<String> before, List<String> after) {
    Set<String> known = new TreeSet<>(before);
    known.addAll(after);
    bySession.forEach(
        (session, listener) -> {
          if (known.contains(session)) {
            listener.lost("this replica was behind and was given a snapshot");
          }
        });
  }
}
