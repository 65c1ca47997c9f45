package io.quorate.core.pubsub.broker;

/**
 * The first deliveries of consecutive messages to one subscription, under consecutive tags. An
 * acknowledgement from the front shortens the run. Every other event first {@linkplain #spread
 * spreads} it into a {@link UnsettledMessage} and a {@link BrokerSubscription.Outstanding} for each
 * delivery, so all deliveries in a run are still valid. Spreading does not change the state that
 * replicas compare.
 */
final class DeliveryRun {
  /** The runs of a cursor by their first sequences, or of a subscription by their first tags. */
  static final class Table {
    private final AscendingMap<DeliveryRun> runs = new AscendingMap<>();
    private int deliveries;

    /** The number of deliveries in all runs. */
    int deliveries() {
      return deliveries;
    }

    /** The oldest run; null if there is none. */
    DeliveryRun first() {
      return runs.isEmpty() ? null : runs.get(runs.firstKey());
    }

    /** In the table of a subscription: the run with the delivery {@code tag}, or null. */
    DeliveryRun withTag(long tag) {
      DeliveryRun run = runs.floor(tag);
      return run != null && run.tag() <= tag && tag < run.tag() + run.size() ? run : null;
    }

    void spread() {
      while (!runs.isEmpty()) {
        first().spread();
      }
    }

    /**
     * In the table of a cursor: spreads all runs of each holder. The tags of several cursors
     * interleave, so any other order would insert into the middle of the holder's map.
     */
    void spreadWithHolders() {
      while (!runs.isEmpty()) {
        first().holder.runs.spread();
      }
    }
  }

  final Cursor cursor;

  /** The time at which the deliveries time out; {@link Timed#NEVER} in a MEMORY topic. */
  final long atMillis;

  private final BrokerSubscription holder;
  private final long firstTag;
  private final long firstSequence;

  /** The key of each message, or null; null if no message has one. */
  private String[] keys;

  /** The deliveries {@code [settled, end)} of the run are outstanding. */
  private int settled;

  private int end;

  /** Begins an empty run with the next tag of {@code holder}. */
  DeliveryRun(Cursor cursor, BrokerSubscription holder, long firstSequence, long atMillis) {
    this.cursor = cursor;
    this.holder = holder;
    this.firstTag = holder.nextTag;
    this.firstSequence = firstSequence;
    this.atMillis = atMillis;
    holder.runs.runs.put(firstTag, this);
    if (isUnsettled()) {
      cursor.runs.runs.put(firstSequence, this);
    }
  }

  /** A message of a MEMORY topic is settled by its delivery, and only takes a credit. */
  boolean isUnsettled() {
    return atMillis != Timed.NEVER;
  }

  /** The tag of the first outstanding delivery. */
  long tag() {
    return firstTag + settled;
  }

  /** The sequence of the first outstanding delivery. */
  long sequence() {
    return firstSequence + settled;
  }

  int size() {
    return end - settled;
  }

  /** Appends the delivery of a message of {@code messageBytes}. */
  void add(int messageBytes) {
    end++;
    count(1);
    holder.takeCredit(messageBytes);
  }

  /** Keeps the keys of the messages, which retention may drop before they are settled. */
  void keepKeys(EntryBlock entries, int from) {
    keys = isUnsettled() ? entries.keys(from, from + end) : null;
  }

  /** Removes the first {@code count} deliveries. */
  void shorten(int count) {
    settled += count;
    count(-count);
    if (settled == end) {
      holder.runs.runs.remove(firstTag);
      cursor.runs.runs.remove(firstSequence);
    }
  }

  private void count(int change) {
    holder.runs.deliveries += change;
    cursor.runs.deliveries += isUnsettled() ? change : 0;
  }

  /** Replaces this run by the state of its single deliveries. */
  void spread() {
    for (int i = settled; i < end; i++) {
      holder.track(firstTag + i, new BrokerSubscription.Outstanding(cursor, firstSequence + i));
      if (isUnsettled()) {
        String key = keys == null || keys[i] == null ? "" : keys[i];
        UnsettledMessage message =
            new UnsettledMessage(firstSequence + i, key, UnsettledMessage.State.IN_FLIGHT);
        message.attempts = 1;
        message.tag = firstTag + i;
        message.holder = holder;
        message.atMillis = atMillis;
        cursor.track(message);
      }
    }
    shorten(size());
  }
}
