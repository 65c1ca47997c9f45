package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.DeadLetterLog;
import io.quorate.core.pubsub.DeadLetterReason;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.pubsub.broker.protocol.BrokerCore;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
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
  final DeliveryCopyCache copies = new DeliveryCopyCache();
  final PatternIndex patterns = new PatternIndex();

  /** Subscriptions that may have room for messages of partitions that they do not own. */
  private final Set<BrokerSubscription> offering = new LinkedHashSet<>();

  private final List<Cursor> dirty = new ArrayList<>();
  private List<BrokerEffect> effects = new ArrayList<>();

  /** The latest dead letters that the driver has not taken for its log. Not part of the state. */
  final Deque<BrokerCore.NewLetter> newLetters = new ArrayDeque<>();

  /** The highest level that there is. */
  static final int MAX_LEVEL = 2;

  /** 1, or 2 once messages for later have been used: then older releases cannot go on with it. */
  int level = 1;

  /**
   * True once read-only subscriptions are expected; snapshots then contain {@link
   * ReadOnlySubscriberRules}.
   */
  boolean hasHadReaders;

  /** True once the rules of 0.4.0 apply; snapshots then contain {@link UpgradedStateCodec}. */
  boolean upgraded;

  /** True once the rules of 0.5.0 apply; snapshots then contain {@link RetryStateCodec}. */
  boolean hasRetryLevel;

  /** Wall time minus the broker's time. */
  long clockOffsetMillis;

  long nowMillis;
  long nextSerial;

  /** Increases whenever the dirty cursors get their turn. Not part of the state. */
  long round;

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

  void noteLetter(String topic, DeadLetterReason reason) {
    if (newLetters.size() == DeadLetterLog.MOST_WARNINGS) {
      newLetters.remove();
    }
    newLetters.add(new BrokerCore.NewLetter(topic, reason, nowMillis));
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
    copies.clear();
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
    offering.forEach(BrokerSubscription::wakeSharedCursors);
    offering.clear();
    while (!dirty.isEmpty()) {
      List<Cursor> cursors = List.copyOf(dirty);
      dirty.clear();
      round++;
      cursors.forEach(cursor -> cursor.dirty = false);
      cursors.forEach(cursor -> cursor.dispatcher.pump());
      cursors.forEach(cursor -> cursor.topic.partitions.get(cursor.partition).expireReleased());
    }
  }

  /** Notes that {@code member} may have room for messages without a key. */
  void offer(BrokerSubscription member) {
    offering.add(member);
  }

  /** Creates a topic, and adds the subscriptions whose patterns match it. */
  BrokerTopic addTopic(String name, TopicOptions options) {
    BrokerTopic topic = BrokerTopic.create(name, options, this);
    topics.put(name, topic);
    for (BrokerSubscription subscription : patterns.subscribersOf(name)) {
      if (!topic.isHiddenFrom(subscription.wish.pattern())) {
        topic.join(subscription, StartPosition.EARLIEST);
      }
    }
    return topic;
  }
}
