package io.quorate.spring;

import org.aopalliance.aop.Advice;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.aop.Pointcut;
import org.springframework.aop.PointcutAdvisor;
import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.config.AopConfigUtils;
import org.springframework.aop.support.annotation.AnnotationMatchingPointcut;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.support.BeanDefinitionRegistry;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.context.annotation.ImportBeanDefinitionRegistrar;
import org.springframework.core.Ordered;
import org.springframework.core.env.Environment;
import org.springframework.core.type.AnnotationMetadata;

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

  @Override
  public int getOrder() {
    return orderIn(beans);
  }

  /** Returns the order that lies just outside the transactions of {@code beans}. */
  static int orderIn(BeanFactory beans) {
    int inner =
        beans.containsBean(TRANSACTIONS) && beans.getBean(TRANSACTIONS) instanceof Ordered advisor
            ? advisor.getOrder()
            : LOWEST_PRECEDENCE;
    return inner == HIGHEST_PRECEDENCE ? inner : inner - 1;
  }

  /** Adds the advisor to an application that has guards, and turns on Spring's proxies. */
  static final class Registrar implements ImportBeanDefinitionRegistrar {
    private final Environment settings;

    Registrar(Environment settings) {
      this.settings = settings;
    }

    @Override
    public void registerBeanDefinitions(AnnotationMetadata source, BeanDefinitionRegistry beans) {
      if (QuorateGuards.bind(settings).isEmpty()) {
        return;
      }
      RootBeanDefinition advisor = new RootBeanDefinition(GuardAdvisor.class);
      advisor.setRole(BeanDefinition.ROLE_INFRASTRUCTURE);
      beans.registerBeanDefinition(BEAN, advisor);
      if (!beans.containsBeanDefinition(AopConfigUtils.AUTO_PROXY_CREATOR_BEAN_NAME)) {
        AopConfigUtils.registerAutoProxyCreatorIfNecessary(beans);
        if (settings.getProperty("spring.aop.proxy-target-class", Boolean.class, true)) {
          AopConfigUtils.forceAutoProxyCreatorToUseClassProxying(beans);
        }
      }
    }
  }
}
