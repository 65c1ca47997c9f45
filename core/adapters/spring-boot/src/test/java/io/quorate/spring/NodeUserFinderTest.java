package io.quorate.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import java.util.AbstractMap;
import java.util.Collection;
import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executor;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.config.MapFactoryBean;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;

class NodeUserFinderTest {
  /** Stands for a lazy map whose session has closed. */
  private static final class DetachedMap extends AbstractMap<String, String> {
    @Override
    public Set<Entry<String, String>> entrySet() {
      throw new UnsupportedOperationException("the session has closed");
    }

    @Override
    public Collection<String> values() {
      return entrySet().stream().map(Entry::getValue).toList();
    }
  }

  /** The bean has a destroy method, and its class is outside the library. */
  private static MapFactoryBean beanWith(Map<?, ?> map) {
    MapFactoryBean bean = new MapFactoryBean();
    bean.setSourceMap(map);
    return bean;
  }

  @Test
  void an_unreadable_map_in_one_bean_does_not_hide_the_other_beans() {
    try (Simulation simulation = Simulation.of(SimulationOptions.seeded(1))) {
      DefaultListableBeanFactory beans = new DefaultListableBeanFactory();
      beans.registerSingleton("node", simulation.node(NodeId.of("a"), own -> own).environment());
      beans.registerSingleton("prices", beanWith(Collections.unmodifiableMap(new DetachedMap())));
      beans.registerSingleton("workers", beanWith(Map.<String, Executor>of("mail", Runnable::run)));

      assertThat(NodeUserFinder.find(beans)).containsExactly("workers");
    }
  }
}
