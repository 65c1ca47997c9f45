package io.quorate.consensus.coordination;

import io.quorate.consensus.catalog.NodeListVersion;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.replica.InternalKeyCodec;
import io.quorate.core.NodeId;
import io.quorate.core.rights.RequiredRight;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The keys of a {@link Coordination}, and the targets to which they belong. Thread-safe. */
final class CoordinationKeys implements InternalKeyCodec {
  /** All keys with such a prefix belong to one target. */
  private static final Pattern PREFIX = Pattern.compile("(store|semaphore|limit)/[^/]+(?=/)");

  private static final Pattern JOB = Pattern.compile("(?:owner/lock/)?daily/([^/]+).*");

  /** The line in which additions wait has the counter's key and a zero byte. */
  private static final Pattern SINGLE =
      Pattern.compile("(?:owner/)?((?:lock|election|counter|item)/[^/]+?)\\x00?");

  /** The record of a training run contains values from its rows, so it needs a grant. */
  private static final Pattern PUBLIC_ITEM = Pattern.compile("item/(?!training-run\\.)[^/]+");

  private static final Pattern OF_NODES =
      Pattern.compile("(nodes|entry|cluster|first|begun|catalog)/");

  /**
   * Restoring an old tombstone would delete live files, and restoring old holders would hide data.
   */
  private static final Pattern BOUND = Pattern.compile("catalog/(entry|receipt|level)/");

  /** Restoring these would take a lock or a permit from its holder. */
  private static final Pattern GRANTED = Pattern.compile("(owner|semaphore)/");

  /** Covers a kind and a name. */
  private static final int MAX_PREFIX_BYTES = 160;

  /** Null until the group is open. */
  volatile RaftNode<?, ?, ?> group;

  /** Users reach the store too, so keys are copied. */
  @Override
  public byte[] encode(byte[] key) {
    return key.clone();
  }

  @Override
  public boolean holdsNodes() {
    return true;
  }

  @Override
  public boolean isBound(byte[] key) {
    String text = textOf(key);
    return BOUND.matcher(text).lookingAt() || GRANTED.matcher(text).lookingAt();
  }

  private static String textOf(byte[] key) {
    return new String(key, 0, Math.min(key.length, MAX_PREFIX_BYTES), StandardCharsets.ISO_8859_1);
  }

  @Override
  public List<RequiredRight> toRead(String group, byte[] key, boolean whole) {
    String text = textOf(key);
    if (text.startsWith(NodeList.PREFIX)
        || BOUND.matcher(text).lookingAt()
        || (whole && PUBLIC_ITEM.matcher(text).matches())) {
      // Clients need the list and the layouts to find the data, and reports show both.
      return List.of();
    }
    return List.of(RequiredRight.toRead(targetOf(text, whole)));
  }

  @Override
  public int prefixBytes(byte[] key) {
    String text = textOf(key);
    Matcher prefix = PREFIX.matcher(text);
    return prefix.lookingAt() ? prefix.end() + 1 : 0;
  }

  @Override
  public List<RequiredRight> toWrite(
      String group, NodeId peer, byte[] key, Optional<byte[]> value) {
    String text = textOf(key);
    if (text.equals(NodeList.PREFIX + NodeListVersion.REQUEST)
        && value.filter(this::isRequest).isPresent()) {
      return List.of();
    } else if (text.equals(NodeList.PREFIX + NodeListVersion.LIST)
        && value.filter(list -> addsOnly(peer, list)).isPresent()) {
      return List.of(RequiredRight.toWrite(RequiredRight.ALL));
    }
    return List.of(RequiredRight.toWrite(targetOf(text, true)));
  }

  private boolean isRequest(byte[] value) {
    return Arrays.equals(value, NodeListVersion.CODEC.encode(NodeListVersion.of(0, List.of())));
  }

  /** A new node may add itself. Once rules name the members, it must be one of them. */
  private boolean addsOnly(NodeId peer, byte[] list) {
    RaftNode<?, ?, ?> open = group;
    if (open == null) {
      return false;
    }
    SortedSet<NodeId> nodes = open.status().configuration().members();
    nodes.add(peer);
    return NodeListVersion.CODEC.decode(list).nodes().equals(nodes);
  }

  private static String targetOf(String key, boolean whole) {
    Matcher prefix = PREFIX.matcher(key);
    Matcher job = JOB.matcher(key);
    Matcher single = SINGLE.matcher(key);
    if (prefix.lookingAt()) {
      return prefix.group();
    } else if (OF_NODES.matcher(key).lookingAt()) {
      return RequiredRight.NODES;
    } else if (whole && job.matches()) {
      return "job/" + job.group(1);
    }
    return whole && single.matches() ? single.group(1) : RequiredRight.ALL;
  }
}
