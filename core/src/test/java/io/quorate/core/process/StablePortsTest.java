package io.quorate.core.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class StablePortsTest {
  @Test
  void a_port_is_not_handed_out_again_before_its_owner_listens() {
    assertThat(IntStream.range(0, 300).map(i -> StablePorts.free(1)[0])).doesNotHaveDuplicates();
  }
}
