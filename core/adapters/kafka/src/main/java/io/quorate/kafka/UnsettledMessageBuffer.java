package io.quorate.kafka;

import io.quorate.core.pubsub.Redelivery;
import io.quorate.core.pubsub.RetryBackoff;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.TreeMap;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.TopicPartition;

/**
 * The messages of a subscription that are fetched and not settled. Kafka stores one number for each
 * partition: all messages before it are done. The shelf knows which of the later messages are done,
 * which are delivered again, and which wait behind a failed message of their key.
 *
 * <p>Memory is bounded: beyond {@link #MAX_WAITING_BYTES}, messages that wait for a retry drop
 * their content, and {@link #seeks} tells the reader to fetch them again when they are due.
 *
 * <p>Thread-safe.
 */
final class UnsettledMessageBuffer {
  /**
   * Limit for the content of messages that wait for a retry. Further content is dropped and fetched
   * again.
   */
  private static final long MAX_WAITING_BYTES = 16L << 20;

  /**
   * Limit for the content of messages on their way to a dead-letter topic. Fetching pauses at this
   * limit.
   */
  private static final long MAX_LEAVING_BYTES = 16L << 20;

  /** The state of a message. */
  private enum State {
    /** Ready for delivery. */
    READY,
    /** Delivered to the subscriber. */
    IN_HAND,
    /** Will be delivered again after a delay. */
    DELAYED,
    /** Waits behind a failed message with the same key. */
    BEHIND,
    /** Due, but its content has to be fetched again. */
    ABSENT,
    /** Failed too often: it is on its way to the dead-letter topic. */
    GIVEN_UP,
    DONE
  }

  private static final ByteBuffer NO_KEY = ByteBuffer.allocate(0);

  /** A message. */
  static final class Item {
    final Part part;
    final long offset;
    final int bytes;

    /** The key's bytes; none if the message has no key. */
    final ByteBuffer key;

    /** Null once the message is done, and while its content is not in memory. */
    private ConsumerRecord<byte[], byte[]> record;

    private State state = State.READY;
    private int failures;

    /** The failures that do not count against the default limit. */
    private int exceptions;

    /** Increases when the subscriber loses the message. */
    private int turn;

    /** The end of a delay, or the deadline for settling the message. */
    private long atNanos;

    private Item(ConsumerRecord<byte[], byte[]> record, Part part) {
      this.record = record;
      this.part = part;
      this.offset = record.offset();
      this.bytes =
          Math.max(0, record.serializedKeySize()) + Math.max(0, record.serializedValueSize());
      this.key = record.key() == null ? NO_KEY : ByteBuffer.wrap(record.key());
    }
  }

  /** One delivery of a message to the subscriber. */
  record Turn(Item item, ConsumerRecord<byte[], byte[]> record, int number, int attempt) {}

  /** A partition. */
  static final class Part {
    final TopicPartition where;
    final String topic;
    final int generation;
    final Redelivery redelivery;
    private final Deque<Item> unsettled = new ArrayDeque<>();

    /** Failed messages and those that wait behind them, by key and offset. */
    private final Map<ByteBuffer, TreeMap<Long, Item>> held = new HashMap<>();

    private final FetchPosition fetch = new FetchPosition();
    private long committed = -1;
    private boolean gone;

    /**
     * @param generation the generation of the group in which the member got the partition; 1
     *     without a group
     */
    Part(TopicPartition where, String topic, int generation, Redelivery redelivery) {
      this.where = where;
      this.topic = topic;
      this.generation = generation;
      this.redelivery = redelivery;
    }

    boolean isFull() {
      return unsettled.size() >= redelivery.maxUnsettled();
    }

    /** The offset before which all messages are settled; -1 if none was fetched. */
    private long floor() {
      while (!unsettled.isEmpty() && unsettled.peekFirst().state == State.DONE) {
        unsettled.pollFirst();
      }
      return unsettled.isEmpty() ? fetch.next() : unsettled.peekFirst().offset;
    }
  }

  private final int credits;
  private final Map<TopicPartition, Part> parts = new HashMap<>();

  private final ReadyQueue ready = new ReadyQueue();

  private final PriorityQueue<Item> delayed =
      new PriorityQueue<>(Comparator.comparingLong(item -> item.atNanos));

  private int inHand;

  private long waitingBytes;
  private long leavingBytes;

  /** The size of the waiting messages after old ones were last removed. */
  private long newestBytes;

  /**
   * @param credits limit for delivered messages that are not settled
   */
  UnsettledMessageBuffer(int credits) {
    this.credits = credits;
  }

  synchronized void assign(Part part) {
    parts.put(part.where, part);
  }

  /** Invalidates the deliveries from {@code where}. */
  synchronized void revoke(TopicPartition where) {
    Part part = parts.remove(where);
    if (part != null) {
      part.gone = true;
      ready.removeItems(item -> item.part == part);
      delayed.removeIf(item -> item.part == part);
      part.unsettled.forEach(this::end);
    }
  }

  synchronized boolean isRevoked(Part part) {
    return part.gone;
  }

  /** Changes the state of {@code item}, and counts or drops its content. */
  private void move(Item item, State to) {
    if (item.record != null) {
      count(item.state, -item.bytes);
      count(to, item.bytes);
      if (isWaiting(to) && waitingBytes > MAX_WAITING_BYTES) {
        waitingBytes -= item.bytes;
        item.record = null;
      }
    }
    item.state = to;
  }

  private static boolean isDue(State state) {
    return state == State.READY || state == State.IN_HAND || state == State.ABSENT;
  }

  private static boolean isWaiting(State state) {
    return state == State.DELAYED || state == State.BEHIND;
  }

  private void count(State state, int bytes) {
    if (isWaiting(state)) {
      waitingBytes += bytes;
    } else if (state == State.GIVEN_UP) {
      leavingBytes += bytes;
    }
  }

  private void end(Item item) {
    move(item, State.DONE);
    item.record = null;
  }

  /** Drops the content of a message that is due, and delivers it when it is fetched again. */
  private void refetch(Item item) {
    move(item, State.ABSENT);
    item.record = null;
    item.part.fetch.addAbsent(item);
  }

  synchronized List<TopicPartition> partitions() {
    return new ArrayList<>(parts.keySet());
  }

  /** Adds a fetched message; false if the partition was revoked. */
  synchronized boolean add(ConsumerRecord<byte[], byte[]> record) {
    Part part = parts.get(new TopicPartition(record.topic(), record.partition()));
    if (part == null) {
      return false;
    }
    if (part.fetch.isKnown(record.offset())) {
      addAgain(part.fetch, record);
      return true;
    }
    part.fetch.advance(record.offset());
    Item item = new Item(record, part);
    part.unsettled.addLast(item);
    TreeMap<Long, Item> behind = part.held.isEmpty() ? null : part.held.get(item.key);
    if (behind == null) {
      ready.addLast(item);
    } else {
      behind.put(record.offset(), item);
      move(item, State.BEHIND);
    }
    return true;
  }

  private void addAgain(FetchPosition fetch, ConsumerRecord<byte[], byte[]> record) {
    fetch.takeCompacted(record.offset()).forEach(this::done);
    Item item = fetch.reread(record.offset());
    if (item != null && !followsAbsent(item)) {
      fetch.removeAbsent(item);
      item.record = record;
      move(item, State.READY);
      ready.addLast(item);
    }
  }

  /** Returns whether the consumer has skipped an earlier message with the key of {@code item}. */
  private static boolean followsAbsent(Item item) {
    TreeMap<Long, Item> behind = item.part.held.get(item.key);
    Map.Entry<Long, Item> before = behind == null ? null : behind.lowerEntry(item.offset);
    return before != null && before.getValue().state == State.ABSENT;
  }

  /** New positions for the consumer, so that it fetches absent messages again, and then goes on. */
  synchronized Map<TopicPartition, Long> seeks() {
    Map<TopicPartition, Long> seeks = new HashMap<>();
    for (Part part : parts.values()) {
      long target = part.fetch.seek();
      if (target >= 0) {
        seeks.put(part.where, target);
      }
    }
    return seeks;
  }

  /** The partition has other messages now, from its beginning: its topic was created again. */
  synchronized void restart(TopicPartition where) {
    Part old = parts.get(where);
    revoke(where);
    if (old != null) {
      assign(new Part(where, old.topic, old.generation, old.redelivery));
    }
  }

  /**
   * The consumer goes on at {@code to}, since the partition has nothing at its former position.
   * Earlier messages that are not in memory are done.
   */
  synchronized void jump(TopicPartition where, long to) {
    Part part = parts.get(where);
    if (part != null) {
      part.fetch.jump(to).forEach(this::done);
    }
  }

  /** The consumer is at {@code position}: offsets before it that hold no message are done. */
  synchronized void pass(TopicPartition where, long position) {
    Part part = parts.get(where);
    if (part != null) {
      part.fetch.pass(position);
    }
  }

  /** Adds {@code call}, to be made after the delivery of all messages added before. */
  synchronized void add(Runnable call) {
    ready.addLast(call);
  }

  /**
   * Returns the next item for the subscriber, a {@link Turn} or a {@link Runnable}; null if none is
   * ready.
   *
   * @param open whether the subscriber still receives messages
   */
  synchronized Object take(long nowNanos, boolean open) {
    while (!delayed.isEmpty() && delayed.peek().atNanos - nowNanos <= 0) {
      Item due = delayed.poll();
      if (due.record == null) {
        refetch(due);
      } else {
        move(due, State.READY);
        ready.addFirst(due);
      }
    }
    Object next = ready.peek();
    if (!(next instanceof Item item)) {
      return ready.poll();
    }
    if (!open || inHand >= credits) {
      return null;
    }
    ready.poll();
    move(item, State.IN_HAND);
    item.atNanos = nowNanos + item.part.redelivery.ackTimeout().toNanos();
    inHand++;
    return new Turn(item, item.record, ++item.turn, item.failures + 1);
  }

  /** Returns a credit after the subscriber has settled a message. */
  synchronized void giveCredit() {
    inHand--;
  }

  /** Returns whether the subscriber has a message that it has not settled. */
  synchronized boolean hasInHand() {
    return inHand > 0;
  }

  private static boolean counts(Turn turn) {
    Item item = turn.item();
    return item.state == State.IN_HAND && item.turn == turn.number() && !item.part.gone;
  }

  /** Settles the message; false if it no longer belongs to the subscriber. */
  synchronized boolean settle(Turn turn) {
    if (!counts(turn)) {
      return false;
    }
    done(turn.item());
    return true;
  }

  /** Extends the deadline; without effect if the message no longer belongs to the subscriber. */
  synchronized void prolong(Turn turn, long untilNanos) {
    if (counts(turn)) {
      turn.item().atNanos = untilNanos;
    }
  }

  private void done(Item item) {
    end(item);
    TreeMap<Long, Item> behind = item.part.held.isEmpty() ? null : item.part.held.get(item.key);
    if (behind == null || behind.remove(item.offset) == null) {
      return;
    }
    while (!behind.isEmpty() && behind.firstEntry().getValue().state == State.BEHIND) {
      Item next = behind.firstEntry().getValue();
      if (next.record == null) {
        // One pass over the partition keeps their order, and needs no seek for each message.
        behind.values().stream()
            .filter(later -> later.state == State.BEHIND)
            .forEach(this::refetch);
        return;
      }
      move(next, State.READY);
      behind.remove(next.offset);
      ready.addLast(next);
    }
    if (behind.isEmpty()) {
      item.part.held.remove(item.key);
    }
  }

  /** Records that the subscriber has thrown, before {@link #fail}; returns the delay. */
  synchronized Duration countException(Turn turn, Duration retryDelay) {
    Item item = turn.item();
    return counts(turn)
        ? RetryBackoff.delay(item.part.redelivery, retryDelay, ++item.exceptions)
        : retryDelay;
  }

  /** The outcome for a message that has failed. */
  enum Fate {
    /** The message no longer belonged to the subscriber. */
    FENCED,
    COMES_AGAIN,
    /** The caller must move the message to the dead-letter topic, and then call {@link #gone}. */
    GIVEN_UP
  }

  /**
   * Fails a message: it is delivered again at {@code atNanos}, or moved to the dead-letter topic.
   */
  synchronized Fate fail(Turn turn, long atNanos, boolean forGood) {
    if (!counts(turn)) {
      return Fate.FENCED;
    }
    Item item = turn.item();
    item.failures++;
    holdBack(item);
    if (forGood
        || item.failures - item.exceptions >= item.part.redelivery.maxDeliveries()
        || item.failures >= RetryBackoff.mostDeliveries(item.part.redelivery)) {
      move(item, State.GIVEN_UP);
      return Fate.GIVEN_UP;
    }
    comeAgain(item, atNanos);
    return Fate.COMES_AGAIN;
  }

  private void comeAgain(Item item, long atNanos) {
    move(item, State.DELAYED);
    item.atNanos = atNanos;
    delayed.add(item);
  }

  /** Makes all later messages of the key wait for {@code item}, including delivered ones. */
  private void holdBack(Item item) {
    if (!item.key.hasRemaining()) {
      return;
    }
    TreeMap<Long, Item> behind = item.part.held.computeIfAbsent(item.key, key -> new TreeMap<>());
    behind.put(item.offset, item);
    boolean waited = false;
    for (Item later : item.part.unsettled) {
      if (later.offset > item.offset && later.key.equals(item.key) && isDue(later.state)) {
        item.part.fetch.removeAbsent(later);
        waited |= later.state == State.READY;
        move(later, State.BEHIND);
        behind.put(later.offset, later);
      }
    }
    if (waited) {
      ready.removeItems(other -> other.state == State.BEHIND);
    }
  }

  /** Removes a message that was stored in the dead-letter topic. */
  synchronized void gone(Item item) {
    if (item.state == State.GIVEN_UP) {
      done(item);
    }
  }

  /**
   * Keeps a message that could not be stored in the dead-letter topic, and delivers it once more.
   */
  synchronized void stays(Item item, long atNanos) {
    if (item.state == State.GIVEN_UP && !item.part.gone) {
      comeAgain(item, atNanos);
    }
  }

  /** Messages whose deadline for settlement has passed. */
  synchronized List<Turn> late(long nowNanos) {
    List<Turn> late = new ArrayList<>();
    for (Part part : parts.values()) {
      for (Item item : part.unsettled) {
        if (item.state == State.IN_HAND && item.atNanos - nowNanos <= 0) {
          late.add(new Turn(item, item.record, item.turn, item.failures + 1));
        }
      }
    }
    return late;
  }

  /** Partitions from which no more messages should be fetched now. */
  synchronized List<TopicPartition> full() {
    List<TopicPartition> full = new ArrayList<>();
    for (Part part : parts.values()) {
      if (part.isFull()) {
        part.floor();
      }
      boolean enough = part.isFull() && !part.fetch.hasAbsent();
      if (ready.isFull() || leavingBytes >= MAX_LEAVING_BYTES || enough) {
        full.add(part.where);
      }
    }
    return full;
  }

  /** The offsets to commit for each partition that has changed since the last call. */
  synchronized Map<TopicPartition, Long> moved() {
    Map<TopicPartition, Long> moved = new HashMap<>();
    for (Part part : parts.values()) {
      long floor = part.floor();
      if (floor != part.committed) {
        part.committed = floor;
        moved.put(part.where, floor);
      }
    }
    return moved;
  }

  /** Returns offsets from {@link #moved} that could not be committed. */
  synchronized void notCommitted(Map<TopicPartition, Long> places) {
    for (TopicPartition each : places.keySet()) {
      Part part = parts.get(each);
      if (part != null) {
        part.committed = -1;
      }
    }
  }

  /** Removes all waiting messages except the newest one with a value for each key. */
  synchronized void keepNewest() {
    record Place(TopicPartition where, ByteBuffer key) {}

    Map<Place, Item> newest = new HashMap<>();
    ready.forEachItem(item -> newest.put(new Place(item.part.where, item.key), item));
    ready.removeItems(item -> {
      boolean old = newest.get(new Place(item.part.where, item.key)) != item;
      if (old) {
        end(item);
      }
      return old;
    });
    newestBytes = ready.bytes();
  }

  /**
   * Returns whether most waiting messages may be outdated, so that {@link #keepNewest} should be
   * called.
   */
  synchronized boolean isCrowded() {
    return ready.isFull() && ready.bytes() > 2 * newestBytes;
  }
}
