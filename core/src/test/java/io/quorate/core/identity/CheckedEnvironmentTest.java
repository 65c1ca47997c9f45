package io.quorate.core.identity;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.transport.InMemoryNetwork;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class CheckedEnvironmentTest {
  private final Environment node =
      Environment.inMemory(EnvironmentOptions.of(NodeId.of("a"), "test"), new InMemoryNetwork());

  @AfterEach
  void close() {
    node.close();
  }

  private Environment wrapper(boolean forwardsDefaults) {
    InvocationHandler handler =
        (self, method, arguments) ->
            method.isDefault() && !forwardsDefaults
                ? InvocationHandler.invokeDefault(self, method, arguments)
                : method.invoke(node, arguments);
    Class<?>[] types = {Environment.class};
    return (Environment) Proxy.newProxyInstance(Environment.class.getClassLoader(), types, handler);
  }

  private static Environment checked(Environment environment) {
    return CheckedEnvironment.of(environment, "test", new TreeMap<>(), false);
  }

  @Test
  void a_wrapper_that_does_not_forward_the_default_methods_is_refused_with_their_names() {
    assertThatThrownBy(() -> checked(wrapper(false)))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("Environment.shared, Environment.onClose");
  }

  @Test
  void a_wrapper_that_forwards_all_methods_is_used_as_it_is() {
    Environment wrapper = wrapper(true);

    assertThat(checked(wrapper)).isSameAs(wrapper);
  }
}
