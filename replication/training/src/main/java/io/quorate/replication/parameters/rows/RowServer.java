package io.quorate.replication.parameters.rows;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.storage.Storage;
import io.quorate.partitioning.Partitioner;
import io.quorate.replication.parameters.RowUsage;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.ParameterRequest;
import io.quorate.replication.parameters.core.ParameterResponse;
import io.quorate.replication.parameters.core.RowServerStatus;
import io.quorate.replication.parameters.core.SlotAssignmentPlan;
import io.quorate.replication.parameters.core.SnapshotId;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.Executor;

/**
 * The rows of one node: answers requests, and follows the leader's plan. Owned by one thread, which
 * may wait for the disk. Independent of clocks and of other nodes.
 */
public final class RowServer {
  private static final String ROOM = "rows-";

  private final ParameterJobSettings job;
  private final Storage storage;
  private final String directory;
  private final long memoryBytes;
  private final Runnable between;
  private final SlotFormat format;
  private final SlotCopySource copies;
  private final SnapshotFileStore files;
  private final SnapshotSaver saver;
  private final GradientSum sum = new GradientSum();
  private final RowSlot[] slots;
  private final SlotRowReader reads;
  private final SlotRowScanner scans;
  private final RowRecordPool[] records;
  private RowMemoryBudget memory;
  private SlotAssignmentPlan plan = SlotAssignmentPlan.NONE;
  private long epoch;
  private BitSet owned = new BitSet();
  private boolean leaving;

  /** Bytes of contributions that arrived before the rows of their slot, by slot and in total. */
  private final long[] early;

  private long earlyBytes;

  private volatile long highestStep;

  /**
   * Creates a server without rows.
   *
   * @param rows the thread that owns this server
   * @param disk another thread, which waits for the disk
   * @param between called from time to time during long work, to handle urgent requests
   */
  public RowServer(
      ParameterJobSettings job,
      Storage storage,
      String directory,
      long memoryBytes,
      Executor rows,
      Executor disk,
      Runnable between) {
    this.job = job;
    this.storage = storage;
    this.directory = SnapshotFileStore.directoryOf(directory, job);
    this.memoryBytes = memoryBytes;
    this.between = between;
    this.format = new SlotFormat(job);
    this.copies = new SlotCopySource(format);
    this.slots = new RowSlot[job.slots];
    this.reads = new SlotRowReader(job, slots);
    this.scans = new SlotRowScanner(job, slots);
    this.early = new long[job.slots];
    this.records = new RowRecordPool[job.tables()];
    this.files = new SnapshotFileStore(storage, directory, job);
    this.saver = new SnapshotSaver(job, files, rows, disk);
    deleteRoom(directory);
    deleteRoom(this.directory);
    begin();
  }

  /** Deletes leftover files of rows that did not fit into memory in the last run. */
  private void deleteRoom(String from) {
    for (String name : storage.list(from)) {
      if (name.startsWith(ROOM)) {
        storage.delete(from + "/" + name);
      }
    }
  }

  private void begin() {
    memory = new RowMemoryBudget(memoryBytes);
    for (int t = 0; t < records.length; t++) {
      String path = directory + "/" + ROOM + t;
      records[t] = new RowRecordPool(storage, path, job.table(t).floats, memory);
    }
  }

  public ParameterResponse answer(ParameterRequest question, NodeId from) {
    return switch (question) {
      case ParameterRequest.Fetch fetch -> fetch(fetch);
      case ParameterRequest.Add add -> add(add);
      case ParameterRequest.Snapshot(SnapshotId id, long ticket, long askedEpoch) ->
          ticket == plan.ticket() && askedEpoch == epoch
              ? snapshot(id)
              : new ParameterResponse.Later("the plan has changed");
      case ParameterRequest.Look look -> reads.look(look);
      case ParameterRequest.Renew renew -> reads.renew(renew);
      case ParameterRequest.Describe(SnapshotId id) -> files.describe(id);
      case ParameterRequest.Scan scan -> scans.answer(scan);
      case ParameterRequest.Put put -> put(put);
      case ParameterRequest.Hello _,
          ParameterRequest.Copy _,
          ParameterRequest.Ping _,
          ParameterRequest.GaveUp _ ->
          new ParameterResponse.Refused("a server does not take this question");
    };
  }

  /** The highest step for which gradients have arrived. Thread-safe. */
  public long highestStep() {
    return highestStep;
  }

  private ParameterResponse put(ParameterRequest.Put put) {
    if (put.term() != plan.term()) {
      return new ParameterResponse.Later("the rows are of term " + plan.term());
    }
    for (long key : put.keys()) {
      RowSlot slot = slots[job.slotOf(key)];
      if (slot == null || !slot.isComplete()) {
        return new ParameterResponse.Later("slot " + job.slotOf(key) + " is not here");
      }
    }
    for (int i = 0; i < put.keys().length; i++) {
      long key = put.keys()[i];
      VersionedSlotTable rows = slots[job.slotOf(key)].tables[put.table()];
      rows.put(key, put.values(), i * rows.format.width, put.step());
    }
    return new ParameterResponse.Taken();
  }

  private ParameterResponse fetch(ParameterRequest.Fetch fetch) {
    if (fetch.term() != plan.term()) {
      return new ParameterResponse.Later("the rows are of term " + plan.term());
    }
    return reads.fetch(fetch, slot -> obstacle(slot, fetch.step()), between);
  }

  private Optional<ParameterResponse> obstacle(RowSlot slot, long step) {
    if (job.lockStep && slot.step() > step) {
      return Optional.of(new ParameterResponse.Over());
    }
    return isReady(slot, step)
        ? Optional.empty()
        : Optional.of(new ParameterResponse.Later("rows for step " + step + " are not ready"));
  }

  /**
   * Returns whether the rows can be read for {@code step}, now or after pending steps are applied.
   */
  private boolean isReady(RowSlot slot, long step) {
    if (job.lockStep) {
      return slot.step() == step || advance(slot, step);
    }
    return job.bound == Long.MAX_VALUE || slot.lowestClock() >= step - job.bound;
  }

  private boolean advance(RowSlot slot, long step) {
    boolean there = slot.advanceTo(step, this::snapshotIfDue);
    between.run();
    return there;
  }

  private ParameterResponse add(ParameterRequest.Add add) {
    if (add.term() != plan.term()) {
      return new ParameterResponse.Later("the rows are of term " + plan.term());
    }
    highestStep = Math.max(highestStep, add.step());
    ByteReader in = add.slots();
    ParameterResponse answer = new ParameterResponse.Taken();
    for (int left = in.count(1, "slots"); left > 0; left--) {
      int number = in.varint(job.slots - 1, "slot");
      SlotContribution contribution = SlotContribution.read(in, add.weight(), job);
      RowSlot slot = slots[number];
      if (slot == null || slot.isFenced(add.epoch()) || !hasRoom(slot, add, contribution)) {
        answer = new ParameterResponse.Later("slot " + number + " does not take it");
        continue;
      }
      if (job.lockStep && slot.isComplete()) {
        // A shard that takes this step has seen the end of the previous ones.
        advance(slot, add.step());
      }
      RowSlot.Outcome outcome = slot.take(add.shard(), add.step(), contribution);
      if (outcome == RowSlot.Outcome.DIFFERS) {
        return new ParameterResponse.Refused(
            "shard "
                + add.shard()
                + " gave two results in step "
                + add.step()
                + ": the gradient function is not pure");
      } else if (outcome == RowSlot.Outcome.MISSED) {
        forget(number);
        answer = new ParameterResponse.Later("slot " + number + " has missed something");
      }
    }
    in.expectEnd();
    return answer;
  }

  private boolean hasRoom(RowSlot slot, ParameterRequest.Add add, SlotContribution contribution) {
    if (slot.isComplete() || slot.hasWaiting(add.shard(), add.step())) {
      return true;
    }
    if (earlyBytes + contribution.length() > memoryBytes / 4) {
      return false;
    }
    early[slot.number] += contribution.length();
    earlyBytes += contribution.length();
    return true;
  }

  /** Releases the early contributions, which are applied by now or obsolete. */
  private void forgetEarly(int slot) {
    earlyBytes -= early[slot];
    early[slot] = 0;
  }

  /** Answers with at most {@code maxBytes} of a slot. */
  public ParameterResponse copy(ParameterRequest.Copy copy, NodeId asker, int maxBytes) {
    if (copy.from() == 0) {
      RowSlot slot = slots[copy.slot()];
      if (copy.term() != plan.term() || slot == null || !slot.isComplete()) {
        return new ParameterResponse.Later("slot " + copy.slot() + " is not here");
      }
      // A contribution sent under an older placement would not reach the new owner.
      slot.fence(copy.epoch());
      copies.begin(asker, slot);
    }
    return copies.part(asker, copy.slot(), copy.from(), maxBytes);
  }

  /** Installs a copy of a slot. */
  public void install(long term, long ticket, byte[] content) {
    if (term != plan.term() || ticket != plan.ticket()) {
      return;
    }
    try (DataInputStream in = new DataInputStream(new ByteArrayInputStream(content))) {
      int number = format.readNumber(in);
      RowSlot slot = slots[number];
      if (slot != null && !slot.isComplete()) {
        if (format.readCopy(in, slot)) {
          forgetEarly(number);
        } else {
          forget(number);
        }
      }
    } catch (IOException e) {
      throw new IllegalStateException("the copy of a slot ends early", e);
    }
  }

  /** Drops the copy of a slot, which has to be fetched again. */
  private void forget(int number) {
    slots[number].clear();
    slots[number] = newSlot(number);
    forgetEarly(number);
  }

  private RowSlot newSlot(int number) {
    VersionedSlotTable[] tables = new VersionedSlotTable[records.length];
    for (int t = 0; t < tables.length; t++) {
      tables[t] = new VersionedSlotTable(job.table(t), records[t], memory);
    }
    return new RowSlot(number, job, tables, sum);
  }

  /** Follows the leader's plan, as far as possible on this node. */
  public void adopt(SlotAssignmentPlan next, NodeId self) {
    if (next.term() < plan.term() || next.ticket() == 0) {
      return;
    }
    if (next.term() != plan.term() || next.ticket() != plan.ticket()) {
      // The present rows were dropped by the leader, or must be reset to an earlier step.
      reset();
    }
    Optional<Partitioner<NodeId>> placement = next.owners();
    if (placement.isPresent() && placement.get().epoch() != epoch && next.since() != epoch) {
      // The plan lacks changes since the placement that this node follows; the next one will have
      // them.
      return;
    }
    plan = next;
    if (placement.isEmpty()) {
      return;
    }
    BitSet gained = placement.get().epoch() == epoch ? new BitSet() : next.gained();
    epoch = placement.get().epoch();
    owned = new BitSet();
    BitSet wanted = new BitSet();
    for (int s = 0; s < slots.length; s++) {
      boolean owner = placement.get().ownersOfHash(job.hashOf(s)).contains(self);
      owned.set(s, owner);
      wanted.set(s, owner || next.sources().get(s).equals(Optional.of(self)));
    }
    if (!next.running()) {
      restore(next.base(), next.base().equals(SnapshotId.BEGIN) ? owned : wanted);
    }
    for (int s = 0; s < slots.length; s++) {
      boolean old = slots[s] != null && (slots[s].isRetired() || gained.get(s));
      if (old && owned.get(s)) {
        // Other owners have continued without this node.
        forget(s);
      } else if (slots[s] == null && owned.get(s)) {
        slots[s] = newSlot(s);
      } else if (slots[s] != null && !owned.get(s) && next.settled()) {
        slots[s].clear();
        slots[s] = null;
        forgetEarly(s);
      } else if (slots[s] != null && !owned.get(s)) {
        slots[s].retire();
      }
    }
    for (RowSlot slot : slots) {
      for (int t = 0; slot != null && t < records.length; t++) {
        slot.tables[t].forgetBefore(next.previous());
      }
    }
    if (!next.kept().contains(SnapshotId.BEGIN)) {
      files.keep(next.base(), next.kept(), next.published(), next.term());
    }
  }

  /** Drops all rows after a failure; the leader will treat this node as a new one. */
  public void giveUp() {
    plan = SlotAssignmentPlan.NONE;
    owned = new BitSet();
    reset();
  }

  private void reset() {
    saver.reset();
    copies.clear();
    epoch = 0;
    earlyBytes = 0;
    Arrays.fill(early, 0);
    Arrays.fill(slots, null);
    for (RowRecordPool table : records) {
      table.close();
    }
    begin();
  }

  private void restore(SnapshotId base, BitSet wanted) {
    BitSet missing = (BitSet) wanted.clone();
    missing.andNot(complete());
    if (base.equals(SnapshotId.BEGIN)) {
      missing.stream()
          .forEach(s -> {
            slots[s] = newSlot(s);
            slots[s].complete(0, new long[job.shards], new TreeMap<>());
          });
      return;
    }
    missing.and(files.slots(base));
    if (missing.isEmpty()) {
      return;
    }
    missing.stream().forEach(s -> slots[s] = newSlot(s));
    files.restore(base, s -> missing.get(s) ? slots[s] : null);
    missing.stream().forEach(s -> slots[s].snapshot(base));
    saver.restored(base);
  }

  /** In lock step, before a step: saves the rows if a snapshot is due. */
  private void snapshotIfDue(RowSlot slot) {
    long step = slot.step();
    if (step % plan.snapshotEvery() == 0 && step != plan.base().step()) {
      saver.add(slot, new SnapshotId(plan.term(), step, 0), plan.placement());
    }
  }

  private ParameterResponse snapshot(SnapshotId id) {
    Optional<ParameterResponse> finished = saver.finished(id);
    if (finished.isPresent()) {
      return finished.get();
    }
    if (id.term() != plan.term()) {
      return new ParameterResponse.Refused("the rows are of term " + plan.term());
    }
    for (RowSlot slot : slots) {
      boolean has =
          slot == null
              || !slot.isComplete()
              || slot.isRetired()
              || job.lockStep && slot.step() > id.step();
      if (!has) {
        if (job.lockStep && !advance(slot, id.step())) {
          return new ParameterResponse.Later("rows after step " + id.step() + " are not ready");
        }
        saver.add(slot, id, plan.placement());
        between.run();
      }
    }
    return saver.finish(id);
  }

  public void leave() {
    leaving = true;
  }

  /** The files of each snapshot that a checkpoint may name, the oldest file first. */
  public SortedMap<SnapshotId, List<String>> filesOfSnapshots() {
    SortedMap<SnapshotId, List<String>> paths = new TreeMap<>();
    for (SnapshotFileStore.Snapshot snapshot : files.all()) {
      if (plan.kept().contains(snapshot.id()) || snapshot.id().compareTo(plan.published()) >= 0) {
        paths.put(
            snapshot.id(),
            files.chain(snapshot.id()).stream().map(SnapshotFileStore.Snapshot::path).toList());
      }
    }
    return paths;
  }

  /** The number of slots of the job. */
  public int slotCount() {
    return job.slots;
  }

  /**
   * Drops all rows and deletes all usable snapshots, for a restore. Returns the number of
   * snapshots.
   */
  public int deleteSnapshots() {
    giveUp();
    return files.deleteAll();
  }

  /** The slots of {@code snapshot} on this node's disk. */
  public BitSet slotsOf(SnapshotId snapshot) {
    return (BitSet) files.slots(snapshot).clone();
  }

  /** The path of a temporary file, which the next start deletes. Thread-safe. */
  public String temporary(String name) {
    return directory + "/" + ROOM + name;
  }

  /** Begins to add slots to {@code snapshot}, in the temporary file {@code name}. */
  public SnapshotMerge merge(SnapshotId snapshot, String name) {
    return new SnapshotMerge(storage, files, format, snapshot, temporary(name));
  }

  /** Prepares to read the slots of {@code snapshot}; refused if this node has none. */
  public SnapshotSlotReader slotReader(SnapshotId snapshot) {
    return new SnapshotSlotReader(storage, format, List.copyOf(files.chain(snapshot)));
  }

  BitSet complete() {
    BitSet complete = new BitSet();
    for (RowSlot slot : slots) {
      if (slot != null && slot.isComplete()) {
        complete.set(slot.number);
      }
    }
    return complete;
  }

  public RowServerStatus status() {
    Map<SnapshotId, BitSet> snapshots = new TreeMap<>();
    files.all().forEach(snapshot -> snapshots.put(snapshot.id(), snapshot.slots()));
    byte[] placement =
        plan.placement().length > 0
            ? plan.placement()
            : files
                .newest()
                .map(SnapshotFileStore.Snapshot::placement)
                .orElseGet(() -> new byte[0]);
    return new RowServerStatus(
        true, leaving, plan.term(), plan.ticket(), epoch, complete(), snapshots, placement);
  }

  public RowUsage usage() {
    long rows = 0;
    long bytes = 0;
    for (RowSlot slot : slots) {
      for (int t = 0; slot != null && t < records.length; t++) {
        rows += slot.tables[t].size();
        bytes += (long) Float.BYTES * job.table(t).floats * slot.tables[t].size();
      }
    }
    return new RowUsage(rows, bytes, memory.takenBytes());
  }

  /** The slots to copy, each with the node to copy from. */
  public Map<Integer, NodeId> missing(NodeId self) {
    Map<Integer, NodeId> missing = new TreeMap<>();
    for (RowSlot slot : slots) {
      if (slot != null && !slot.isComplete() && !plan.sources().isEmpty()) {
        plan.sources()
            .get(slot.number)
            .filter(node -> !node.equals(self))
            .ifPresent(node -> missing.put(slot.number, node));
      }
    }
    return missing;
  }

  public long epoch() {
    return epoch;
  }

  /** The directory below {@code shared} that holds all files of {@code job}. */
  public static String directoryOf(String shared, ParameterJobSettings job) {
    return SnapshotFileStore.directoryOf(shared, job);
  }
}
