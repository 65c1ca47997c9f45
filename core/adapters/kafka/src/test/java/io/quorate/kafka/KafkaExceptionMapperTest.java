package io.quorate.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.RefusedException;
import org.apache.kafka.clients.producer.BufferExhaustedException;
import org.apache.kafka.common.errors.InvalidTimestampException;
import org.junit.jupiter.api.Test;

class KafkaExceptionMapperTest {
  @Test
  void a_message_that_the_producer_or_the_broker_rejects_is_refused() {
    assertThat(KafkaExceptionMapper.ofSending(new BufferExhaustedException("full")))
        .isInstanceOf(RefusedException.class);
    assertThat(KafkaExceptionMapper.ofSending(new InvalidTimestampException("too old")))
        .isInstanceOf(RefusedException.class);
  }
}
