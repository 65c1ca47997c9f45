package io.quorate.examples.conditions;

import io.quorate.core.NodeId;
import io.quorate.core.sim.DiskOptions;
import io.quorate.core.sim.SimDisk;
import io.quorate.core.sim.SimNetwork;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.Executor;

/** A circumstance of production. In a pair, the conditions take effect in the order below. */
enum Condition {
  /** Three zones with round trips of 80, 150 and 250 ms, and a client at 500 ms. */
  FAR {
    @Override
    void arrange(Cluster cluster) {
      List<NodeId> members = cluster.members();
      SimNetwork network = cluster.sim().network();
      network.zone("us", members.get(0)).zone("eu", members.get(1)).zone("asia", members.get(2));
      network.roundTrip("us", "eu", Duration.ofMillis(80));
      network.roundTrip("us", "asia", Duration.ofMillis(150));
      network.roundTrip("eu", "asia", MEMBER_TRIP);
      network.zone("remote", Cluster.CLIENT);
      for (String zone : List.of("us", "eu", "asia")) {
        network.roundTrip("remote", zone, CLIENT_TRIP);
      }
    }

    @Override
    void drive(Trial trial, Cluster cluster) {
      trial.measureLatency(CLIENT_TRIP, MEMBER_TRIP);
      trial.work(Duration.ofSeconds(30));
      trial.measureTraffic();
    }
  },

  /** 100 Mbit/s for each node, shared by all its connections. */
  NARROW {
    @Override
    void arrange(Cluster cluster) {
      cluster.sim().network().bandwidth(NARROW_BITS_PER_SECOND);
    }

    @Override
    void drive(Trial trial, Cluster cluster) {
      trial.work(Duration.ofSeconds(10));
      trial.measureTransfer(NARROW_BITS_PER_SECOND, 0.7);
      trial.measureTraffic();
      trial.restAfterwards();
    }
  },

  /** A pause of 1 s each minute, on each member in turn, and then one pause of 30 s. */
  PAUSES {
    @Override
    void drive(Trial trial, Cluster cluster) {
      List<NodeId> servers = cluster.servers();
      for (int minute = 0; minute < 3; minute++) {
        NodeId node = servers.get(minute % servers.size());
        Duration delay = Duration.ofSeconds(20 + 60L * minute);
        cluster.sim().at(delay, () -> cluster.pause(node, Duration.ofSeconds(1)));
      }
      trial.work(Duration.ofSeconds(160));
      trial.measureTraffic();
      cluster.fault();
      cluster.pause(cluster.victim(), Duration.ofSeconds(30));
      trial.workThroughOutage(Duration.ofSeconds(30));
    }
  },

  /** Syncs of 50 ms. One disk hangs for 20 s; later a sync fails, and its node loses power. */
  SLOW_DISK {
    @Override
    boolean appliesTo(Workload workload) {
      return workload.writesToDisk();
    }

    @Override
    SimulationOptions adjust(SimulationOptions options) {
      DiskOptions disk = options.disk();
      return options.withDisk(
          disk.withLatency(disk.read(), disk.write(), Duration.ofMillis(50)).withSlowSync(0));
    }

    @Override
    void drive(Trial trial, Cluster cluster) {
      NodeId victim = cluster.victim();
      SimDisk disk = cluster.sim().node(victim).disk();
      trial.work(Duration.ofSeconds(15));
      cluster.stallDisk(victim, Duration.ofSeconds(20));
      trial.workThroughOutage(Duration.ofSeconds(20));
      trial.recover();
      disk.failNextSync();
      trial.workThroughOutage(Duration.ofSeconds(20));
      cluster.crash(victim);
      disk.heal();
      cluster.restart(victim);
    }
  },

  /** The disk fills up, and 90 % is deleted. One member only, since its disk is in the heap. */
  FULL_DISK {
    @Override
    boolean appliesTo(Workload workload) {
      return workload instanceof Workload.Filling;
    }

    @Override
    SimulationOptions adjust(SimulationOptions options) {
      return options.withDisk(options.disk().withCapacityBytes(SMALL_DISK_BYTES));
    }

    @Override
    void arrange(Cluster cluster) {
      cluster.reduceToOneMember();
    }

    @Override
    void drive(Trial trial, Cluster cluster) {
      trial.work(Duration.ofSeconds(5));
      trial.fillAndDelete(SMALL_DISK_BYTES);
      trial.restAfterwards();
    }
  },

  /** Six short restarts, then 90 days. Idle nodes cost events, so the days pass without power. */
  LONG {
    @Override
    void drive(Trial trial, Cluster cluster) {
      List<NodeId> servers = cluster.servers();
      for (int restart = 0; restart < 6; restart++) {
        trial.work(Duration.ofSeconds(3));
        NodeId node = servers.get(restart % servers.size());
        cluster.crash(node);
        cluster.run(Duration.ofSeconds(1));
        cluster.restart(node);
        trial.recover();
      }
      for (int hours : new int[] {12, 14 * 24, 76 * 24}) {
        cluster.powerOff(Duration.ofHours(hours));
        trial.recover();
        trial.work(Duration.ofSeconds(5));
      }
      trial.restAfterwards();
    }
  },

  /** A setting is raised and lowered again, or an older backup is restored. */
  BACK {
    @Override
    boolean appliesTo(Workload workload) {
      return workload instanceof Workload.Reversible;
    }

    @Override
    void drive(Trial trial, Cluster cluster) {
      trial.work(Duration.ofSeconds(10));
      trial.goBack();
      trial.work(Duration.ofSeconds(15));
    }
  },

  /** One node starts 30 s before the others, and each node closes during an operation. */
  ORDER {
    @Override
    void arrange(Cluster cluster) {
      cluster.headStart(Duration.ofSeconds(30));
    }

    @Override
    void drive(Trial trial, Cluster cluster) {
      for (SimNode<?> node : cluster.sim().nodes()) {
        trial.work(Duration.ofSeconds(5));
        trial.restartDuringOperation(node.id());
        trial.recover();
      }
    }
  },

  /**
   * On each node, 2,000 callbacks take a minute of virtual time each. The simulator has one thread,
   * so this delays the following callbacks but cannot exhaust a thread pool.
   */
  BLOCKED {
    @Override
    void drive(Trial trial, Cluster cluster) {
      Simulation sim = cluster.sim();
      for (SimNode<?> node : sim.nodes()) {
        Executor callbacks = node.environment().callbackExecutor();
        Runnable blocking = () -> sim.takeTime(Duration.ofMinutes(1));
        for (int i = 1; i <= 2_000; i++) {
          sim.at(Duration.ofMillis(10L * i), () -> callbacks.execute(blocking));
        }
      }
      trial.work(Duration.ofSeconds(25));
    }
  },

  /** Writes use 80 % of the links between three regions, which stall for a second. */
  BUSY {
    @Override
    void arrange(Cluster cluster) {
      FAR.arrange(cluster);
    }

    @Override
    void drive(Trial trial, Cluster cluster) {
      trial.underLoad(Load::busy);
    }
  },

  /** For a minute, writes ask for three times the capacity of those links. */
  OVERLOADED {
    @Override
    void arrange(Cluster cluster) {
      FAR.arrange(cluster);
    }

    @Override
    void drive(Trial trial, Cluster cluster) {
      trial.underLoad(Load::overloaded);
    }
  },

  /**
   * Round trips of 150 ms at 100 Mbit/s. The simulator loses whole messages: 7 %, for 1 % of
   * packets.
   */
  LOSSY {
    @Override
    void arrange(Cluster cluster) {
      SimNetwork network = cluster.sim().network();
      List<NodeId> nodes = new ArrayList<>(cluster.members());
      nodes.add(Cluster.CLIENT);
      for (int i = 0; i < nodes.size(); i++) {
        network.zone("zone" + i, nodes.get(i));
        for (int other = 0; other < i; other++) {
          network.roundTrip("zone" + i, "zone" + other, Duration.ofMillis(150));
        }
      }
      network.bandwidth(NARROW_BITS_PER_SECOND);
    }

    @Override
    void drive(Trial trial, Cluster cluster) {
      SimNetwork network = cluster.sim().network();
      cluster.fault();
      network.options(network.options().withLoss(0.07));
      trial.work(Duration.ofSeconds(20));
      trial.measureTransfer(NARROW_BITS_PER_SECOND, 1 / 3.0);
    }
  };

  /** The conditions that set up the network themselves, and are combined with no other. */
  static final Set<Condition> OF_LOAD = Set.of(BUSY, OVERLOADED, LOSSY);

  /** The longest round trip between two members under {@link #FAR}. */
  static final Duration MEMBER_TRIP = Duration.ofMillis(250);

  static final Duration CLIENT_TRIP = Duration.ofMillis(500);
  static final long NARROW_BITS_PER_SECOND = 100_000_000;
  static final long SMALL_DISK_BYTES = 128L << 20;

  /** Returns whether the condition can be expressed for {@code workload}. */
  boolean appliesTo(Workload workload) {
    return true;
  }

  SimulationOptions adjust(SimulationOptions options) {
    return options;
  }

  /** Prepares the cluster before its nodes start. */
  void arrange(Cluster cluster) {}

  /** Drives the workload through the condition, and leaves all nodes running. */
  abstract void drive(Trial trial, Cluster cluster);

  /** The name in the table and on the command line. */
  String label() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}
