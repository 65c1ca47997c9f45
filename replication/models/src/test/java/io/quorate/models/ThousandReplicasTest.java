package io.quorate.models;

import org.junit.jupiter.api.Tag;

/** The tests of a fleet, at the size that the manual states. */
@Tag("campaign")
class ThousandReplicasTest extends FleetTest {
  @Override
  int size() {
    return 1_000;
  }
}
