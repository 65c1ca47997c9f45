package io.quorate.consensus.store.lease;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.access.StoreAccess;
import io.quorate.consensus.store.access.StoreService;
import io.quorate.consensus.store.state.TurnRequest;
import io.quorate.core.Environment;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedSet;
import java.util.function.Consumer;

/**
 * Bounds the requests that the waiting callers of one process send to their stores. Once {@link
 * #MAX_ASKING} callers wait at leaders, a resource gets only enough callers there to use all its
 * keys, and a few successors. The others wait here, in order, and cost no message. A leader orders
 * callers by the time that they have waited, so a caller that is admitted later keeps its place.
 *
 * <p>Callbacks run on the loop of the stores. Thread-safe, since a caller may end on any thread
 * once that loop has ended.
 */
final class LocalWaitQueues {
  /** Far below the number of requests that a transport allows in flight to one node. */
  static final int MAX_ASKING = 1_024;

  /** Lets a held caller reach the leader several holders before its turn. */
  private static final int SUCCESSORS = 4;

  private final Scope scope;
  private final Group patient = new Group();

  /** Callers that only try once must not wait for those that wait for a holder. */
  private final Group impatient = new Group();

  /** For each resource with a running probe, the callers that wait for the next one. */
  private final Map<StoreAccess.ResourceId, List<Consumer<Throwable>>> probes = new HashMap<>();

  /** Receives the end of a wait in this process. */
  interface Caller {
    /** The caller may ask the leader now. */
    void admitted();

    /** The caller only tries once, and the resource was unavailable during its call. */
    void refused();
  }

  /**
   * Callers with a higher capacity may overtake others, so each capacity has its own line.
   *
   * @param triedSize the number of keys that its callers try for; 0 if they are patient
   */
  private record LineId(StoreAccess.ResourceId resource, int capacity, int triedSize) {}

  private static final class Group {
    /** Only lines with an asking caller. */
    final Map<LineId, Line> lines = new HashMap<>();

    int asking;
  }

  private static final class Line {
    final SequencedSet<Place> held = new LinkedHashSet<>();
    int asking;
    long joined;
  }

  private LocalWaitQueues(Environment environment) {
    this.scope = new Scope(environment.eventLoop(StoreService.LOOP), environment.clock(), "locks");
  }

  static LocalWaitQueues of(Environment environment) {
    return environment.shared(LocalWaitQueues.class, () -> new LocalWaitQueues(environment));
  }

  /** Returns a place that is in no line yet. */
  Place newPlace(StoreAccess access, TurnRequest turn, Caller caller) {
    return new Place(access, turn, caller);
  }

  /** The place of one caller. */
  final class Place {
    private final StoreAccess access;
    private final TurnRequest turn;
    private final Caller caller;
    private final Group group;
    private final LineId id;

    /** Null while the caller neither asks nor is held. */
    private Line line;

    private boolean asks;

    /** The line's count of callers when this caller joined it, and later when it was admitted. */
    private long joined;

    private Place(StoreAccess access, TurnRequest turn, Caller caller) {
      this.access = access;
      this.turn = turn;
      this.caller = caller;
      this.group = turn.patient() ? patient : impatient;
      this.id =
          new LineId(
              access.idOf(turn.resource()), turn.capacity(), turn.patient() ? 0 : turn.size());
    }

    /** Joins the line if necessary. Returns false while the caller is held. */
    boolean mayAsk() {
      synchronized (LocalWaitQueues.this) {
        if (line == null) {
          line = group.lines.computeIfAbsent(id, _ -> new Line());
          boolean returns = joined > 0;
          joined = ++line.joined;
          if (line.held.isEmpty() && (group.asking < MAX_ASKING || needsCallers())) {
            admit();
          } else if (returns) {
            // A caller leaves for a while only when its turn has come.
            line.held.addFirst(this);
          } else {
            line.held.add(this);
          }
        }
        return asks;
      }
    }

    private boolean needsCallers() {
      return line.asking < id.capacity() + SUCCESSORS;
    }

    private void admit() {
      asks = true;
      joined = line.joined;
      line.asking++;
      group.asking++;
    }

    /**
     * Passes the refusal of a single try to the callers that were held when this one was admitted.
     * The refusal happened during their calls too.
     */
    void shareRefusal() {
      synchronized (LocalWaitQueues.this) {
        while (asks && !line.held.isEmpty() && line.held.getFirst().joined <= joined) {
          Place next = line.held.removeFirst();
          next.line = null;
          scope.execute(next.caller::refused);
        }
      }
    }

    /** Leaves the line, and admits the next callers. Does nothing outside the line. */
    void leave() {
      synchronized (LocalWaitQueues.this) {
        if (asks) {
          line.asking--;
          group.asking--;
          while (!line.held.isEmpty() && needsCallers()) {
            Place next = line.held.removeFirst();
            next.admit();
            scope.execute(next.caller::admitted);
          }
          if (line.asking == 0) {
            group.lines.remove(id);
          }
        } else if (line != null) {
          line.held.remove(this);
        }
        asks = false;
        line = null;
      }
    }

    /**
     * Reads the resource, together with other callers. A read that is already running could be
     * answered before this caller's turn, so only its failure counts. Call this on the loop.
     *
     * @param ended receives the failure, or null if the store has answered
     */
    void probe(Consumer<Throwable> ended) {
      List<Consumer<Throwable>> later = probes.get(id.resource());
      if (later == null) {
        read(List.of(ended));
      } else {
        later.add(ended);
      }
    }

    private void read(List<Consumer<Throwable>> callers) {
      probes.put(id.resource(), new ArrayList<>());
      FutureCombinators.begun(
              () -> access.get(turn.resource().bytes(), Read.LINEARIZABLE, _ -> true))
          .whenComplete((_, error) -> scope.execute(() -> probed(callers, error)));
    }

    private void probed(List<Consumer<Throwable>> callers, Throwable error) {
      List<Consumer<Throwable>> later = probes.remove(id.resource());
      callers.forEach(each -> each.accept(error));
      if (error != null) {
        later.forEach(each -> each.accept(error));
      } else if (!later.isEmpty()) {
        read(later);
      }
    }
  }
}
