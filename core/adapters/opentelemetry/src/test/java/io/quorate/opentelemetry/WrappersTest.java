package io.quorate.opentelemetry;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.replication.quorum.KeyValue;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Wrappers forward all methods of a bus or a store: the defaults of the interface refuse the call.
 */
class WrappersTest {
  @Test
  void every_method_is_passed_on() {
    assertThat(leftOut(MessageBus.class, TracedBus.class)).isEmpty();
    assertThat(leftOut(KeyValue.class, TracedStore.class)).isEmpty();
    assertThat(leftOut(Endpoint.class, TracedEndpoint.class)).isEmpty();
    assertThat(leftOut(Handler.class, TracedHandler.class)).isEmpty();
    assertThat(leftOut(Request.class, TracedRequest.class)).isEmpty();
    assertThat(leftOut(Subscriber.class, TracedSubscriber.class)).isEmpty();
    assertThat(leftOut(Delivery.class, TracedDelivery.class)).isEmpty();
    assertThat(leftOut(List.class, TracedBus.class)).contains("size");
  }

  private static List<String> leftOut(Class<?> type, Class<?> wrapper) {
    return Arrays.stream(type.getMethods())
        .filter(method -> !Modifier.isStatic(method.getModifiers()))
        .filter(method -> !isIn(wrapper, method))
        .map(Method::getName)
        .toList();
  }

  private static boolean isIn(Class<?> wrapper, Method method) {
    return Arrays.stream(wrapper.getDeclaredMethods())
        .anyMatch(own ->
            own.getName().equals(method.getName())
                && Arrays.equals(own.getParameterTypes(), method.getParameterTypes()));
  }
}
