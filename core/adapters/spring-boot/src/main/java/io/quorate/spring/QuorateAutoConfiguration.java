package io.quorate.spring;

import io.micrometer.core.instrument.MeterRegistry;
import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.assembly.ClusterAssembler;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.coordination.NodeList;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.consensus.topic.TopicsOptions;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.Metrics;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.TlsOptions;
import io.quorate.micrometer.MicrometerMetrics;
import io.quorate.micrometer.ResilienceMeters;
import io.quorate.resilience.BreakerRegistry;
import io.quorate.resilience.CircuitBreakerOptions;
import io.quorate.resilience.Measured;
import io.quorate.resilience.StaleCache;
import io.quorate.resilience.balance.LoadBalancer;
import io.quorate.resilience.balance.RegionRouter;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.annotation.Role;
import org.springframework.core.env.PropertyResolver;
import org.springframework.core.type.AnnotatedTypeMetadata;

/**
 * A node of a cluster as Spring beans. The node starts when a bean is first needed, so an
 * application that only uses breakers has none. The application can replace most beans. Spring
 * closes them after the web server, and the stores before the node.
 *
 * <p>The application cannot replace {@code Cluster}, {@code QuorateGuards} and {@code
 * QuorateTopics}. A {@code TopicsOptions} bean changes the settings of the {@code MessageBus}.
 * Components of the application track the members with {@code NodeList.follow} and {@code listen},
 * and their Raft groups with {@code Cluster.follow}. An initial member with an empty disk waits for
 * a majority of {@code quorate.members}, since the others may have the cluster's data. Environment
 * variables and system properties are exempt from the check for unknown settings.
 *
 * <p>Lazy initialization is turned off for beans of the library's types, and for beans that receive
 * {@code MessageBus}, {@code Coordination}, {@code Cluster} or {@code NodeList} in a field, a
 * constructor or a bean method. With declared topics, that includes bean methods that return an
 * interface.
 *
 * <p>The health indicator {@code quorate} is {@code DOWN} if a store has failed. It is {@code
 * OUT_OF_SERVICE} while a component does not serve or has no quorum, or the node waits for a
 * stalled training job. Open breakers do not change its status, and {@code
 * management.health.quorate.enabled=false} removes it. Metrics cover the library and every guard,
 * breaker, limit, cache or balancer bean. The node depends on the meter registry, so a {@code
 * MeterFilter} or a customizer must not depend on the node. To tag metrics with the node's name,
 * set {@code management.metrics.tags.node} to the value of {@code quorate.node}.
 *
 * <p>Shutdown has five steps. First, annotated listeners finish their deliveries, within {@code
 * spring.lifecycle.timeout-per-shutdown-phase}, and the web server stops. Second, the hooks of
 * {@code Environment.onClose} and running daily jobs finish, before Spring stops clients such as
 * connection factories. Third, Spring destroys the beans that use the node, and executors that are
 * newer than the node; their destroy methods may still take locks and acknowledge messages. Fourth,
 * deliveries and work under locks finish. Steps two to four share 30 s. Fifth, stores and all other
 * beans close, and the node last.
 *
 * <p>A bean that was created before the node, and looks a store up later, is destroyed in the fifth
 * step. Work under a lock that runs until such a bean stops it must also watch {@code isHeld()}, or
 * closing takes 30 s. A configuration that uses the node and has a destroy method closes early,
 * together with the pools that it declares.
 */
@AutoConfiguration(
    afterName = {
      "org.springframework.boot.autoconfigure.aop.AopAutoConfiguration",
      "org.springframework.boot.micrometer.metrics.autoconfigure.CompositeMeterRegistryAutoConfiguration"
    })
@EnableConfigurationProperties({
  QuorateProperties.class,
  ClusterProperties.class,
  ZoneProperties.class,
  CallProperties.class,
  AccessProperties.class
})
@Import(GuardAdvisor.Registrar.class)
public class QuorateAutoConfiguration {
  @Bean
  static SettingsChecker quorateSettingsChecker() {
    return new SettingsChecker();
  }

  /** Metrics without Micrometer. */
  @Bean
  @ConditionalOnMissingBean(Metrics.class)
  Metrics quorateMetrics() {
    return new MetricsRegistry();
  }

  /** The node's environment. */
  @Bean
  @Lazy
  @ConditionalOnMissingBean
  Environment quorateEnvironment(
      QuorateProperties properties,
      ZoneProperties zones,
      CallProperties calls,
      AccessProperties access,
      Metrics metrics,
      NodeAdminHolder admin,
      QuorateShutdown shutdown) {
    NodeId self = properties.self(QuorateAutoConfiguration::hostName);
    EnvironmentOptions options =
        EnvironmentOptions.of(self, properties.cluster())
            .withDataDirectory(Path.of(properties.directory()))
            .withListen(properties.listen(self))
            .withNonBlockingCalls(calls.nonBlockingCalls())
            .withMetrics(metrics);
    if (properties.listen() == null
        && options.transport().listen().equals(properties.addresses().get(self))) {
      // The transport then accepts a literal address that is translated to this machine.
      options =
          options.withTransport(
              options.transport().withAdvertise(options.transport().listen().host()));
    }
    if (properties.insecure()) {
      options = options.insecure();
    } else if (properties.tls() != null) {
      QuorateProperties.Tls tls = properties.tls();
      options =
          options.withTls(TlsOptions.of(tls.certificates(), tls.privateKey(), tls.authorities()));
    }
    if (!properties.addresses().isEmpty()) {
      // Nodes that these settings do not name yet announce themselves.
      options = options.withPeers(List.copyOf(properties.addresses().values()));
    }
    Environment node = Environment.real(access.applyTo(zones.applyTo(options)));
    access.allowOperators(node);
    admin.started(node);
    shutdown.noteNode();
    properties
        .addresses()
        .forEach((member, address) -> {
          if (!member.equals(self)) {
            node.transport().setPeer(member, address);
          }
        });
    return node;
  }

  /** The Raft groups of this node. */
  @Bean
  @Lazy
  @ConditionalOnMissingBean
  Raft quorateRaft(Environment quorateEnvironment, ZoneProperties zones) {
    return zones.openRaft(quorateEnvironment);
  }

  @Bean
  @Lazy
  MemberSettingsReconciler quorateMembers(
      Raft raft,
      QuorateProperties properties,
      ClusterProperties settings,
      AccessProperties access,
      ListableBeanFactory beans,
      NodeAdminHolder admin,
      QuorateShutdown shutdown) {
    // The application may have declared an Environment of its own.
    access.allowOperators(raft.environment());
    if (!shutdown.ownsNode() && access.isIgnoredBy(raft.environment())) {
      throw new IllegalArgumentException(
          "quorate.rights cannot apply to your own Environment bean; pass "
              + access.rights()
              + " to its EnvironmentOptions.withRights");
    }
    SortedSet<NodeId> members = new TreeSet<>(properties.addresses().keySet());
    if (members.isEmpty()) {
      members.add(raft.self());
    }

    Optional<Coordination> given = applicationsCoordination(raft, beans);
    Coordination coordination =
        given.orElseGet(() -> Coordination.openOrShare(raft, settings.stores()));
    Optional<Address> own = Optional.ofNullable(properties.addresses().get(raft.self()));
    Cluster cluster =
        ClusterAssembler.open(raft, coordination, settings.options(raft, members, own));
    new FormerStoreCheck(cluster).install(raft.environment());
    admin.started(raft.environment());
    shutdown.noteCluster(cluster);
    return new MemberSettingsReconciler(cluster, members, given.isEmpty(), shutdown::finishWork);
  }

  /** The application's own bean, if that has opened the group on this node. */
  private static Optional<Coordination> applicationsCoordination(
      Raft raft, ListableBeanFactory beans) {
    if (beans.containsBean("quorateCoordination")) {
      return Optional.empty();
    }
    return beans.getBeanProvider(Coordination.class).stream()
        .filter(bean -> bean.all().environment().equals(raft.environment()) && isMember(bean))
        .findFirst();
  }

  private static boolean isMember(Coordination coordination) {
    try {
      return coordination.node() != null;
    } catch (IllegalStateException remote) {
      return false;
    }
  }

  /** The entry point, for sharded stores and for Raft groups of the application. */
  @Bean(destroyMethod = "")
  @Lazy
  Cluster quorateCluster(MemberSettingsReconciler members) {
    return members.cluster();
  }

  /**
   * Topics replicated on all members, with the application's {@link TopicsOptions} if it has any.
   */
  @Bean(destroyMethod = "")
  @Lazy
  @ConditionalOnMissingBean(MessageBus.class)
  ReplicatedTopics quorateTopics(
      MemberSettingsReconciler members, ObjectProvider<TopicsOptions> options) {
    return members.topics(options.getIfAvailable(TopicsOptions::defaults));
  }

  /** Locks, semaphores, counters, limits, daily jobs and elections that all members share. */
  @Bean(destroyMethod = "")
  @Lazy
  @ConditionalOnMissingBean
  Coordination quorateCoordination(MemberSettingsReconciler members) {
    return members.cluster().coordination();
  }

  /** The membership, for components of the application. It closes with its coordination. */
  @Bean(destroyMethod = "")
  @Lazy
  @ConditionalOnMissingBean
  NodeList quorateNodes(Coordination coordination) {
    return coordination.nodes();
  }

  @Bean
  static EagerBeanFilter quorateEagerBeans(
      ConfigurableListableBeanFactory beans, ApplicationContext context) {
    return new EagerBeanFilter(beans, !TopicDeclaration.bind(context.getEnvironment()).isEmpty());
  }

  @Bean
  QuorateShutdown quorateShutdown(ApplicationContext context) {
    return new QuorateShutdown(context);
  }

  /** A child context shares the node of its parent. */
  @Bean
  @ConditionalOnMissingBean
  NodeAdminHolder quorateNodeAdmin() {
    return new NodeAdminHolder();
  }

  /** One breaker for each name. */
  @Bean
  @ConditionalOnMissingBean
  BreakerRegistry quorateBreakers() {
    return BreakerRegistry.create(CircuitBreakerOptions.defaults());
  }

  /** Load balancers over the replicas in the properties. */
  @Bean
  @ConditionalOnMissingBean
  QuorateBalancers quorateBalancers(QuorateProperties properties) {
    return new QuorateBalancers(properties.balancers());
  }

  /** The guards in the properties. */
  @Bean
  QuorateGuards quorateGuards(ApplicationContext context) {
    return new QuorateGuards(context.getEnvironment());
  }

  /** The topics in the properties. Without any, it starts no node. */
  @Bean(QuorateTopics.BEAN)
  QuorateTopics quorateDeclaredTopics(
      ApplicationContext context, ConfigurableListableBeanFactory beans) {
    return new QuorateTopics(context.getEnvironment(), beans);
  }

  @Bean
  TopicLifecycle quorateTopicLifecycle(
      QuorateTopics topics,
      NodeAdminHolder admin,
      ApplicationContext context,
      ConfigurableListableBeanFactory beans) {
    return new TopicLifecycle(topics, admin, beans, context.getEnvironment());
  }

  @Bean
  TopicListeners quorateTopicListeners(TopicLifecycle lifecycle) {
    return new TopicListeners(lifecycle);
  }

  @Bean
  @Role(BeanDefinition.ROLE_INFRASTRUCTURE)
  static GuardedMethodRegistry quorateGuardedMethods(ListableBeanFactory beans) {
    return new GuardedMethodRegistry(beans);
  }

  @Bean
  @Role(BeanDefinition.ROLE_INFRASTRUCTURE)
  static GuardBeanConnector quorateGuardConnector(ListableBeanFactory beans) {
    return new GuardBeanConnector(beans);
  }

  /** Publishes the node's readiness and liveness. */
  @Bean
  QuorateReadiness quorateReadiness(
      NodeAdminHolder admin,
      ClusterProperties settings,
      TopicLifecycle topics,
      ApplicationEventPublisher events) {
    return new QuorateReadiness(admin, settings.readyWithoutQuorum(), topics, events);
  }

  private static String hostName() {
    String pod = System.getenv("HOSTNAME");
    if (pod != null && !pod.isBlank()) {
      return pod;
    }
    try {
      return InetAddress.getLocalHost().getHostName();
    } catch (UnknownHostException e) {
      throw new IllegalStateException("quorate.node must be given: this host has no name", e);
    }
  }

  /** Publishes metrics to the application's registry. */
  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(MeterRegistry.class)
  @ConditionalOnBean(MeterRegistry.class)
  static class Meters {
    @Bean
    @ConditionalOnMissingBean(Metrics.class)
    MicrometerMetrics quorateMicrometerMetrics(MeterRegistry registry) {
      return new MicrometerMetrics(registry);
    }

    @Bean
    ResilienceMeters quorateResilienceMeters(
        ListableBeanFactory beans, QuorateBalancers balancers, QuorateGuards guards) {
      List<Measured> parts = new ArrayList<>(beansOf(Measured.class, beans).values());
      guards.all().stream().filter(guard -> !parts.contains(guard)).forEach(parts::add);
      balancers.all().forEach((name, balancer) -> parts.add(balancer.measuredAs(name)));
      beansOf(LoadBalancer.class, beans)
          .forEach((name, bean) -> {
            if (!bean.equals(balancers.all().get(name))) {
              parts.add(((LoadBalancer<?>) bean).measuredAs(name));
            }
          });
      beansOf(RegionRouter.class, beans)
          .forEach((name, bean) -> parts.add(((RegionRouter<?>) bean).measuredAs(name)));
      beansOf(StaleCache.class, beans)
          .forEach((name, bean) -> parts.add(((StaleCache<?, ?>) bean).measuredAs(name)));
      return new ResilienceMeters(parts);
    }

    /** Only singletons: a bean of a request does not exist yet, and a prototype would be unused. */
    private static <T> Map<String, T> beansOf(Class<T> type, ListableBeanFactory beans) {
      return beans.getBeansOfType(type, false, true);
    }
  }

  /** Spring Boot's own condition for this is in different packages in versions 3 and 4. */
  static final class HealthEnabled implements Condition {
    @Override
    public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
      PropertyResolver settings = context.getEnvironment();
      Boolean own = settings.getProperty("management.health.quorate.enabled", Boolean.class);
      return own != null
          ? own
          : settings.getProperty("management.health.defaults.enabled", Boolean.class, true);
    }
  }

  /** The endpoints with the reports of all nodes, and with the breakers. */
  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(org.springframework.boot.actuate.endpoint.annotation.Endpoint.class)
  static class Reports {
    @Bean
    QuorateEndpoint quorateEndpoint(NodeAdminHolder admin) {
      return new QuorateEndpoint(admin);
    }

    @Bean
    QuorateBreakersEndpoint quorateBreakersEndpoint(
        ObjectProvider<BreakerRegistry> registries, QuorateGuards guards) {
      return new QuorateBreakersEndpoint(() -> registries.orderedStream().toList(), guards);
    }
  }

  /** The health indicator. */
  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(org.springframework.boot.health.contributor.HealthIndicator.class)
  @Conditional(HealthEnabled.class)
  static class HealthConfiguration {
    @Bean
    QuorateHealthIndicator quorateHealthIndicator(
        NodeAdminHolder admin,
        List<BreakerRegistry> breakers,
        QuorateGuards guards,
        TopicLifecycle topics) {
      return new QuorateHealthIndicator(new QuorateHealth(admin, breakers, guards, topics));
    }
  }
}
