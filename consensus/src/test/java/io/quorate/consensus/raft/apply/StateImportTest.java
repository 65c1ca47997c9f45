package io.quorate.consensus.raft.apply;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.StateMachine;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.Simulation;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.HexFormat;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class StateImportTest implements StateMachine<String, String> {
  private static final NodeId NODE = NodeId.of("a");
  private static final Applied AT = new Applied(1, 1, 0);

  private final Simulation simulation = Simulation.seeded(1);
  private final Storage storage = simulation.environment(NODE).storage();
  private final StateImport imported = new StateImport(this, storage, "");
  private String state = "old";

  @Override
  public String apply(Applied at, String command) {
    return state;
  }

  @Override
  public Frozen freeze() {
    byte[] bytes = Codec.STRING.encode(state);
    return out -> out.write(bytes);
  }

  @Override
  public void restore(InputStream in) throws IOException {
    state = Codec.STRING.decode(in.readAllBytes());
  }

  @AfterEach
  void close() {
    simulation.close();
  }

  private Optional<String> take(long id, long number, boolean last, String text) {
    return imported.take(
        new ByteReader(StateImport.piece(id, number, last, Codec.STRING.encode(text)).payload()),
        AT);
  }

  @Test
  void a_piece_has_pinned_bytes() {
    assertThat(HexFormat.of().formatHex(StateImport.piece(2, 3, true, new byte[] {9}).payload()))
        .isEqualTo("010000000000000002030109");
  }

  @Test
  void the_pieces_of_two_imports_never_mix() {
    take(1, 0, false, "a");
    take(2, 0, false, "b");

    assertThat(take(1, 1, true, "c")).isPresent();
    assertThat(state).isEqualTo("old");
    assertThat(take(2, 1, true, "d")).isEmpty();
    assertThat(state).isEqualTo("bd");
  }

  @Test
  void an_abandoned_import_stops_preventing_snapshots() {
    take(1, 0, false, "a");
    assertThat(imported.isInProgress()).isTrue();

    imported.timePassed(Duration.ofMinutes(6).toMillis());

    assertThat(imported.isInProgress()).isFalse();
    assertThat(take(1, 1, true, "b")).isPresent();
  }

  @Test
  void the_pieces_wait_in_a_file_until_the_last_one() {
    take(1, 0, false, "a");
    assertThat(storage.list("")).containsExactly("archived.tmp");

    take(1, 1, true, "b");
    assertThat(storage.list("")).isEmpty();
  }

  @Test
  void a_damaged_file_stops_the_replica_before_its_state_changes() {
    take(1, 0, false, "a");
    storage.replace("archived.tmp", Codec.STRING.encode("x"));

    assertThatThrownBy(() -> take(1, 1, true, "b")).hasCauseInstanceOf(CorruptionException.class);
    assertThat(state).isEqualTo("old");
  }

  @Test
  void a_replica_with_a_full_disk_reaches_the_same_state() {
    take(1, 0, false, "a");
    simulation.node(NODE).disk().freeBytes(0);

    assertThat(take(1, 1, true, "b".repeat(10_000))).isEmpty();
    assertThat(state).isEqualTo("a" + "b".repeat(10_000));
  }
}
