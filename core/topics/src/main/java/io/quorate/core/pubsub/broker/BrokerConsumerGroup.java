package io.quorate.core.pubsub.broker;

import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Subscribers of one topic that share its partitions. Each partition belongs to one member at a
 * time. The generation increases with each change of the members or their partitions, and as few
 * partitions as possible move.
 */
final class BrokerConsumerGroup {
  private static final String NAMED = "group:";

  final String key;
  final BrokerTopic topic;
  final List<Cursor> cursors = new ArrayList<>();
  final SortedSet<BrokerSubscription> members = new TreeSet<>();
  long generation;

  /** True if all members that this group has ever had were read-only. */
  boolean ofReaders;

  /** True if a {@linkplain BrokerSubscription#isWorker worker} has been a member. */
  boolean hasConsumers;

  /** False if no unsettled message {@linkplain UnsettledMessage#backsOff backs off}. */
  boolean backsOff;

  /** True only if the topic is among the {@link BrokerSubscription#busyTopics} of every member. */
  boolean isBusyForAll;

  BrokerConsumerGroup(String key, BrokerTopic topic) {
    this.key = key;
    this.topic = topic;
  }

  static String namedKey(String name) {
    return NAMED + name;
  }

  static String privateKey(String session, long subscription) {
    return "session:" + session + ":" + subscription;
  }

  boolean isNamed() {
    return key.startsWith(NAMED);
  }

  /** The name for users; empty for the private group of a single subscriber. */
  String publicName() {
    return isNamed() ? key.substring(NAMED.length()) : "";
  }

  void join(BrokerSubscription member) {
    members.add(member);
    member.addTopic(topic.name);
    rebalance(false, Set.of(member));
  }

  /**
   * Removes {@code member}.
   *
   * @param failed whether the member was lost, so that its deliveries may have failed
   */
  void leave(BrokerSubscription member, boolean failed) {
    members.remove(member);
    member.removeTopic(topic.name);
    rebalance(failed, Set.of());
  }

  /** Rebalances the same members after some have started or stopped working. */
  void rebalanceMembers() {
    if (members.size() > 1) {
      rebalance(false, Set.of());
    }
  }

  /** Distributes the partitions; adds the members whose partitions have changed to {@code news}. */
  private void rebalance(boolean formerFailed, Set<BrokerSubscription> news) {
    generation++;
    SortedSet<BrokerSubscription> told = new TreeSet<>(news);
    BrokerSubscription[] owners = share(ReadOnlySubscriberRules.eligible(members));
    for (Cursor cursor : cursors) {
      BrokerSubscription owner = owners[cursor.partition];
      BrokerSubscription former = cursor.owner;
      if (owner != former) {
        PartitionHandover.assign(cursor, owner, generation, formerFailed && former != null);
      }
      if (topic.turn.upgraded) {
        PartitionHandover.handOver(cursor, formerFailed);
      }
      if (owner != former) {
        ReadOnlySubscriberRules.followOwner(cursor);
        if (former != null && members.contains(former)) {
          told.add(former);
        }
        if (owner != null) {
          told.add(owner);
        }
      }
    }
    if (isNamed()) {
      told.forEach(this::tell);
    }
  }

  /** Distributes the partitions evenly over the working members, and moves as few as possible. */
  private BrokerSubscription[] share(SortedSet<BrokerSubscription> members) {
    BrokerSubscription[] owners = new BrokerSubscription[cursors.size()];
    if (members.isEmpty()) {
      return owners;
    }
    List<BrokerSubscription> working = members.stream().filter(each -> !each.stalled).toList();
    Collection<BrokerSubscription> among = working.isEmpty() ? members : working;
    int least = cursors.size() / among.size();
    int more = cursors.size() % among.size();
    // Only for members with partitions, since many more may have none.
    Map<BrokerSubscription, Integer> loads = new HashMap<>();
    for (Cursor cursor : cursors) {
      BrokerSubscription owner = cursor.owner;
      if (owner == null || !members.contains(owner) || (owner.stalled && among != members)) {
        continue;
      }
      int load = loads.getOrDefault(owner, 0);
      if (load < least || (load == least && more > 0)) {
        more -= load == least ? 1 : 0;
        owners[cursor.partition] = owner;
        loads.put(owner, load + 1);
      }
    }
    for (int partition = 0; partition < owners.length; partition++) {
      if (owners[partition] == null) {
        owners[partition] = idlest(among, loads);
        loads.merge(owners[partition], 1, Integer::sum);
      }
    }
    return owners;
  }

  /** The first member with the fewest partitions. */
  private static BrokerSubscription idlest(
      Collection<BrokerSubscription> among, Map<BrokerSubscription, Integer> loads) {
    BrokerSubscription idlest = null;
    int least = Integer.MAX_VALUE;
    for (BrokerSubscription each : among) {
      int load = loads.getOrDefault(each, 0);
      if (load < least) {
        idlest = each;
        least = load;
      }
      if (least == 0) {
        break;
      }
    }
    return idlest;
  }

  /** Records that shared messages are waiting for a member with room. */
  void markBusy() {
    if (!isBusyForAll) {
      isBusyForAll = true;
      members.forEach(member -> member.busyTopics.add(topic.name));
    }
  }

  /** Before level 8, a handled message counts as the end of an outage. */
  void endBackoff() {
    if (backsOff && !topic.turn.hasRetryLevel) {
      backsOff = false;
      cursors.forEach(Cursor::endBackoff);
    }
  }

  /**
   * The member for the next message without a key of a partition of {@code owner}: the one with the
   * fewest deliveries. Null if no member has room.
   */
  BrokerSubscription leastBusy(BrokerSubscription owner) {
    BrokerSubscription best = owner.hasRoomInWindow() ? owner : null;
    if (!owner.shares) {
      // A bus of 0.3.0 returns a running delivery to renew it, and must get it back.
      return best;
    }
    for (BrokerSubscription each : members) {
      if (best != null && best.outstandingCount() == 0) {
        break;
      }
      if (each.shares
          && !each.readOnly
          && !each.stalled
          && each.hasRoomInWindow()
          && (best == null || each.outstandingCount() < best.outstandingCount())) {
        best = each;
      }
    }
    return best;
  }

  /** Notifies each member of its partitions. */
  void tellMembers() {
    members.forEach(this::tell);
  }

  private void tell(BrokerSubscription member) {
    List<Integer> partitions =
        cursors.stream().filter(c -> c.owner == member).map(c -> c.partition).toList();
    topic.turn.emit(
        new BrokerEffect.Assign(
            member.session.name, member.number, topic.name, generation, partitions));
  }
}
