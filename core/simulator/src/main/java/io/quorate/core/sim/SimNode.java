package io.quorate.core.sim;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.rpc.EndpointCarrier;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Optional;
import java.util.function.Function;

/**
 * A simulated machine: a disk and a clock that last, and a process on it that comes and goes.
 *
 * @param <T> what the boot function returns: the service that runs here
 */
public final class SimNode<T> {
  private static final int PORT = 7_100;

  private final Simulation simulation;
  private final NodeId id;
  private final int number;
  private final Function<Environment, T> boot;
  private final SimClock clock;
  private final SeededRandom chance;
  private final SimDisk disk;
  private final ArrayDeque<Event> held = new ArrayDeque<>();

  private Address address;
  private SimEnvironment environment;
  private T service;
  private Throwable bootFailure;
  private String cluster = "";
  private int lowestVersion = EndpointCarrier.LOWEST_LEVEL;
  private int highestVersion = EndpointCarrier.NEWEST_LEVEL;
  private int incarnation;
  private boolean closesGradually;
  private long pausedSinceNanos;
  private long pausedUntilNanos;

  SimNode(Simulation simulation, NodeId id, int number, Function<Environment, T> boot) {
    this.simulation = simulation;
    this.id = id;
    this.address = addressOf(id);
    this.number = number;
    this.boot = boot;
    this.chance = simulation.random("machine", id.value());
    this.clock = new SimClock(simulation, simulation.random("clock", id.value()));
    this.disk =
        new SimDisk(
            simulation.options().disk(),
            simulation.random("disk", id.value()),
            simulation::nowNanos,
            simulation::spend,
            (a, b) -> simulation.digestOfTrace().add(number, a, b),
            this::crashFromDisk);
  }

  public NodeId id() {
    return id;
  }

  /** Where any node named {@code id} is reached in any simulation, also before it is made. */
  public static Address addressOf(NodeId id) {
    return new Address(id.value(), PORT);
  }

  /** Where this node accepts its peers. */
  public Address address() {
    return address;
  }

  /**
   * Gives this stopped machine another host name. It then knows only the peers whose addresses it
   * is given, and they reach it only at its new address. The node's id as {@code host} moves it
   * back.
   *
   * @throws IllegalArgumentException if another machine has or had that name
   * @throws IllegalStateException if the node is running
   * @since 0.2.0
   */
  public void moveTo(String host) {
    if (isRunning()) {
      throw new IllegalStateException("node " + id + " must be stopped before it moves");
    }
    Address next = new Address(host, PORT);
    SimNode<?> owner = simulation.network().host(host);
    if (owner != null && owner != this) {
      throw new IllegalArgumentException("host must be an unused name, was " + host);
    }
    address = next;
    simulation.network().addHost(this);
  }

  boolean hasMoved() {
    return !address.equals(addressOf(id));
  }

  /** Which cluster it says it belongs to; nodes of different ones refuse to connect. */
  public void cluster(String name) {
    cluster = name;
  }

  String cluster() {
    return cluster;
  }

  /**
   * Which protocol versions the release speaks that is started next, as real nodes tell each other:
   * those without a common one refuse to connect, others see the {@linkplain
   * io.quorate.core.transport.Endpoint#level newest common one}. At first, a node speaks the
   * versions of this release and of the previous one.
   *
   * @throws IllegalStateException if the process is running
   */
  public void speaks(int lowest, int highest) {
    if (lowest < 1 || highest < lowest) {
      throw new IllegalArgumentException(
          "versions must be at least 1, lowest first, were " + lowest + " and " + highest);
    }
    if (isRunning()) {
      throw new IllegalStateException("node " + id + " is running");
    }
    lowestVersion = lowest;
    highestVersion = highest;
  }

  int highestVersion() {
    return highestVersion;
  }

  int lowestVersion() {
    return lowestVersion;
  }

  /** The newest protocol version that both speak; 0 if there is none. */
  int versionWith(SimNode<?> other) {
    int version = Math.min(highestVersion, other.highestVersion);
    return version >= Math.max(lowestVersion, other.lowestVersion) ? version : 0;
  }

  /** In the words of a real node that refuses another. */
  String versions() {
    return "speaks protocol versions " + lowestVersion + " to " + highestVersion;
  }

  /** Returns whether its process is alive; a paused one is. */
  public boolean isRunning() {
    return environment != null && environment.isAlive();
  }

  /**
   * The last result of the boot function.
   *
   * @throws IllegalStateException if the process is not running
   */
  public T service() {
    if (!isRunning()) {
      throw new IllegalStateException("node " + id + " is not running");
    }
    return service;
  }

  /**
   * The environment of the process.
   *
   * @throws IllegalStateException if the process is not running
   */
  public Environment environment() {
    service();
    return environment;
  }

  /** Why the last start failed, if it did: the node refused to run on what it found. */
  public Optional<Throwable> bootFailure() {
    return Optional.ofNullable(bootFailure);
  }

  /** The number of times that the node was started. */
  public int incarnation() {
    return incarnation;
  }

  /** Its clock; lasts across restarts. */
  public SimClock clock() {
    return clock;
  }

  /** Its disk; lasts across restarts. */
  public SimDisk disk() {
    return disk;
  }

  /**
   * Kills the process and cuts the power: what the disk had not synced is subject to chance, and
   * peers either see their connections reset or learn nothing, by chance. Does nothing if it is not
   * running.
   */
  public void crash() {
    if (isRunning()) {
      halt(chance.nextBoolean());
      disk.crash();
    }
  }

  /** Kills the process alone, as by SIGKILL: the page cache survives, connections are reset. */
  public void kill() {
    if (isRunning()) {
      halt(false);
      disk.releaseLocks();
    }
  }

  /**
   * Lets the environment take virtual time to close, as a real one does, so that shutdown hooks and
   * components can reach other nodes. The process then runs on for a while after {@link #stop}.
   */
  public void closeGradually() {
    closesGradually = true;
  }

  boolean closesGradually() {
    return closesGradually;
  }

  /** Closes the service, if it is {@link AutoCloseable}, and the environment, in an orderly way. */
  public void stop() {
    if (!isRunning()) {
      return;
    }
    T stopping = service;
    SimEnvironment closing = environment;
    simulation.runBlocking(
        closing,
        () -> {
          if (stopping instanceof AutoCloseable closeable && stopping != closing) {
            try {
              closeable.close();
            } catch (Exception e) {
              throw new IllegalStateException("close of " + id + " failed", e);
            }
          }
          closing.close();
        });
    service = null;
  }

  /**
   * Starts the process unless it runs: calls the boot function with a fresh environment. If that
   * throws, the node is down and {@link #bootFailure} says why.
   */
  public void restart() {
    if (isRunning()) {
      return;
    }
    incarnation++;
    bootFailure = null;
    environment = new SimEnvironment(simulation, this);
    SimEnvironment starting = environment;
    simulation.runBlocking(
        starting,
        () -> {
          try {
            service = boot.apply(starting);
          } catch (NodeCrashed e) {
            bootFailure = e;
          } catch (RuntimeException e) {
            bootFailure = e;
            halt(false);
            disk.releaseLocks();
          }
        });
    if (incarnation == 1 && bootFailure instanceof RuntimeException unable) {
      throw unable;
    }
  }

  /** Holds everything on this machine up for {@code duration}, as SIGSTOP or a long GC does. */
  public void pause(Duration duration) {
    long untilNanos =
        simulation.timeNanos() + SimulationOptions.positiveNanos(duration, "duration");
    if (untilNanos > pausedUntilNanos) {
      if (simulation.timeNanos() >= pausedUntilNanos) {
        pausedSinceNanos = simulation.timeNanos();
      }
      pausedUntilNanos = untilNanos;
      simulation.network().paused(this);
      simulation.at(duration, this::resumeIfDue);
    }
  }

  /** Ends a pause early. */
  public void resume() {
    pausedUntilNanos = simulation.timeNanos();
    resumeIfDue();
  }

  /** A copy of the files as they are now, as by a snapshot of the volume. */
  public SimDisk copyOfDisk() {
    return disk.copy();
  }

  /**
   * Crashes the node and gives it a copy of the files of {@code other}, which may belong to another
   * simulation.
   */
  public void replaceDisk(SimDisk other) {
    crash();
    disk.replaceFiles(other);
  }

  /** Crashes the node and empties its disk. */
  public void wipe() {
    crash();
    disk.wipe();
  }

  @Override
  public String toString() {
    return "SimNode " + id + (isRunning() ? " running" : " down");
  }

  int number() {
    return number;
  }

  SimEnvironment process() {
    return environment;
  }

  /** Returns whether it is paused and has been for at least so long. */
  boolean isPausedFor(long nanos) {
    long nowNanos = simulation.timeNanos();
    return nowNanos < pausedUntilNanos && nowNanos - pausedSinceNanos >= nanos;
  }

  /** Takes the event if the machine is paused. */
  boolean holds(Event event) {
    if (simulation.timeNanos() >= pausedUntilNanos) {
      return false;
    }
    held.add(event);
    return true;
  }

  /** Ends the process at once; {@code silently}: its peers are not told. */
  void halt(boolean silently) {
    if (isRunning()) {
      environment.die(silently);
      service = null;
      resume();
    }
  }

  private void crashFromDisk() {
    crash();
    throw new NodeCrashed(this);
  }

  private void resumeIfDue() {
    if (simulation.timeNanos() < pausedUntilNanos) {
      return;
    }
    while (!held.isEmpty()) {
      simulation.enqueueFirst(held.remove());
    }
  }
}
