package io.quorate.replication.clock;

import io.quorate.core.Clock;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.replication.Tag;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Chooses the tags of one node: its wall time, or above the version that a tag replaces.
 *
 * <p>Two kinds of tag, told apart by the lowest bit so that they never meet:
 *
 * <ul>
 *   <li>{@link #now}, even: this node's wall time, or above the version that the node holds of the key
 *       if that is newer. A write is newer than the version it replaces, whatever the clocks say;
 *       between versions that have not met, the wall clocks decide.
 *   <li>{@link #above}, odd: above what a quorum holds. No clock can make it older than a version
 *       that had completed.
 * </ul>
 *
 * <p>A wrong clock reading affects only the keys that were written with it: tags return to the present
 * once the wall clock is right again, and only keys with a version from the future go on above that.
 *
 * <p>The wall time is that of the {@linkplain #heard fastest} clock among the nodes if that is less than
 * two seconds ahead. So what one node does right after another gets the newer tag, even if the first
 * has not heard of it yet. A clock that is further ahead than all others is wrong, and one that is
 * further behind than at least two others: their time is used then.
 *
 * <p>A tag more than {@code maxDrift} ahead of both this node's wall time and the version held comes
 * from a wrong clock, and is counted. It is accepted all the same: it would win later anyway, over
 * values that are newer by then, and until then the nodes would differ.
 *
 * <p>A jump of the wall clock takes no tag above the {@linkplain #raiseCeiling ceiling}, the reading on
 * disk. A restart that notices a step back therefore continues above the earlier tags. Time that has
 * really passed does exceed the ceiling: otherwise, the first writes after a pause would lose to those
 * that other nodes accepted during the pause. A clock that is not used {@linkplain #rest rests}: it
 * needs no ceiling until its next tag. Belongs to one thread.
 */
public final class TagClock implements Clock {
  private static final Logger log = LoggerFactory.getLogger(TagClock.class);

  /** Clocks that are right differ by less. */
  private static final long MAX_LEAD_MILLIS = 2_000;

  /** The accuracy with which clocks are compared. */
  private static final long ACCURACY_MILLIS = 2;

  /** The maximum number of remembered stretches of tags ahead of the present. */
  private static final int MAX_STRETCHES = 1_024;

  private final Clock clock;
  private final NodeId self;
  private final long epoch;
  private final long maxDriftMillis;
  private long ceiling;

  /** The wall time and the monotonic time at which the ceiling was raised last. */
  private long raisedMillis;

  private long raisedNanos;

  /** The highest even reading that was given as the present. */
  private long last;
  /** The highest odd reading that was given as the present. */
  private long lastAbove;
  /** Even readings given ahead of the present: stretches without a gap, the last by the first. */
  private final TreeMap<Long, Long> even = new TreeMap<>();
  /** Odd ones. */
  private final TreeMap<Long, Long> odd = new TreeMap<>();
  /** The last measurement of each other node's clock. */
  private final Map<NodeId, Lead> leads = new TreeMap<>();

  /** Added to this node's clock to correct it; 0 unless the clock is wrong. */
  private volatile long correctionMillis;

  /** The lead of the fastest right clock over the clock of this node. */
  private long fastestMillis;

  private long aheadCount;

  /** The bounds of {@link #keepAbove} that apply now. */
  private final List<Long> lowerBounds = new ArrayList<>();

  /** True if a tag was given or accepted since the last {@link #takeUse}. */
  private boolean isUsed;

  /** The bounds of another clock's lead in milliseconds; negative if that clock is behind. */
  private record Lead(long least, long most) {
    boolean overlaps(Lead other) {
      return least <= other.most && other.least <= most;
    }
  }

  /**
   * A clock.
   *
   * @param epoch this start of the node; no other start may have it
   * @param floor a reading that all of {@link #now} exceed unless it is far ahead of the wall clock;
   *     what was on disk
   * @param maxDriftMillis how far ahead of this node's wall time another's may be
   */
  public TagClock(Clock clock, NodeId self, long epoch, long floor, long maxDriftMillis) {
    this.clock = clock;
    this.self = self;
    this.epoch = epoch;
    this.maxDriftMillis = maxDriftMillis;
    this.last = floor;
    this.ceiling = Long.MAX_VALUE;
  }

  public NodeId self() {
    return self;
  }

  /** A tag of the present for a key of which this node holds nothing. */
  public Tag now() {
    return now(Tag.NONE);
  }

  /** A tag of the present, or above {@code held}, the version that it replaces, if that is newer. */
  public Tag now(Tag held) {
    isUsed = true;
    long wallMillis = Math.max(0, clock.wallMillis() + fastestMillis);
    long wall = Tag.timeOf(wallMillis);
    if (wall > ceiling) {
      long passedMillis = (clock.monotonicNanos() - raisedNanos) / 1_000_000;
      wall = Math.min(wall, Math.max(ceiling, Tag.timeOf(raisedMillis + passedMillis)));
    }
    last = free(even, Math.max(wall, presentOf(last, wallMillis) + 1) + 1 & ~1L);
    long bound = bounded(held.time());
    return new Tag(bound < last ? last : ahead(even, bound + 2 & ~1L), self, epoch);
  }

  /** Keeps all new tags above {@code time}, whatever the clocks say, until the result is closed. */
  public Registration keepAbove(long time) {
    Long bound = time;
    lowerBounds.add(bound);
    return () -> lowerBounds.remove(bound);
  }

  private long bounded(long time) {
    return lowerBounds.isEmpty() ? time : Math.max(time, Collections.max(lowerBounds));
  }

  /**
   * A tag for a deletion: a little ahead of {@link #now(Tag)}, so that the deletion of what another node
   * has just written is newer, although clocks are compared to a millisecond or two. For the same
   * reason, the deletion is acknowledged only after {@link #untilPastMillis}.
   */
  public Tag deletion(Tag held) {
    Tag present = now(held);
    return now(new Tag(present.time() + Tag.timeOf(ACCURACY_MILLIS), self, epoch));
  }

  /**
   * The time until {@link #now} of every node is newer than a {@link #deletion} of this node; 0 if
   * {@code tag} is far ahead, since it then follows a version from there.
   */
  public long untilPastMillis(Tag tag) {
    long leftMillis = tag.millis() + ACCURACY_MILLIS - clock.wallMillis() - fastestMillis;
    return leftMillis > 3 * ACCURACY_MILLIS ? 0 : Math.max(0, leftMillis);
  }

  /**
   * Records the time in an answer of {@code peer}. The peer read its clock at some moment of the
   * round trip, so the answer bounds that clock only to within the round trip.
   *
   * @param roundTripNanos the monotonic time from the question until now
   */
  public void heard(NodeId peer, long itsWallMillis, long roundTripNanos) {
    long least = itsWallMillis - clock.wallMillis();
    Lead lead = new Lead(least, least + roundTripNanos / 1_000_000);
    Lead before = leads.get(peer);
    boolean isVague = lead.most - lead.least > MAX_LEAD_MILLIS;
    if (!isVague || before == null || !before.overlaps(lead)) {
      leads.put(peer, lead);
      compareClocks();
    }
  }

  /** Discards the measurement of a peer that does not answer. */
  public void notHeard(NodeId peer) {
    leads.remove(peer);
    compareClocks();
  }

  /**
   * Returns whether a time that {@code peer} has just sent fits the last measurement of its clock;
   * false if there is none.
   */
  public boolean isExpected(NodeId peer, long itsWallMillis) {
    long least = itsWallMillis - clock.wallMillis();
    Lead known = leads.get(peer);
    return known != null
        && known.overlaps(new Lead(least - ACCURACY_MILLIS, least + MAX_LEAD_MILLIS));
  }

  /** This clock is wrong only if it is wrong for every lead within the bounds. */
  private void compareClocks() {
    long lowest = Long.MAX_VALUE;
    long highest = Long.MIN_VALUE;
    long fastest = Long.MIN_VALUE;
    for (Lead lead : leads.values()) {
      lowest = Math.min(lowest, lead.least);
      highest = Math.max(highest, lead.most);
      fastest = Math.max(fastest, lead.least);
    }
    if (!leads.isEmpty() && highest < -MAX_LEAD_MILLIS) {
      // After slow answers, the lower bounds would set the time back too far.
      correct(Math.max(fastest, highest - MAX_LEAD_MILLIS));
    } else {
      correct(leads.size() > 1 && lowest > MAX_LEAD_MILLIS ? lowest : 0);
    }
    fastestMillis = correctionMillis;
    for (Lead lead : leads.values()) {
      if (lead.least - correctionMillis <= MAX_LEAD_MILLIS) {
        fastestMillis = Math.max(fastestMillis, lead.least);
      }
    }
  }

  private void correct(long millis) {
    if (millis != 0 && correctionMillis == 0) {
      log.warn(
          "the clock of this node is wrong, the time of the other nodes is used self={} aheadMillis={}",
          self,
          -millis);
    } else if (millis == 0 && correctionMillis != 0) {
      log.info("the clock of this node is right again self={}", self);
    }
    correctionMillis = millis;
  }

  /**
   * A tag above {@code time}, the highest that a quorum holds.
   *
   * @param quorumWallMillis the lowest wall time in that quorum: keeps tags near real time without
   *     letting one fast clock decide
   */
  public Tag above(long time, long quorumWallMillis) {
    long wallMillis = Math.max(0, quorumWallMillis);
    lastAbove =
        free(odd, Math.max(presentOf(lastAbove, wallMillis), Tag.timeOf(wallMillis)) + 1 | 1L);
    long bound = bounded(time);
    return new Tag(bound < lastAbove ? lastAbove : ahead(odd, bound + 1 | 1L), self, epoch);
  }

  /** {@code reading}, unless the wall clock was set back since it was given. */
  private long presentOf(long reading, long wallMillis) {
    return Tag.millisOf(reading) > wallMillis + maxDriftMillis ? 0 : reading;
  }

  /** The first reading of the present from {@code time} on that was not given ahead of its time. */
  private static long free(TreeMap<Long, Long> given, long time) {
    long free = time;
    while (!given.isEmpty() && given.firstKey() <= free) {
      free = Math.max(free, given.pollFirstEntry().getValue() + 2);
    }
    return free;
  }

  /** The first reading from {@code time} on, in steps of two, that was not given yet. */
  private static long ahead(TreeMap<Long, Long> given, long time) {
    Map.Entry<Long, Long> before = given.floorEntry(time);
    boolean goesOn = before != null && before.getValue() + 2 >= time;
    long first = goesOn ? before.getKey() : time;
    long free = goesOn ? before.getValue() + 2 : time;
    Map.Entry<Long, Long> behind = given.higherEntry(first);
    while (behind != null && behind.getKey() <= free) {
      free = behind.getValue() + 2;
      given.remove(behind.getKey());
      behind = given.higherEntry(first);
    }
    given.put(first, free);
    if (given.size() > MAX_STRETCHES) {
      given.pollFirstEntry();
    }
    return free;
  }

  /**
   * Counts {@code tag} if it was given by a clock that is wrong.
   *
   * @param held the version that it replaces
   */
  public void accepted(Tag tag, Tag held) {
    isUsed = true;
    boolean far = tag.millis() > Math.max(wallMillis(), held.millis()) + maxDriftMillis;
    // Odd tags follow what a quorum holds, whatever the clocks say.
    if (far && (tag.time() & 1) == 0) {
      aheadCount++;
    }
  }

  /** The highest reading given as the present. */
  public long reading() {
    return presentOf(last, wallMillis());
  }

  /** The largest expected difference between clocks. */
  public long maxDriftMillis() {
    return maxDriftMillis;
  }

  @Override
  public long monotonicNanos() {
    return clock.monotonicNanos();
  }

  /** Wall time of this node, or of the others if its clock is wrong. */
  @Override
  public long wallMillis() {
    return clock.wallMillis() + correctionMillis;
  }

  /** Wall time of this node, even if it is wrong: the time that other nodes must {@link #heard hear}. */
  public long ownWallMillis() {
    return clock.wallMillis();
  }

  /** Lets wall time be used up to {@code ceiling}, which is on disk by now. */
  public void raiseCeiling(long ceiling) {
    this.ceiling = ceiling;
    long wallMillis = Math.max(0, clock.wallMillis() + fastestMillis);
    this.raisedMillis = Math.min(wallMillis, Tag.millisOf(ceiling));
    this.raisedNanos = clock.monotonicNanos();
  }

  /** Returns whether a tag was given or accepted since the last call. */
  public boolean takeUse() {
    boolean wasUsed = isUsed;
    isUsed = false;
    return wasUsed;
  }

  /** Lets tags follow the wall time, even above the ceiling, until that is raised again. */
  public void rest() {
    ceiling = Long.MAX_VALUE;
  }

  /** Number of accepted tags from clocks that were too far ahead. */
  public long aheadCount() {
    return aheadCount;
  }
}
