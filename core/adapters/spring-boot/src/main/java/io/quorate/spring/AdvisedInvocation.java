package io.quorate.spring;

import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import org.aopalliance.intercept.MethodInterceptor;
import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.framework.ReflectiveMethodInvocation;

/** An invocation on the bean of a running call, with a selection of its proxy's advice. */
final class AdvisedInvocation extends ReflectiveMethodInvocation {
  AdvisedInvocation(
      ProxyMethodInvocation running,
      Method method,
      Object[] arguments,
      List<MethodInterceptor> advice) {
    super(
        running.getProxy(),
        running.getThis(),
        method,
        arguments,
        running.getThis().getClass(),
        List.copyOf(advice));
  }

  /** Repeats {@code call} for {@code advice}, with {@code body} in place of the method. */
  static AdvisedInvocation around(
      ProxyMethodInvocation call, List<MethodInterceptor> advice, MethodInterceptor body) {
    List<MethodInterceptor> all = new ArrayList<>(advice);
    all.add(body);
    return new AdvisedInvocation(call, call.getMethod(), call.getArguments().clone(), all);
  }
}
