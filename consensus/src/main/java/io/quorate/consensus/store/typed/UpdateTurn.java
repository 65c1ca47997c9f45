package io.quorate.consensus.store.typed;

import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.access.StoreAccess;
import io.quorate.consensus.store.access.StoreService;
import io.quorate.consensus.store.state.KeyFilter;
import io.quorate.consensus.store.state.TurnRequest;
import io.quorate.core.Registration;
import io.quorate.core.codec.ByteWriter;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Lets the processes that update a key take turns at the leader. The leader's own attempts are the
 * shortest, and would otherwise always win. A turn only prevents conflicts: safety never depends on
 * it.
 */
public final class UpdateTurn {
  /** Follows a key in the name of its line, which must never have a value. */
  private static final long LINE_SUFFIX = 0x00FF_7570_6461_7465L;

  private static volatile Function<ConsistentStore<?, ?>, StoreAccess> accessOf;

  private UpdateTurn() {}

  /** Called once by {@link ConsistentStore}, whose access is not public. */
  public static void register(Function<ConsistentStore<?, ?>, StoreAccess> access) {
    accessOf = access;
  }

  /**
   * Waits for the turn at the encoded {@code key}. Completes without one if no leader answers.
   *
   * @return ends the turn; never fails
   */
  public static CompletableFuture<Registration> await(ConsistentStore<?, ?> store, byte[] key) {
    StoreAccess access = accessOf.apply(store);
    byte[] line = new ByteWriter().bytes(key).int64(LINE_SUFFIX).toByteArray();
    long id = StoreService.of(access.environment()).newCallerId();
    TurnRequest turn = new TurnRequest(new KeyFilter(line, true), 1, 1, id, 0, true);
    return access.turn(turn).thenApply(reply -> () -> access.decline(turn));
  }
}
