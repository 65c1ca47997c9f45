package io.quorate.consensus.raft.client;

import io.quorate.core.Environment;
import java.util.random.RandomGenerator;

/**
 * Chooses the number of the first command of each client.
 *
 * <p>Clients outlive a group that is created again. Their old session id, a position in the former
 * log, may then equal the id of another client's new session. Since the numbers of clients begin
 * far apart, no command of one client is mistaken for a repetition of another's.
 *
 * <p>Thread-safe.
 */
public final class FirstSequenceGenerator {
  /** Keeps the encoded number within six bytes. */
  private static final long BOUND = 1L << 41;

  private final RandomGenerator random;

  private FirstSequenceGenerator(Environment environment) {
    this.random = environment.random("raft-sessions");
  }

  /** Returns a random number of at least 1 for a new client in {@code environment}. */
  public static long first(Environment environment) {
    return environment
        .shared(FirstSequenceGenerator.class, () -> new FirstSequenceGenerator(environment))
        .next();
  }

  private synchronized long next() {
    return random.nextLong(1, BOUND);
  }
}
