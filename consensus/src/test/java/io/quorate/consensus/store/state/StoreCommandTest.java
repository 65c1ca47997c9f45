package io.quorate.consensus.store.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.codec.ByteWriter;
import java.util.List;
import org.junit.jupiter.api.Test;

class StoreCommandTest {
  @Test
  void large_values_fill_their_array_exactly_so_that_they_are_copied_once() {
    StoreMutation put = new StoreMutation(new byte[16], new byte[100_000], 0);
    StoreMutation expiring = new StoreMutation(new byte[200], new byte[20_000], 5_000);
    StoreMutation delete = new StoreMutation(new byte[1], null, 0);

    for (StoreCommand command :
        List.of(
            new StoreCommand(List.of(), List.of(put), List.of()),
            new StoreCommand(List.of(), List.of(put, delete), List.of(expiring), 1_000))) {
      ByteWriter out = new ByteWriter();
      StoreCommand.CODEC.write(out, command);

      assertThat(out.array().length).isEqualTo(out.size());
    }
  }
}
