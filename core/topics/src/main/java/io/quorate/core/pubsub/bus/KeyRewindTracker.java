package io.quorate.core.pubsub.bus;

import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Settlement;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Verdict;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * The keys of one subscription that this bus has rewound. Deliveries of these keys that the broker
 * sent before it processed the rewind are returned, so that none overtakes the repeated message.
 * Thread-safe.
 */
final class KeyRewindTracker {
  /** A rewound key. */
  private static final class Rewind {
    /** Rewinds that the broker has not confirmed yet. */
    int pending;

    /** Deliveries with lower tags are returned. */
    long untilTag;

    /** Deliveries that arrived before the confirmation, which may take another path. */
    final List<HeldDelivery> waiting = new ArrayList<>();
  }

  private final BrokerBus bus;
  private final BusSubscription subscription;

  /** The rewinds by key. Guarded by this, with their contents. */
  private final SortedMap<String, Rewind> all = new TreeMap<>();

  KeyRewindTracker(BrokerBus bus, BusSubscription subscription) {
    this.bus = bus;
    this.subscription = subscription;
  }

  static String keyOf(BrokerEffect.Deliver effect) {
    return effect.topic() + " " + effect.key();
  }

  /** Drops all rewinds, since the session is over. */
  synchronized void clear() {
    all.clear();
  }

  /**
   * On the loop: handles a new {@code delivery}, which is queued for the subscriber if possible.
   */
  synchronized void heard(HeldDelivery delivery) {
    Rewind rewind = rewindOf(delivery.effect());
    if (rewind == null) {
      subscription.queue().add(delivery);
    } else if (rewind.pending > 0) {
      rewind.waiting.add(delivery);
    } else {
      delivery.release();
    }
  }

  /** On the loop: queues {@code run}, whose deliveries are handled singly if a key is rewound. */
  synchronized void heard(HeldRun run) {
    if (all.isEmpty()) {
      subscription.queue().add(run);
    } else {
      run.takeRest().forEach(this::heard);
    }
  }

  /** The active rewind for the message's key; null if there is none. */
  private Rewind rewindOf(BrokerEffect.Deliver effect) {
    if (all.isEmpty()) {
      return null;
    }
    // Tags arrive in order, so no deliveries with lower tags can follow.
    all.values().removeIf(rewind -> rewind.pending == 0 && rewind.untilTag <= effect.tag());
    return all.get(keyOf(effect));
  }

  /** Returns the deliveries that wait for a confirmation and that {@code which} selects. */
  synchronized void release(Predicate<HeldDelivery> which) {
    for (Rewind rewind : List.copyOf(all.values())) {
      List.copyOf(rewind.waiting).stream().filter(which).forEach(HeldDelivery::release);
    }
  }

  /** Submits {@code settlement} for {@code effect}, which rewinds its key. */
  synchronized void settle(
      BrokerEffect.Deliver effect, Settlement settlement, ReplyFuture<Void> future) {
    String key = keyOf(effect);
    Rewind rewind = all.computeIfAbsent(key, k -> new Rewind());
    rewind.pending++;
    bus.settler()
        .settle(effect.session(), settlement, future, tag -> rewound(key, rewind, effect, tag));
    if (settlement.verdict() == Verdict.NACK) {
      subscription.queue().giveBackKey(key);
    }
  }

  /** Handles the broker's confirmation that {@code key} was rewound. */
  private void rewound(String key, Rewind rewind, BrokerEffect.Deliver effect, long answer) {
    boolean left = !subscription.isKnown() || !subscription.isCurrent(effect);
    // The broker refuses all settlements of a subscription that has ended.
    long untilTag = answer == 0 && left ? -1 : answer;
    if (untilTag == 0) {
      // Refused, perhaps because of an earlier rewind: deliveries on their way must still not be
      // handled.
      Settlement again =
          new Settlement(effect.subscription(), effect.tag(), 1, Verdict.RELEASE, 0, "");
      bus.settler().settle(effect.session(), again, null, tag -> rewound(key, rewind, effect, tag));
      return;
    }
    synchronized (this) {
      rewind.pending--;
      rewind.untilTag = Math.max(rewind.untilTag, untilTag);
      if (rewind.pending > 0 || all.get(key) != rewind) {
        return;
      }
      List<HeldDelivery> waiting = List.copyOf(rewind.waiting);
      rewind.waiting.clear();
      for (HeldDelivery each : waiting) {
        if (untilTag < 0 && each.effect().session().equals(effect.session())) {
          // The session is over, so the delivery must not overtake those returned before it.
          each.forget();
        } else if (each.effect().tag() < rewind.untilTag) {
          // Returning a delivery is another rewind, for which the ones behind it wait as well.
          each.release();
        } else if (rewind.pending > 0) {
          rewind.waiting.add(each);
        } else {
          subscription.queue().add(each);
        }
      }
      if (rewind.pending == 0 && rewind.untilTag == 0) {
        all.remove(key);
      }
    }
    subscription.schedule();
  }
}
