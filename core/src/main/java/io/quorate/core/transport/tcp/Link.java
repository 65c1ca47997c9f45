package io.quorate.core.transport.tcp;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.lifecycle.LoopWakeup;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.failure.NotListeningException;
import io.quorate.core.transport.rpc.EndpointCarrier;
import io.quorate.core.transport.rpc.OutgoingRequest;
import io.quorate.core.transport.rpc.ServiceEndpoint;
import io.quorate.core.transport.rpc.WriteBudget;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.ArrayDeque;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;

/**
 * The way to one peer: one connection at a time, made when first needed and made again after it
 * breaks, and what waits for it.
 *
 * <p>Senders on any thread reserve room and put what they send into {@link #inbox}; senders on the
 * link's own loop write at once. All else belongs to that loop. While the peer cannot be reached,
 * from the first failure until a connection is up, everything is refused at once. It is dialled again
 * when the back-off is over, or when it has called itself.
 */
final class Link {
  /** Cost of a message besides its payload. */
  private static final int OVERHEAD_BYTES = 32;

  /** After a peer has left, its link is kept for this long in case that there is more to send. */
  private static final long FORGET_NANOS = TimeUnit.MINUTES.toNanos(1);

  private final TcpContext shared;
  private final Dialer dialer;
  private final NodeId peer;
  private final NettyLoop loop;
  private final WriteBudget budget;
  private final AtomicInteger inFlight = new AtomicInteger();
  private final Queue<Outbound> inbox = new ConcurrentLinkedQueue<>();
  private final LoopWakeup inboxFilled;
  private volatile boolean unreachable;

  /** True if something was refused since the peer was dialled last. */
  private volatile boolean wanted;

  private volatile boolean closed;

  /**
   * Protocol version that the peer understands; the oldest version while there is no connection.
   */
  private volatile int level = EndpointCarrier.LOWEST_LEVEL;

  /** Where the peer is connected; null if nowhere. */
  private volatile SocketAddress connectedTo;

  /** Where the peer is being dialled; null if nowhere. */
  private volatile Address dialled;

  private final RedialScheduler redial;
  private final PendingRequests pending;
  private final Queue<Outbound> waiting = new ArrayDeque<>();
  private final PeerAddresses addresses;

  /** Attempts to connect since the last that succeeded. */
  private int attempts;

  private State state = State.IDLE;
  private volatile DialedConnection connection;

  /** Why the peer cannot be reached; written on the loop. */
  private volatile String lastFailure = "";

  /** True if the peer's host has refused the last connection; written on the loop. */
  private volatile boolean notListening;

  /** True if the peer has said goodbye: then it is dialled only if there is something to send. */
  private boolean departed;

  /** True from the peer's orderly end until the next connection. */
  private boolean saidGoodbye;

  private enum State {
    IDLE,
    CONNECTING,
    UP,
    BACKING_OFF,
    CLOSED
  }

  /** A message or request to send, encoded for {@code level}. Exactly one of the two is set. */
  private record Outbound(
      ServiceEndpoint from, byte[] message, OutgoingRequest request, int level) {
    long cost() {
      return OVERHEAD_BYTES + (request == null ? message.length : request.payload.length);
    }
  }

  /** Makes connections. */
  interface Dialer {
    /**
     * Connects; either the connection tells its link what becomes of it, or {@code failed} runs.
     *
     * @param attempt how often it was tried before: the addresses of a name take turns
     */
    void dial(
        Address address, int attempt, NettyLoop loop, DialedConnection connection, Failed failed);

    /** Told on the link's loop why no connection was made. */
    interface Failed {
      /** {@code refused} is true if the host has answered that nothing listens at the port. */
      void failed(String why, boolean refused);
    }
  }

  Link(
      TcpContext shared, Dialer dialer, NodeId peer, PeerAddresses addresses, NettyLoop loop) {
    this.shared = shared;
    this.dialer = dialer;
    this.peer = peer;
    this.addresses = addresses;
    this.loop = loop;
    this.inboxFilled = new LoopWakeup(loop, this::drain);
    this.budget = new WriteBudget(shared.limits());
    this.redial = new RedialScheduler(shared, loop, this::dialAgain);
    this.pending = new PendingRequests(loop, shared.clock(), this::timedOut);
  }

  NodeId peer() {
    return peer;
  }

  int level() {
    return level;
  }

  /** Returns whether there is a connection to {@code remote}, or one is being made; any thread. */
  boolean isAt(InetSocketAddress remote) {
    return remote.equals(connectedTo) || SocketAddressConverter.addressOf(remote).equals(dialled);
  }

  /** The address of the present connection. Any thread. */
  Optional<InetSocketAddress> connectedTo() {
    return connectedTo instanceof InetSocketAddress remote ? Optional.of(remote) : Optional.empty();
  }

  boolean isWritable() {
    return !closed && !unreachable && !budget.isFull();
  }

  boolean isCrowded() {
    return budget.isCrowded();
  }

  /** Returns whether a long answer is arriving. Any thread. */
  boolean isReceivingSlowly() {
    DialedConnection current = connection;
    return current != null && current.isReceivingSlowly();
  }

  boolean send(ServiceEndpoint from, byte[] payload) {
    long cost = payload.length + OVERHEAD_BYTES;
    if (unreachable) {
      want();
    }
    if (closed || unreachable || !budget.reserve(cost)) {
      return false;
    }
    if (canWriteNow()) {
      writeMessage(from, payload, cost);
      return true;
    }
    return enqueue(new Outbound(from, payload, null, level));
  }

  /** Requests an early dial, because something is refused while the peer cannot be reached. */
  private void want() {
    if (!wanted) {
      wanted = true;
      onLoop(this::hurry);
    }
  }

  void request(OutgoingRequest request) {
    if (unreachable) {
      want();
    }
    if (closed || unreachable) {
      Address last = dialled;
      String where = last == null ? "" : " at " + last;
      String why = lastFailure.isEmpty() ? "" : ": " + lastFailure;
      String reason = "cannot reach " + peer + where + why;
      request.failWith(
          notListening ? new NotListeningException(reason) : new RefusedException(reason));
    } else if (inFlight.incrementAndGet() > shared.limits().maxRequestsInFlight()) {
      inFlight.decrementAndGet();
      request.refuse("too many requests in flight to " + peer);
    } else if (!budget.reserve(request.payload.length + OVERHEAD_BYTES)) {
      inFlight.decrementAndGet();
      request.refuse("the send queue is full for " + peer);
    } else {
      request.carriedBy = this;
      if (canWriteNow()) {
        writeRequest(request, request.startNanos);
      } else if (!enqueue(new Outbound(request.endpoint, null, request, level))) {
        request.refuse("transport is closed");
      }
    }
  }

  /** Has what was written leave now, if this is the link's loop. */
  void flush() {
    if (loop.inLoop() && state == State.UP) {
      connection.writer().flush();
    }
  }

  void cancel(OutgoingRequest request) {
    onLoop(
        () -> {
          if (request.id == 0) {
            // Still in the inbox, from where it is dropped because it is done.
            drain();
          }
          if (request.id != 0 && end(request.id) != null && request.sent && state == State.UP) {
            connection.cancel(request.id);
          }
        });
  }

  /** Fails the requests of {@code endpoint}. */
  void endpointClosed(ServiceEndpoint endpoint) {
    onLoop(
        () -> {
          drain();
          String reason = "endpoint of service " + endpoint.service() + " was closed";
          failPending(request -> request.endpoint == endpoint, reason);
        });
  }

  /** The peer's address was set. */
  void moveTo(Address moved) {
    onLoop(
        () -> {
          if (addresses.set(moved) && state != State.CLOSED) {
            startAnew();
          }
        });
  }

  /** The address that was set is the only one to dial. */
  void pin() {
    onLoop(
        () -> {
          if (addresses.pin() && state != State.CLOSED) {
            startAnew();
          }
        });
  }

  /** The peer is said to be at {@code other}. */
  void suggest(Address other) {
    onLoop(
        () -> {
          // Fresh news goes first, but for a connection that works.
          if (addresses.suggest(other) && state != State.UP && state != State.CLOSED) {
            startAnew();
          }
        });
  }

  /**
   * The peer has left. Runs {@code unused} after a minute unless its address was set, or there is
   * still something to send.
   */
  void forget(Runnable unused) {
    onLoop(
        () -> {
          if (!addresses.isSet() && state != State.CLOSED) {
            departed = true;
            loop.schedule(
                FORGET_NANOS,
                () -> {
                  if (departed && state == State.IDLE && waiting.isEmpty()) {
                    unused.run();
                  }
                });
          }
        });
  }

  /** Gives up the connection there is, or is to be, and makes another when it is needed. */
  private void startAnew() {
    String reason = "address of " + peer + " has changed";
    DialedConnection former = connection;
    forgetConnection();
    state = State.IDLE;
    departed = false;
    unreachable = false;
    attempts = 0;
    redial.reset();
    if (former != null) {
      former.close(CloseReason.CLOSED_HERE, reason);
    }
    failPending(request -> request.sent, reason);
    if (!waiting.isEmpty()) {
      dial();
    }
  }

  private void forgetConnection() {
    connection = null;
    level = EndpointCarrier.LOWEST_LEVEL;
    connectedTo = null;
    dialled = null;
  }

  /**
   * Fails what is pending and closes the connection once what was written has left; then runs
   * {@code gone}.
   */
  void close(String reason, Runnable gone) {
    closed = true;
    onLoop(
        () -> {
          drain();
          state = State.CLOSED;
          dropWaiting(reason);
          failPending(request -> true, reason);
          if (connection == null) {
            gone.run();
          } else {
            connection.whenGone(gone);
            connection.closeAfterFlush(CloseReason.CLOSED_HERE, reason);
          }
        });
  }

  void release(long cost) {
    if (budget.release(cost)) {
      shared.services().writable(peer);
    }
  }

  private boolean canWriteNow() {
    return loop.inLoop() && state == State.UP && inbox.isEmpty();
  }

  private boolean enqueue(Outbound outbound) {
    inbox.add(outbound);
    return inboxFilled.wake();
  }

  private void drain() {
    Outbound next;
    while ((next = inbox.poll()) != null) {
      if (state == State.UP) {
        write(next);
      } else if (state == State.IDLE || state == State.CONNECTING) {
        admit(next);
        waiting.add(next);
      } else {
        drop(next, "cannot reach " + peer + ": " + lastFailure);
      }
    }
    if (state == State.IDLE && !waiting.isEmpty()) {
      dial();
    }
  }

  /** Begins to watch the deadline of a request that has to wait. */
  private void admit(Outbound outbound) {
    if (outbound.request != null && !outbound.request.isDone()) {
      pending.add(outbound.request);
    }
  }

  private void write(Outbound outbound) {
    if (outbound.level > connection.level()) {
      drop(outbound, peer + " was downgraded to protocol version " + connection.level());
    } else if (outbound.request == null) {
      writeMessage(outbound.from, outbound.message, outbound.cost());
    } else {
      writeRequest(outbound.request, shared.clock().monotonicNanos());
    }
  }

  private void writeMessage(ServiceEndpoint from, byte[] payload, long cost) {
    if (payload.length > connection.peerMaxPayloadBytes()) {
      shared
          .warnings()
          .tooLarge(peer, from.service(), payload.length, connection.peerMaxPayloadBytes());
      lose(cost);
      return;
    }
    try {
      connection.message(from, payload, cost);
    } catch (OutOfMemoryError e) {
      // Shed load: this message is lost, as messages may be.
      lose(cost);
    }
  }

  private void lose(long cost) {
    shared.metrics().droppedMessages.increment();
    release(cost);
  }

  private void writeRequest(OutgoingRequest request, long nowNanos) {
    long cost = request.payload.length + OVERHEAD_BYTES;
    if (request.isDone()) {
      // Cancelled, timed out or failed while it waited.
      abandon(request, cost);
      return;
    }
    if (request.payload.length > connection.peerMaxPayloadBytes()) {
      abandon(request, cost);
      request.refuse(
          "payload of " + request.payload.length + " bytes is more than " + peer + " takes");
      return;
    }
    if (request.id == 0) {
      pending.add(request);
    }
    try {
      connection.request(request, cost, nowNanos);
      request.sent = true;
    } catch (OutOfMemoryError e) {
      abandon(request, cost);
      request.refuse("no memory to send to " + peer);
    }
  }

  /** Gives back the room of a request that is not written. */
  private void abandon(OutgoingRequest request, long cost) {
    release(cost);
    if (request.id == 0) {
      inFlight.decrementAndGet();
    } else {
      end(request.id);
    }
  }

  private void drop(Outbound outbound, String reason) {
    if (outbound.request == null) {
      lose(outbound.cost());
    } else {
      abandon(outbound.request, outbound.cost());
      outbound.request.refuse(reason);
    }
  }

  private void dropWaiting(String reason) {
    Outbound next;
    while ((next = waiting.poll()) != null) {
      drop(next, reason);
    }
  }

  private void dial() {
    if (addresses.address() == null) {
      return;
    }
    state = State.CONNECTING;
    wanted = false;
    DialedConnection dialed = new DialedConnection(shared, this);
    connection = dialed;
    Address to = addresses.next();
    dialled = to;
    dialer.dial(to, attempts++, loop, dialed, (why, refused) -> down(dialed, false, why, refused));
  }

  /** The handshake is done. */
  void up(DialedConnection established) {
    if (established != connection || state != State.CONNECTING) {
      established.close(CloseReason.CLOSED_HERE, "not needed any more");
      return;
    }
    state = State.UP;
    saidGoodbye = false;
    departed = false;
    level = established.level();
    connectedTo = established.context().channel().remoteAddress();
    dialled = null;
    unreachable = false;
    attempts = 0;
    redial.reset();
    shared.services().connected(peer);
    Outbound next;
    while ((next = waiting.poll()) != null) {
      write(next);
    }
    drain();
  }

  /** {@code ended} has ended, or was never made. */
  void down(DialedConnection ended, boolean wasUp, String why) {
    down(ended, wasUp, why, false);
  }

  private void down(DialedConnection ended, boolean wasUp, String why, boolean refused) {
    if (wasUp) {
      shared.services().disconnected(peer);
    }
    if (ended != connection) {
      return;
    }
    forgetConnection();
    lastFailure = why;
    notListening = refused;
    if (state == State.CLOSED) {
      return;
    }
    state = State.BACKING_OFF;
    if (!wasUp) {
      addresses.takeTurns();
    }
    noteUnreachable(why);
    String reason = "connection to " + peer + " broke: " + why;
    dropWaiting("cannot reach " + peer + ": " + why);
    failPending(request -> true, reason);
    drain();
    redial.schedule(wanted);
  }

  private void hurry() {
    if (state == State.BACKING_OFF) {
      redial.hurry();
    }
  }

  private void noteUnreachable(String why) {
    if (!unreachable) {
      unreachable = true;
      redial.beginOutage();
    } else if (redial.isWorthAWarning(saidGoodbye)) {
      shared.warnings().unreachable(peer, addresses.address(), why);
    }
  }

  private void dialAgain() {
    if (state != State.BACKING_OFF) {
      return;
    }
    if (!wanted && (departed || redial.isPeerGone())) {
      state = State.IDLE;
      unreachable = false;
    } else {
      dial();
    }
  }

  /**
   * The peer has connected to this node: it is there, so there is nothing to wait for. A connection
   * to an earlier process of it leads nowhere.
   */
  void heardOf(long incarnation) {
    onLoop(
        () -> {
          if (state == State.UP && connection.peerIncarnation() < incarnation) {
            connection.close(CloseReason.REPLACED, peer + " has restarted");
          }
          if (state == State.BACKING_OFF) {
            redial.reset();
            dial();
          }
        });
  }

  void answered(long id, byte[] payload) {
    OutgoingRequest request = end(id);
    if (request == null) {
      shared.metrics().strayAnswers.increment();
    } else {
      request.succeed(payload);
    }
  }

  void refused(long id, String reason) {
    OutgoingRequest request = end(id);
    if (request == null) {
      shared.metrics().strayAnswers.increment();
    } else {
      request.refuseAsPeer(reason);
    }
  }

  void failed(long id, String reason) {
    OutgoingRequest request = end(id);
    if (request == null) {
      shared.metrics().strayAnswers.increment();
    } else {
      request.leaveOpen(reason);
    }
  }

  /** The peer closes and has not taken requests after {@code lastTakenId}. */
  void goodbye(long lastTakenId) {
    saidGoodbye = true;
    departed = !addresses.isSet();
    for (OutgoingRequest request : pending.matching(each -> each.id > lastTakenId)) {
      end(request.id);
      request.refuse(peer + " is closing");
    }
  }

  private void timedOut(OutgoingRequest request) {
    inFlight.decrementAndGet();
    if (request.sent && state == State.UP) {
      connection.cancel(request.id);
    }
    request.fail(
        addresses.address() == null
            ? "node " + peer + " was not found in time" + shared.failedVisits().text()
            : "no answer from " + peer + " in time");
  }

  private void failPending(Predicate<OutgoingRequest> which, String reason) {
    for (OutgoingRequest request : pending.matching(which)) {
      end(request.id);
      request.fail(reason);
    }
  }

  private OutgoingRequest end(long id) {
    OutgoingRequest ended = pending.remove(id);
    if (ended != null) {
      inFlight.decrementAndGet();
    }
    return ended;
  }

  private void onLoop(Runnable task) {
    if (loop.inLoop()) {
      task.run();
      return;
    }
    try {
      loop.execute(task);
    } catch (RejectedExecutionException e) {
      NettyLoops.log.debug("event loop of a link has closed peer={}", peer, e);
    }
  }
}
