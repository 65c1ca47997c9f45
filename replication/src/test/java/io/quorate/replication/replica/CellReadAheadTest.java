package io.quorate.replication.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.replication.Tag;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CellReadAheadTest {
  private static final List<Key> KEYS =
      IntStream.range(0, 8).mapToObj(i -> new Key(new byte[] {(byte) i})).toList();

  @ParameterizedTest
  @CsvSource({"10000,8", "1000000,1"})
  void a_successor_reads_small_cells_at_once_and_large_ones_singly(int valueBytes, int reads) {
    Cell cell = Cell.value(new Tag(5, NodeId.of("a"), 1), 0, new byte[valueBytes]);
    List<Key> begun = new ArrayList<>();
    CellReadAhead first =
        new CellReadAhead(key -> {
          begun.add(key);
          return CompletableFuture.completedFuture(Optional.of(cell));
        });
    KEYS.forEach(key -> first.read(key, List.of()));
    begun.clear();

    first.successor().read(KEYS.get(0), KEYS.subList(1, KEYS.size()));

    assertThat(begun).hasSize(reads);
  }
}
