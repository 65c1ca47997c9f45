package io.quorate.examples.platform;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;

/** Which faults come in which order and whom they meet: all by the seed. */
final class FaultSchedule {
  private FaultSchedule() {}

  /** One fault of each kind. */
  static List<Fault> of(long seed, Platform platform, Ledger ledger) {
    Random random = new Random(seed);
    List<Fault> faults = new ArrayList<>();
    for (ReplicaFault.Kind kind : ReplicaFault.Kind.values()) {
      faults.add(new ReplicaFault(kind, one(platform.nodes(), random), platform));
    }
    faults.add(new NodeKillFault(Optional.of(one(platform.nodes(), random)), platform, ledger));
    faults.add(new RegionCut(one(Platform.REGIONS, random), platform));
    faults.add(new NodeKillFault(Optional.empty(), platform, ledger));
    faults.add(new FileCorrupted(one(platform.nodes(), random), platform, random));
    faults.add(new BadModelFault(platform));
    Collections.shuffle(faults, random);
    return faults;
  }

  private static <T> T one(List<T> all, Random random) {
    return all.get(random.nextInt(all.size()));
  }
}
