package io.quorate.spring;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.OwnedComponents;
import java.util.Arrays;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.context.ApplicationContext;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.EventListener;

/**
 * Fits the closing of the node into that of Spring. Hooks and jobs finish after the web server has
 * stopped, before any client stops. Spring then destroys the application's beans that use the node,
 * waits for deliveries and locked work, and only then destroys the stores and all other beans.
 */
final class QuorateShutdown implements SmartLifecycle {
  /** Just below the phases of the web server. Higher phases stop first. */
  private static final int PHASE = DEFAULT_PHASE - 4_096;

  /** The name of the step that waits for running work, among Spring's disposable beans. */
  private static final String RUNNING_WORK = "quorateRunningWork";

  private final ApplicationContext context;
  private volatile boolean running;
  private volatile boolean closing;
  private volatile boolean ownsNode;

  /** Null until the application needs the cluster. */
  private volatile Cluster cluster;

  QuorateShutdown(ApplicationContext context) {
    this.context = context;
  }

  /** Records that this context has started the node; a child context shares that of its parent. */
  void noteNode() {
    ownsNode = true;
  }

  boolean ownsNode() {
    return ownsNode;
  }

  void noteCluster(Cluster opened) {
    cluster = opened;
  }

  @EventListener
  void onClosed(ContextClosedEvent event) {
    closing |= event.getApplicationContext().equals(context);
  }

  @Override
  public void start() {
    running = true;
  }

  /** A context that only pauses keeps its jobs. */
  @Override
  public void stop() {
    running = false;
    if (closing && ownsNode && cluster != null) {
      cluster.drain();
      if (context.getAutowireCapableBeanFactory() instanceof DefaultListableBeanFactory beans) {
        // Spring destroys the newest disposable bean first.
        beans.registerDisposableBean(
            RUNNING_WORK,
            () -> {
              NodeUserFinder.find(beans).forEach(user -> destroy(beans, user));
              finishWork();
            });
      }
    }
  }

  /** Destroys a bean after its dependents, but keeps the stores that a configuration declares. */
  private static void destroy(DefaultListableBeanFactory beans, String name) {
    Object bean = NodeUserFinder.target(beans, name);
    if (bean == null) {
      // It depended on a bean that was destroyed earlier.
      return;
    }
    if (Arrays.stream(beans.getDependentBeans(name))
        .noneMatch(dependent -> NodeUserFinder.isDeclaredBy(beans, name, dependent))) {
      beans.destroySingleton(name);
      return;
    }
    for (String dependent : beans.getDependentBeans(name)) {
      if (NodeUserFinder.needsDestruction(beans, dependent)) {
        beans.destroySingleton(dependent);
      }
    }
    beans.destroyBean(name, bean);
    // Keeps Spring from calling the destroy methods again.
    beans.registerDisposableBean(name, () -> {});
  }

  /** Lets deliveries and work under locks finish, while the topics, locks and stores are open. */
  void finishWork() {
    if (ownsNode) {
      OwnedComponents.of(cluster.environment())
          .endUpTo(ClosingStage.LOCKED_WORK, OwnedComponents.WORK_NANOS, cluster.environment());
    }
  }

  @Override
  public boolean isRunning() {
    return running;
  }

  @Override
  public int getPhase() {
    return PHASE;
  }
}
