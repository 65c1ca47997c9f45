package io.quorate.partitioning;

import java.util.Arrays;
import java.util.Collection;
import java.util.List;

/**
 * A partition table: the key space is cut into a fixed number of slots, and each slot is given to
 * its owners. The default choice.
 *
 * <ul>
 *   <li>Even: owners' shares of the slots are those of their weights, within one slot.
 *   <li>Least movement: a change moves only the copies that its member must gain or lose, chosen so
 *       that the table is even again; nothing moves between other members.
 *   <li>Fast: a lookup shifts the hash and reads one array entry, however many members there are.
 *   <li>Replicas: distinct nodes, in distinct zones while there are enough (this goes before
 *       evenness), else spread over the zones as evenly as possible.
 * </ul>
 *
 * <p>The table depends on its history, which is the price: two nodes that went through different
 * changes hold different tables. Keep it as a value in a consensus group, or pass it on whole with
 * its epoch ({@link #encode()}); equal {@linkplain Partitioner#fingerprint fingerprints} say equal
 * tables. The first table of a membership depends on nothing but the members and options.
 *
 * <p>With fewer zones than copies, or unequal zones, removing a member may move more than the
 * minimum: 7 % of one copy instead of 5 % with 4 zones and 5 copies.
 */
public final class SlotTable<N> extends CellPlacement<N> {
  static final int KIND = 2;

  private final SlotOptions slotOptions;
  private final int shift;

  private SlotTable(Membership<N> membership, SlotOptions options, long epoch, char[] table) {
    super(membership, options.placement(), epoch, table);
    this.slotOptions = options;
    this.shift = 64 - Integer.numberOfTrailingZeros(options.slots());
  }

  /**
   * The first table of the members.
   *
   * @throws PlacementException if no member has weight, ids repeat, or there are fewer members than
   *     replicas
   */
  public static <N> SlotTable<N> of(Collection<Member<N>> members, SlotOptions options) {
    PlacementException.present(options, "options");
    Membership<N> membership = Membership.byId(members);
    int replicas = Math.min(options.placement().replicas(), membership.eligible);
    char[] empty = new char[options.slots() * replicas];
    Arrays.fill(empty, NONE);
    SlotAssignment assignment = new SlotAssignment(membership, replicas, empty);
    return new SlotTable<>(membership, options, 1, assignment.solve());
  }

  /** The table as it was encoded. */
  static <N> SlotTable<N> restore(
      Collection<Member<N>> members, SlotOptions options, long epoch, char[] table) {
    return new SlotTable<>(Membership.byId(members), options, epoch, table);
  }

  /** The number of slots. */
  public int slots() {
    return slotOptions.slots();
  }

  /** The slot of the keys with this hash, from 0. */
  public int slotOf(long hash) {
    return (int) (hash >>> shift);
  }

  @Override
  int ownerIndex(long hash) {
    return table[(int) (hash >>> shift) * replicas];
  }

  @Override
  int cell(long hash) {
    return slotOf(hash);
  }

  @Override
  long lastHash(int cell) {
    return (cell + 1L << shift) - 1;
  }

  @Override
  int kind() {
    return KIND;
  }

  @Override
  int parameter() {
    return slotOptions.slots();
  }

  @Override
  char[] state() {
    return table;
  }

  @Override
  MemberPlacement<N> copy(Membership<N> same, long newEpoch) {
    return new SlotTable<>(same, slotOptions, newEpoch, table);
  }

  /**
   * Adds a member that was away for a short time. It gets back the slots that it had, as far as its
   * share allows: what it has cached is useful again. {@link #with} would give it any slots. If it
   * is the last of several members to return, all slots have their former owners again.
   *
   * @param former a table from before the member left, with as many slots
   */
  public RebalancePlan<N> withReturning(Member<N> member, SlotTable<N> former) {
    PlacementException.require(former.slots() == slots(), "former", former.slots() + " slots",
        "must have " + slots());
    Membership<N> next = membership.with(member);
    int[] today = former.membership.indexesIn(next);
    char[] owners = former.table.clone();
    for (int i = 0; i < owners.length; i++) {
      owners[i] = owners[i] == NONE || today[owners[i]] < 0 ? NONE : (char) today[owners[i]];
    }
    char[] changed;
    if (isFormer(next, former)) {
      changed = owners;
    } else {
      SlotAssignment assignment = assignment(next);
      assignment.reclaim(next.indexOf(member.id()), owners);
      changed = assignment.solve();
    }
    return new RebalancePlan<>(
        this, new SlotTable<>(next, slotOptions, epochAfter(epoch()), changed));
  }

  /** Returns whether the members and options are those of {@code former}. */
  private boolean isFormer(Membership<N> next, SlotTable<N> former) {
    List<Member<N>> before = former.members();
    boolean isSame =
        slotOptions.equals(former.slotOptions) && next.members.size() == before.size();
    for (int i = 0; isSame && i < before.size(); i++) {
      Member<N> now = next.members.get(i); // both lists are in the order of the ids
      isSame = now.id().equals(before.get(i).id())
          && now.weight() == before.get(i).weight()
          && now.zone().equals(before.get(i).zone());
    }
    return isSame;
  }

  @Override
  MemberPlacement<N> successor(Membership<N> next, long nextEpoch) {
    return new SlotTable<>(next, slotOptions, nextEpoch, assignment(next).solve());
  }

  /** The present owners that stay, as members of {@code next}, with the vacancies of the others. */
  private SlotAssignment assignment(Membership<N> next) {
    int nextReplicas = Math.min(options.replicas(), next.eligible);
    int[] nextOf = membership.indexesIn(next);
    char[] start = new char[slots() * nextReplicas];
    Arrays.fill(start, NONE);
    for (int slot = 0; slot < slots(); slot++) {
      int at = slot * nextReplicas;
      for (int i = 0; i < replicas; i++) {
        int owner = nextOf[table[slot * replicas + i]];
        if (owner >= 0 && next.weights[owner] > 0 && at < (slot + 1) * nextReplicas) {
          start[at++] = (char) owner;
        }
      }
    }
    return new SlotAssignment(next, nextReplicas, start);
  }
}
