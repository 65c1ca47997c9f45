package io.quorate.consensus.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Spec;
import io.quorate.core.maintenance.StoreDefinition;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;

class StoreDefinitionTest {
  @Test
  void the_stored_form_never_changes() {
    Spec spec = Spec.of(Spec.Data.LOCAL).withDirectories("d").withValues("v");
    byte[] golden = HexFormat.of().parseHex("010000010164010176016f0107");

    assertThat(new StoreDefinition(spec, "o", new byte[] {7}).encode()).isEqualTo(golden);
    assertThat(StoreDefinition.decode(golden).encode()).isEqualTo(golden);
  }

  @Test
  void the_stored_options_of_a_sharded_store_never_change() {
    StoreDefinition definition =
        ShardedStoreProvider.definition(ComponentId.parse("sharded/s"), ShardOptions.forNodes(3));

    assertThat(HexFormat.of().formatHex(definition.options())).isEqualTo("01000000080300");
  }
}
