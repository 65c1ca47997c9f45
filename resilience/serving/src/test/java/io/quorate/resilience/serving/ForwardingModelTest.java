package io.quorate.resilience.serving;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

class ForwardingModelTest {
  private static List<String> methodsOf(Class<?> type) {
    return Arrays.stream(type.getDeclaredMethods()).map(Method::getName).sorted().toList();
  }

  @Test
  void no_method_of_a_model_falls_back_to_its_default() {
    assertThat(methodsOf(ForwardingModel.class)).isEqualTo(methodsOf(Model.class));
  }
}
