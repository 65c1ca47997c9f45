package io.quorate.replication.parameters.rows;

import io.quorate.core.NodeId;
import io.quorate.replication.parameters.core.ParameterResponse;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Serves copies of slots to new owners, which request each copy part by part. */
public final class SlotCopySource {
  /** Slots that a node copies concurrently. */
  public static final int AT_ONCE = 4;

  private record SlotCopy(int slot, byte[] content) {}

  private final SlotFormat format;

  /** The copies for each node, the newest last. */
  private final Map<NodeId, Deque<SlotCopy>> copies = new TreeMap<>();

  SlotCopySource(SlotFormat format) {
    this.format = format;
  }

  /** Copies the present state of {@code slot}, replacing an earlier copy for {@code asker}. */
  void begin(NodeId asker, RowSlot slot) {
    Deque<SlotCopy> own = copies.computeIfAbsent(asker, none -> new ArrayDeque<>());
    own.removeIf(known -> known.slot() == slot.number);
    own.addLast(new SlotCopy(slot.number, encode(slot)));
    if (own.size() > AT_ONCE) {
      // The requesting node has abandoned this copy.
      own.removeFirst();
    }
  }

  private byte[] encode(RowSlot slot) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try {
      format.writeCopy(new DataOutputStream(bytes), slot);
    } catch (IOException e) {
      throw new AssertionError("memory does not fail", e);
    }
    return bytes.toByteArray();
  }

  /** Returns the part of a copy from byte {@code from} on; drops the copy after the last part. */
  ParameterResponse part(NodeId asker, int slot, int from, int maxBytes) {
    Deque<SlotCopy> own = copies.getOrDefault(asker, new ArrayDeque<>());
    Optional<SlotCopy> copy = own.stream().filter(known -> known.slot() == slot).findFirst();
    if (copy.isEmpty() || from >= copy.get().content().length) {
      return new ParameterResponse.Later("the copy of slot " + slot + " is gone");
    }
    byte[] all = copy.get().content();
    int end = Math.min(all.length, from + maxBytes);
    if (end == all.length) {
      own.remove(copy.get());
    }
    return new ParameterResponse.Part(all.length, Arrays.copyOfRange(all, from, end));
  }

  void clear() {
    copies.clear();
  }
}
