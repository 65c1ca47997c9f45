package io.quorate.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class BusNameAllocatorTest {
  @Test
  void buses_of_one_name_have_threads_of_their_own() {
    BusNameAllocator names = new BusNameAllocator();

    assertThat(names.take("kafka")).isEqualTo("kafka");
    assertThat(names.take("kafka-2")).isEqualTo("kafka-2");
    assertThat(names.take("kafka")).isEqualTo("kafka-3");
    names.release("kafka");
    assertThat(names.take("kafka")).isEqualTo("kafka");
  }

  @Test
  void the_lowest_free_number_is_reused() {
    ExecutorNumberPool numbers = new ExecutorNumberPool();

    assertThat(numbers.take()).isZero();
    assertThat(numbers.take()).isEqualTo(1);
    numbers.release(0);
    assertThat(numbers.take()).isZero();
    assertThat(numbers.take()).isEqualTo(2);
  }
}
