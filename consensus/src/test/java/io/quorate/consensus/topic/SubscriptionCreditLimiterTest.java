package io.quorate.consensus.topic;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Subscribe;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class SubscriptionCreditLimiterTest {
  private static Subscribe wish(long number, int credits) {
    return new Subscribe(
        "s", number, TopicPattern.of("t"), Optional.empty(), StartPosition.EARLIEST, credits);
  }

  @Test
  void subscribers_of_large_messages_have_as_many_as_fit_the_heap() {
    SubscriptionCreditLimiter credits = new SubscriptionCreditLimiter(3_000_000);

    assertThat(credits.fit(wish(1, 256), 200)).isEqualTo(wish(1, 256));
    assertThat(credits.fit(wish(2, 256), 1_000_000)).isEqualTo(wish(2, 3));
    assertThat(credits.fit(wish(3, 256), 9_000_000)).isEqualTo(wish(3, 1));
  }

  @Test
  void a_repeated_subscription_is_the_same_even_if_messages_have_another_size() {
    SubscriptionCreditLimiter credits = new SubscriptionCreditLimiter(3_000_000);
    credits.fit(wish(1, 256), 1_000_000);

    assertThat(credits.fit(wish(1, 256), 200)).isEqualTo(wish(1, 3));
  }
}
