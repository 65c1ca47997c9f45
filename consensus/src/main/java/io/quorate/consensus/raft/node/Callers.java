package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.RaftStoppedException;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.apply.Applier;
import io.quorate.consensus.raft.apply.Completion;
import io.quorate.consensus.raft.apply.Group;
import io.quorate.consensus.raft.apply.Reader;
import io.quorate.consensus.raft.client.Client;
import io.quorate.consensus.raft.client.Operation;
import io.quorate.consensus.raft.client.SessionNumbers;
import io.quorate.consensus.raft.core.Input;
import io.quorate.consensus.raft.core.Proposal;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * The commands and reads that this node gives to one group: routes them to the leader or to the
 * local replica, and repeats them when the leader changes. Owned by the group's loop, unless stated
 * otherwise.
 */
public final class Callers<C, R> implements Client.Routes<R>, ReadQueue.Asker {
  private final RaftDriver<C, R> driver;
  private final Group<C, R> group;
  private final Client<C, R> client;
  private final ReadQueue reads;
  private final Freshness freshness;
  private final GroupMemory memory;
  private Optional<NodeId> lastLeader = Optional.empty();

  Callers(RaftDriver<C, R> driver, NodeHost host, Group<C, R> group) {
    this.driver = driver;
    this.group = group;
    this.memory = host.memory();
    RaftOptions options = host.options();
    this.client = new Client<>(this, host.loop(), group.commands(), group.isOwn(), options);
    this.reads = new ReadQueue(host.loop(), this, options.operationTimeout());
    this.freshness = new Freshness(host);
  }

  /** Submits a command of this node, see {@link Client#submit}. Any thread. */
  public void submit(C command, Operation.Answer<? super R> answer) {
    client.submit(command, driver.proposals().frees(command), answer);
  }

  /** As above, for a caller that waits for up to {@code withinNanos}. */
  void submit(C command, long withinNanos, Operation.Answer<? super R> answer) {
    client.submit(command, driver.proposals().frees(command), withinNanos, answer);
  }

  /** Serves {@code reader} at once if that is possible, and otherwise later. Any thread. */
  public void read(Reader<?, ?> reader) {
    OperationException why = driver.failure();
    if (why != null) {
      reader.abort(why.getMessage(), why);
    } else if (!(mayServeHere(reader) && driver.applier().tryServe(reader))) {
      reads.add(reader);
    }
  }

  private boolean mayServeHere(Reader<?, ?> reader) {
    return reader.usesLease()
        ? driver.board().mayRead(nowNanos())
        : reader.mode instanceof Read.AtLeast atLeast
            && atLeast.index() <= driver.applier().appliedIndex();
  }

  ReadQueue reads() {
    return reads;
  }

  Freshness freshness() {
    return freshness;
  }

  boolean isIdle() {
    return client.isIdle() && reads.isIdle();
  }

  /** Fails the commands and reads whose time is up. */
  void expire() {
    client.expire();
    reads.expire(() -> leader().isPresent() ? "" : whyNoLeader(), driver::isStranger);
  }

  /** Repeats the commands and reads that were refused. */
  void retry() {
    client.retry();
    reads.retry();
  }

  /** Sends everything to {@code leader} again, if it is a new one. */
  void follow(Optional<NodeId> leader) {
    if (leader.isPresent() && !leader.equals(lastLeader)) {
      lastLeader = leader;
      // Not within the present step of the core, since a repetition may begin another.
      driver.loop().execute(this::repeatAll);
    }
  }

  private void repeatAll() {
    if (!driver.isStopped()) {
      client.leaderChanged();
      reads.retry();
    }
  }

  void close(RaftStoppedException why) {
    client.close(why);
    reads.close(why);
  }

  @Override
  public void send(NodeId leader, List<Proposal> batch, List<? extends Completion<R>> completions) {
    if (leader.equals(driver.environment().self())) {
      driver.proposals().propose(batch, completions);
    } else {
      driver.relay().send(leader, batch, completions);
    }
  }

  @Override
  public void ask(long id, boolean lease) {
    if (driver.core() == null) {
      reads.failed(id);
    } else {
      driver.step(new Input.Read(id, lease, nowNanos()));
    }
  }

  @Override
  public void serve(long index, Applier.Query readers) {
    driver.applier().read(index, readers);
  }

  @Override
  public boolean leadsInDoubt() {
    return driver.isRunning() && freshness.isInDoubt(driver.core(), nowNanos());
  }

  @Override
  public long heardIndex() {
    return freshness.index(driver.core());
  }

  @Override
  public boolean heardWithin(Duration bound) {
    return driver.core() != null && freshness.isWithin(driver.core(), bound.toNanos(), nowNanos());
  }

  @Override
  public MemoryBudget budget() {
    return MemoryBudget.of(driver.environment());
  }

  @Override
  public boolean freesMemory() {
    return !group.readAnywhere() || memory.logsCanShrink();
  }

  @Override
  public long firstSequence() {
    return SessionNumbers.first(driver.environment());
  }

  @Override
  public Optional<NodeId> leader() {
    return driver.leader();
  }

  @Override
  public String whyNoLeader() {
    return driver.whyNoLeader();
  }

  @Override
  public String trouble() {
    return driver.trouble();
  }

  @Override
  public long nowNanos() {
    return driver.nowNanos();
  }

  @Override
  public void awake() {
    driver.awaitCallers();
  }
}
