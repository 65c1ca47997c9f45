package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.broker.protocol.BrokerCore;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * State shared by the parts of a {@link BrokerCore}: the time, the work to do, and the parts
 * themselves.
 */
final class Turn {
  final BrokerMessageAccess messages;
  final MessageMemory memory;
  final SortedMap<String, BrokerTopic> topics = new TreeMap<>();
  final Agenda agenda = new Agenda();
  private final List<Cursor> dirty = new ArrayList<>();
  private List<BrokerEffect> effects = new ArrayList<>();

  /** The highest level that there is. */
  static final int MAX_LEVEL = 2;

  /** 1, or 2 once messages for later have been used: then older releases cannot go on with it. */
  int level = 1;

  /**
   * True once read-only subscriptions are expected; snapshots then contain {@link
   * ReadOnlySubscriberRules}.
   */
  boolean hasHadReaders;

  /** Wall time minus the broker's time. */
  long clockOffsetMillis;

  long nowMillis;
  long nextSerial;

  Turn(BrokerMessageAccess messages, MessageMemory memory) {
    this.messages = messages;
    this.memory = memory;
  }

  long serial() {
    return nextSerial++;
  }

  long wallMillis() {
    return nowMillis + clockOffsetMillis;
  }

  void emit(BrokerEffect effect) {
    effects.add(effect);
  }

  /** Effects since the last call. */
  List<BrokerEffect> takeEffects() {
    if (effects.isEmpty()) {
      return List.of();
    }
    List<BrokerEffect> taken = effects;
    effects = new ArrayList<>();
    return taken;
  }

  /** Notes that {@code cursor} may have messages to hand out. */
  void markDirty(Cursor cursor) {
    if (!cursor.dirty) {
      cursor.dirty = true;
      dirty.add(cursor);
    }
  }

  /** Hands out what can be handed out; cursors take turns when credits are short. */
  void pump() {
    while (!dirty.isEmpty()) {
      List<Cursor> round = List.copyOf(dirty);
      dirty.clear();
      round.forEach(cursor -> cursor.dirty = false);
      round.forEach(Cursor::pump);
    }
  }

  /** Stores a message that was given up; whether there was room. */
  boolean storeDeadLetter(String topic, Message message) {
    BrokerTopic target = topics.get(topic);
    return target != null && target.store(message, null, null) instanceof Outcome.Stored;
  }
}
