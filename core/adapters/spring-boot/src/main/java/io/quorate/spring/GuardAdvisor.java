package io.quorate.spring;

import io.quorate.resilience.Guard;
import org.aopalliance.aop.Advice;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.aop.Pointcut;
import org.springframework.aop.PointcutAdvisor;
import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.config.AopConfigUtils;
import org.springframework.aop.support.annotation.AnnotationMatchingPointcut;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.support.BeanDefinitionRegistry;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.context.annotation.ImportBeanDefinitionRegistrar;
import org.springframework.core.Ordered;
import org.springframework.core.env.Environment;
import org.springframework.core.type.AnnotationMetadata;
import org.springframework.util.ClassUtils;

/**
 * Intercepts {@link Guarded} methods in Spring's proxies. The guard lies outside the transaction,
 * so that each retry gets a new one. With the usual order of transactions, it lies inside Spring
 * Security's checks.
 */
final class GuardAdvisor implements PointcutAdvisor, MethodInterceptor, Ordered {
  static final String BEAN = "quorateGuardAdvisor";

  private static final String TRANSACTIONS =
      "org.springframework.transaction.config.internalTransactionAdvisor";

  private final Pointcut pointcut = new AnnotationMatchingPointcut(null, Guarded.class, true);
  private final GuardedMethodRegistry methods;
  private final BeanFactory beans;

  GuardAdvisor(GuardedMethodRegistry methods, BeanFactory beans) {
    this.methods = methods;
    this.beans = beans;
  }

  @Override
  public Object invoke(MethodInvocation call) throws Exception {
    return methods
        .get(call.getMethod(), call.getThis().getClass())
        .invoke((ProxyMethodInvocation) call);
  }

  @Override
  public Pointcut getPointcut() {
    return pointcut;
  }

  @Override
  public Advice getAdvice() {
    return this;
  }

  /** Returns the order that lies just outside the transactions. */
  @Override
  public int getOrder() {
    int inner =
        beans.containsBean(TRANSACTIONS) && beans.getBean(TRANSACTIONS) instanceof Ordered advisor
            ? advisor.getOrder()
            : LOWEST_PRECEDENCE;
    return inner == HIGHEST_PRECEDENCE ? inner : inner - 1;
  }

  /** Adds the advisor to an application that has guards, and turns on Spring's proxies. */
  static final class Registrar implements ImportBeanDefinitionRegistrar {
    private static final String TRANSACTION_MANAGER =
        "org.springframework.transaction.ConfigurableTransactionManager";

    private final Environment settings;

    Registrar(Environment settings) {
      this.settings = settings;
    }

    @Override
    public void registerBeanDefinitions(AnnotationMetadata source, BeanDefinitionRegistry beans) {
      boolean hasGuardBean =
          beans instanceof ListableBeanFactory declared
              && declared.getBeanNamesForType(Guard.class, true, false).length > 0;
      if (QuorateGuards.bind(settings).isEmpty() && !hasGuardBean) {
        return;
      }
      register(beans, BEAN, GuardAdvisor.class);
      register(beans, "quorateProxyAdviceArranger", ProxyAdviceArranger.class);
      if (ClassUtils.isPresent(TRANSACTION_MANAGER, Registrar.class.getClassLoader())) {
        register(beans, "quorateLateCommitBlocker", LateCommitBlocker.class);
      }
      if (!beans.containsBeanDefinition(AopConfigUtils.AUTO_PROXY_CREATOR_BEAN_NAME)) {
        AopConfigUtils.registerAutoProxyCreatorIfNecessary(beans);
        if (settings.getProperty("spring.aop.proxy-target-class", Boolean.class, true)) {
          AopConfigUtils.forceAutoProxyCreatorToUseClassProxying(beans);
        }
      }
    }

    private static void register(BeanDefinitionRegistry beans, String name, Class<?> type) {
      RootBeanDefinition definition = new RootBeanDefinition(type);
      definition.setRole(BeanDefinition.ROLE_INFRASTRUCTURE);
      beans.registerBeanDefinition(name, definition);
    }
  }
}
