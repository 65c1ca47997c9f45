package io.quorate.consensus.raft.client;

import io.quorate.consensus.raft.Raft;
import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.Registration;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.identity.Identity;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.rights.ClientFacingHandler;
import io.quorate.core.transport.Request;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;

/**
 * Handles requests from nodes outside a group, or that do not lead it, to its members. Belongs to
 * an environment, since a node may be a member of one group and a client of another.
 *
 * <pre>
 * bytes  field
 * 1      version, 1 or 2
 * 1      kind of request: 1 commands, 2 a question, 3 members, 4 nodes to ask, 5 a part of a file,
 *        6 a full disk, 7 as 4, but refused by a member that cannot lead, 8 the zone of the node,
 *        9 the state of the group, 10 a member that cannot reach the leader;
 *        from level 2 on: 11 a comparison of outcomes, 12 a snapshot for a diverged replica
 * 8      id of the group
 * 4      only in version 2: the digest of the client's {@link GroupRoster}
 * rest   1: as in {@link ForwardedBatchCodec}; 2: see {@link RemoteQueryCodec}; 3: see {@link MemberRequest};
 *        4: nothing, answered with a {@link GroupRoster}; 5: see {@code SnapshotDownload};
 *        6: nothing, see {@code FullDiskTracker}; 7: as 4; 8: nothing, answered with the
 *        zone as a text, which is empty if the node has none; 9: nothing, answered with a
 *        {@link GroupReplicaReport}; 10: that member, in a list as in a roster; see {@code PartialPartitionMonitor};
 *        11, 12: see {@code OutcomeRequestClient}
 * </pre>
 *
 * <p>An answer has the same kind as its request.
 *
 * <p>If the digest is not that of the member's own roster, the member also sends a one-way message
 * of version 1 and kind 4, and the client asks again. So clients need not poll for changes.
 */
public final class ClientService {
  /** The name of the loop that owns all groups and clients. */
  public static final String LOOP = "raft";

  static final String SERVICE = "raft-clients";
  public static final int COMMANDS = 1;
  public static final int QUESTION = 2;
  public static final int MEMBERS = 3;
  public static final int HOSTS = 4;
  public static final int FILE = 5;
  public static final int FULL = 6;
  public static final int SUCCESSOR = 7;
  static final int ZONE = 8;
  static final int STATE = 9;
  public static final int CUT_OFF = 10;
  public static final int OUTCOMES = 11;
  public static final int REPAIR_SNAPSHOT = 12;
  private static final int VERSION = 1;
  private static final int VERSION_WITH_DIGEST = 2;
  private static final long UNREACHABLE_NANOS = 30_000_000_000L;

  private record Follower(long group, Consumer<NodeId> heard, Consumer<List<NodeId>> moved) {}

  private final NodeId self;
  private final String zone;
  private final Identity identity;
  private final Clock clock;
  private final PeerChannel channel;
  private final PeerChannel bundles;
  private final Map<NodeId, Long> unreachableSinceNanos = new ConcurrentSkipListMap<>();
  private final List<Follower> followers = new CopyOnWriteArrayList<>();

  /** Null while this node is in no group. */
  private volatile Server server;

  private volatile boolean leaving;
  private volatile boolean closing;

  private ClientService(Environment environment, EventLoop loop) {
    this.self = environment.self();
    this.zone = environment.zone().orElse("");
    this.identity = Identity.of(environment);
    this.clock = environment.clock();
    this.channel =
        PeerChannel.open(
            environment,
            SERVICE,
            loop,
            new ClientFacingHandler() {
              @Override
              public void onMessage(NodeId from, byte[] payload) {
                announced(from, new ByteReader(payload));
              }

              @Override
              public void onRequest(Request request) {
                requested(request);
              }
            });
    this.bundles =
        PeerChannel.open(
            environment,
            RequestBundleService.SERVICE,
            loop,
            new ClientFacingHandler() {
              @Override
              public void onRequest(Request request) {
                RequestBundleService.serve(request, ClientService.this::requested);
              }
            });
  }

  /** Returns the service of {@code environment}; opens it if necessary. */
  public static ClientService of(Environment environment) {
    return environment.shared(
        ClientService.class, () -> new ClientService(environment, environment.eventLoop(LOOP)));
  }

  /** The channel for requests to members; answers arrive on the loop of {@link Raft}. */
  public PeerChannel channel() {
    return channel;
  }

  /** The channel for {@link RequestBundleService}. */
  PeerChannel bundles() {
    return bundles;
  }

  /** The id of a group in messages: the FNV-1a hash of its name, without the sign. */
  public static long idOf(String name) {
    long hash = 0xcbf29ce484222325L;
    for (int i = 0; i < name.length(); i++) {
      hash = (hash ^ name.charAt(i)) * 0x100000001b3L;
    }
    return hash & Long.MAX_VALUE;
  }

  /** Converts the failure of a request to another node into an {@link OperationException}. */
  public static OperationException operationFailure(Throwable error) {
    return FailureInspector.ofOperation("the request failed", error);
  }

  /** Starts a request of {@code kind} to the group {@code id}. */
  public static ByteWriter header(int kind, long id) {
    return new ByteWriter().int8(VERSION).int8(kind).int64(id);
  }

  /** As above, for a member that {@linkplain GroupRoster#announces announces} changes. */
  public static ByteWriter header(int kind, long id, int digest) {
    return new ByteWriter().int8(VERSION_WITH_DIGEST).int8(kind).int64(id).int32(digest);
  }

  /** Passes the reports of {@link #heard} and {@link #moved} about {@code group} on. */
  public Registration follow(long group, Consumer<NodeId> heard, Consumer<List<NodeId>> moved) {
    Follower follower = new Follower(group, heard, moved);
    followers.add(follower);
    return () -> followers.remove(follower);
  }

  /** Reports that {@code member} is reachable, and may know of changes to the group. */
  public void heard(long group, NodeId member) {
    for (Follower follower : followers) {
      if (follower.group() == group) {
        follower.heard().accept(member);
      }
    }
  }

  /** Reports that {@code group} is moving to {@code owners}, or has moved there. */
  public void moved(long group, List<NodeId> owners) {
    for (Follower follower : followers) {
      if (follower.group() == group) {
        follower.moved().accept(owners);
      }
    }
  }

  /** Records whether {@code node} has answered a client, or has let a request time out. */
  public void noteContact(NodeId node, boolean answered) {
    if (answered) {
      unreachableSinceNanos.remove(node);
    } else {
      unreachableSinceNanos.put(node, clock.monotonicNanos());
    }
  }

  /**
   * Returns whether a request from a client of any group to {@code node} has recently timed out.
   */
  public boolean isUnreachable(NodeId node) {
    Long since = unreachableSinceNanos.get(node);
    return since != null && clock.monotonicNanos() - since < UNREACHABLE_NANOS;
  }

  /** Answers the requests to the groups of this node. */
  public interface Server {
    boolean hasGroup(long group);

    /** The state of the log of any group. */
    GroupReplicaReport.Log logOf(long group);

    /** Returns whether the group runs on this node, and its disk answers. */
    boolean works(long group);

    /** The digest of the roster of a group that this node has opened. */
    int rosterDigest(long group);

    /** Answers a request to a group that this node has opened. */
    void serve(Request request, int kind, long group, ByteReader in);
  }

  /** Makes {@code groups} answer requests. */
  public void serve(Server groups) {
    server = groups;
  }

  /** Stops {@code groups} from answering requests. */
  public void end(Server groups) {
    if (server == groups) {
      server = null;
    }
  }

  /** Returns whether this node declines to take over a leadership, since it is being removed. */
  public boolean isLeaving() {
    return leaving;
  }

  /** Reports from now on that no group works here, so that this node is not made a voter. */
  public void announceClosing() {
    closing = true;
  }

  /** Sets {@link #isLeaving}. */
  public void leaving(boolean leaving) {
    this.leaving = leaving;
  }

  private GroupReplicaReport stateOf(Server groups, long group) {
    return new GroupReplicaReport(
        groups == null ? GroupReplicaReport.Log.NOT_OPEN : groups.logOf(group),
        groups != null && !closing && groups.works(group),
        identity.isListening(),
        identity.knownCluster().isPresent());
  }

  private void announce(NodeId client, long group) {
    if (client.equals(self)) {
      heard(group, self);
    } else {
      channel.send(client, header(HOSTS, group).toByteArray());
    }
  }

  private void announced(NodeId member, ByteReader in) {
    if (in.remaining() >= 2 + Long.BYTES && in.uint8() == VERSION && in.uint8() == HOSTS) {
      heard(in.int64(), member);
    }
  }

  private void requested(Request request) {
    Server groups = server;
    try {
      ByteReader in = new ByteReader(request.payload());
      int version = in.uint8();
      if (version != VERSION && version != VERSION_WITH_DIGEST) {
        request.refuse("version " + version + " is not known here");
        return;
      }
      int kind = in.uint8();
      long group = in.int64();
      if (kind == ZONE) {
        request.respond(new ByteWriter().text(zone).toByteArray());
        return;
      }
      if (kind == STATE) {
        request.respond(stateOf(groups, group).encode());
        return;
      }
      if (kind == SUCCESSOR && leaving) {
        request.refuse(self + " is leaving the cluster");
        return;
      }
      if (groups == null || !groups.hasGroup(group)) {
        request.refuse("no such group here");
        return;
      }
      if (version == VERSION_WITH_DIGEST && in.int32() != groups.rosterDigest(group)) {
        announce(request.from(), group);
      }
      groups.serve(request, kind, group, in);
    } catch (MalformedException e) {
      request.refuse(e.getMessage());
    }
  }
}
