package io.quorate.consensus.raft.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.StateMachine;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.Codec;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.HexFormat;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class StateImportTest implements StateMachine<String, String> {
  private static final Applied AT = new Applied(1, 1, 0);

  private final StateImport imported = new StateImport(this);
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
}
