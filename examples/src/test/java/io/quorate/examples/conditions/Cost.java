package io.quorate.examples.conditions;

import java.time.Duration;

/**
 * The time that the protocol of one operation needs.
 *
 * @param clientTrips round trips between the client and a member
 * @param memberTrips round trips between two members
 * @param local time that does not depend on the network, such as computing or a gossip interval
 */
record Cost(int clientTrips, int memberTrips, Duration local) {
  static Cost trips(int clientTrips, int memberTrips) {
    return new Cost(clientTrips, memberTrips, Duration.ZERO);
  }

  /** The longest acceptable latency: 1.5 times the round trips, and 20 ms for disks and queues. */
  Duration limit(Duration clientTrip, Duration memberTrip) {
    Duration trips =
        clientTrip.multipliedBy(clientTrips).plus(memberTrip.multipliedBy(memberTrips));
    return trips.multipliedBy(3).dividedBy(2).plus(local).plusMillis(20);
  }
}
