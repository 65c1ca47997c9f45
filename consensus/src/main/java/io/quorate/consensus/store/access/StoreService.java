package io.quorate.consensus.store.access;

import io.quorate.consensus.store.state.IndexAges;
import io.quorate.consensus.store.state.KeyFilter;
import io.quorate.consensus.store.state.ReleasedValue;
import io.quorate.consensus.store.state.StoreQueryCodec;
import io.quorate.consensus.store.state.TurnReply;
import io.quorate.consensus.store.state.TurnRequest;
import io.quorate.core.Environment;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.rights.ClientFacingHandler;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.transport.Request;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Handles requests to the members of a store that are answered later: when it is the caller's turn,
 * or when keys have changed. Belongs to an environment, since a node may be a member of one store
 * and a client of another.
 *
 * <pre>
 * bytes  field
 * 1      version, 1
 * 1      1 a turn, 2 a forwarded turn, 3 a declined turn, 4 the same forwarded,
 *        5 changes, 6 the identity of the log, 7 a released lock, 8 the same forwarded
 * 8      id of the group
 * rest   1 to 4: a {@link TurnRequest}; 5: the identity of the log that the caller knows and 1, or 0; the
 *        first index wanted; the keys as in {@link StoreQueryCodec}; 6: nothing, or the byte 1
 *        to ask for ages too; 7, 8: the key and a {@link ReleasedValue}
 *
 * n      1, 2: a {@link TurnReply}; 3, 4: nothing; 7, 8: whether the lock was taken over
 * n      5: the identity of the log, the changes as in {@link StoreQueryCodec}; 6: the identity, and
 *        the {@link IndexAges} if they were asked for
 * </pre>
 *
 * <p>A request for changes with at most {@link #AT_ONCE} left is answered at once, even if there
 * are none. Earlier releases have no such service.
 */
public final class StoreService {
  public static final String LOOP = "store";
  static final int TURN = 1;
  public static final int PASSED_ON = 2;
  static final int DECLINED = 3;
  static final int DECLINED_PASSED_ON = 4;
  public static final int CHANGES = 5;
  static final int LOG = 6;
  static final int RELEASED = 7;
  static final int RELEASED_PASSED_ON = 8;
  static final Duration AT_ONCE = Duration.ofSeconds(2);
  private static final String SERVICE = "stores";
  private static final int VERSION = 1;

  private final PeerAuthorizer rights;
  private final Scope scope;
  private final PeerChannel channel;
  private final LongPollMonitor longRequests;
  private final LongPollMonitor callers;
  private final Map<Long, StoreRequestHandler> members = new ConcurrentHashMap<>();

  /** Different for all callers of all processes, with high probability. */
  private final AtomicLong callerIds;

  private StoreService(Environment environment) {
    this.rights = PeerAuthorizer.of(environment);
    this.scope = new Scope(environment.eventLoop(LOOP), environment.clock(), SERVICE);
    this.callerIds = new AtomicLong(environment.random(SERVICE).nextLong());
    this.channel =
        PeerChannel.open(
            environment,
            SERVICE,
            environment.eventLoop(LOOP),
            new ClientFacingHandler() {
              @Override
              public void onRequest(Request request) {
                requested(request);
              }
            });
    this.longRequests = new LongPollMonitor(channel, scope, environment.clock());
    this.callers = new LongPollMonitor(channel, scope, environment.clock());
  }

  /** Returns the service of {@code environment}; opens it if necessary. */
  public static StoreService of(Environment environment) {
    return environment.shared(StoreService.class, () -> new StoreService(environment));
  }

  /** The channel for requests to members; answers arrive on the loop {@value #LOOP}. */
  public PeerChannel channel() {
    return channel;
  }

  public LongPollMonitor longRequests() {
    return longRequests;
  }

  /** Probes the processes that wait in a line at this node. */
  LongPollMonitor callers() {
    return callers;
  }

  public long newCallerId() {
    return callerIds.incrementAndGet();
  }

  /** Answers requests to the group {@code id} from now on; replaces an earlier member. */
  void serve(long id, StoreRequestHandler handler) {
    members.put(id, handler);
  }

  public void end(long id, StoreRequestHandler handler) {
    members.remove(id, handler);
  }

  public static ByteWriter header(int kind, long id) {
    return new ByteWriter().int8(VERSION).int8(kind).int64(id);
  }

  private void requested(Request request) {
    try {
      ByteReader in = new ByteReader(request.payload());
      int version = in.uint8();
      int kind = in.uint8();
      if (version != VERSION || kind < TURN || kind > RELEASED_PASSED_ON) {
        request.refuse("requests of version " + version + " and kind " + kind + " are not known");
        return;
      }
      StoreRequestHandler handler = members.get(in.int64());
      if (handler == null) {
        request.refuse("no such store here");
      } else if (kind == CHANGES) {
        long knownLog = in.varint() - 1;
        long fromIndex = in.varint();
        KeyFilter filter = StoreQueryCodec.filter(in);
        GrantedRequest.admit(request, rights, scope, () -> handler.rights().toRead(filter))
            .ifPresent(granted -> handler.changes(granted, knownLog, fromIndex, filter));
      } else if (kind == LOG) {
        handler.logId(request, in.remaining() > 0 && in.bool());
      } else if (kind >= RELEASED) {
        KeyFilter lock = new KeyFilter(in.block(), true);
        ReleasedValue released = ReleasedValue.read(in);
        GrantedRequest.admit(request, rights, scope, () -> handler.rights().toWait(lock))
            .ifPresent(
                granted -> handler.handOver(granted, lock.bytes(), released, kind != RELEASED));
      } else {
        TurnRequest turn = TurnRequest.read(in);
        GrantedRequest.admit(request, rights, scope, () -> handler.rights().toWait(turn.resource()))
            .ifPresent(granted -> takeTurn(handler, granted, kind, turn));
      }
    } catch (MalformedException e) {
      request.refuse(e.getMessage());
    }
  }

  private static void takeTurn(
      StoreRequestHandler handler, Request request, int kind, TurnRequest turn) {
    if (kind == DECLINED || kind == DECLINED_PASSED_ON) {
      handler.decline(turn, kind == DECLINED);
      request.respond(new byte[0]);
    } else {
      handler.turn(request, turn, kind == PASSED_ON);
    }
  }
}
