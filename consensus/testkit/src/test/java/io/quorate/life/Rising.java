package io.quorate.life;

import java.util.ArrayList;
import java.util.List;

/** Numbers that must exceed every number that was returned before they were requested. */
final class Rising {
  private final Life life;
  private final String name;

  /** Whether a named loss takes its numbers along, so that they may be used again. */
  private final boolean losable;

  private final List<Issued> issued = new ArrayList<>();

  private record Issued(long number, long beganNanos, long returnedNanos) {}

  Rising(Life life, String name, boolean losable) {
    this.life = life;
    this.name = name;
    this.losable = losable;
  }

  void returned(long number, long beganNanos) {
    long nowNanos = life.simulation().nowNanos();
    for (Issued earlier : issued) {
      if (earlier.returnedNanos() < beganNanos
          && earlier.number() >= number
          && (!losable
              || life.owes(Durability.MAJORITY, earlier.beganNanos(), earlier.returnedNanos())
                  && life.owes(Durability.MAJORITY, beganNanos, nowNanos))) {
        life.fail(Check.ORDER, name + " went back from " + earlier.number() + " to " + number);
      }
    }
    issued.add(new Issued(number, beganNanos, nowNanos));
  }
}
