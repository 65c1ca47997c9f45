package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.core.Electorate;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Request;
import java.time.Duration;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Tracks the members whose disks are full. These members report to the leader while they receive
 * entries. If the other members are not a majority, the leader accepts only commands that free
 * space, as it does when its own disk is full. Otherwise the full members would store new data in
 * the last part of their logs, which deletions and elections need. Owned by the group's loop.
 */
final class FullDiskTracker {
  /** The end of a refusal. */
  static final String REMEDY =
      "; add disk space, or delete data: writes resume once half of it is deleted, or earlier";

  private static final Duration PERIOD = Duration.ofSeconds(1);

  private final Environment environment;
  private final long groupId;

  /** The time of the last report of each member. */
  private final TreeMap<NodeId, Long> reportedNanos = new TreeMap<>();

  /** The leader that received the last report of this node. */
  private Optional<NodeId> informed = Optional.empty();

  private long nextReportNanos;

  FullDiskTracker(Environment environment, long groupId) {
    this.environment = environment;
    this.groupId = groupId;
  }

  /** Reports to {@code leader} that the disk of this node is full, at most once in a period. */
  void report(NodeId leader) {
    if (!informed.equals(Optional.of(leader)) || nowNanos() - nextReportNanos >= 0) {
      informed = Optional.of(leader);
      nextReportNanos = nowNanos() + PERIOD.toNanos();
      byte[] report = ClientService.header(ClientService.FULL, groupId).toByteArray();
      // A lost report is repeated.
      ClientService.of(environment)
          .channel()
          .request(leader, report, PERIOD)
          .exceptionally(lost -> new byte[0]);
    }
  }

  /** Accepts the report of another member. */
  void reported(Request request) {
    reportedNanos.put(request.from(), nowNanos());
    request.respond(new byte[0]);
  }

  /** The reason why the leader must not accept more data; empty if it may. */
  String shortage(Electorate configuration) {
    if (reportedNanos.isEmpty()) {
      return "";
    }
    reportedNanos.values().removeIf(at -> nowNanos() - at > 3 * PERIOD.toNanos());
    SortedSet<NodeId> full = new TreeSet<>(configuration.voters());
    full.retainAll(reportedNanos.keySet());
    return 2 * full.size() < configuration.voters().size()
        ? ""
        : "the disks of " + full + " are full" + REMEDY;
  }

  private long nowNanos() {
    return environment.clock().monotonicNanos();
  }
}
