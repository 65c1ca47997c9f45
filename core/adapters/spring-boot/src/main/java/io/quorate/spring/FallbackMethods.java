package io.quorate.spring;

import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import org.aopalliance.intercept.MethodInterceptor;
import org.springframework.aop.Advisor;
import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.core.KotlinDetector;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** The overloads of the fallback of one {@link Guarded} method. Thread-safe. */
final class FallbackMethods {
  /** The fallback with the most specific exception comes first. */
  private final List<Method> methods;

  private final int parameterCount;
  private final GuardedMethodRegistry guardedMethods;

  /** The advice of each fallback that has been called. */
  private final Map<Method, List<MethodInterceptor>> advice = new ConcurrentHashMap<>();

  /**
   * Finds the methods of {@code bean} called {@code name} that can answer for {@code guarded}.
   *
   * @throws IllegalArgumentException if there is none, or if one returns a wrong type
   */
  FallbackMethods(
      Class<?> bean, Method guarded, String name, GuardedMethodRegistry guardedMethods) {
    this.guardedMethods = guardedMethods;
    parameterCount = guarded.getParameterCount();
    methods =
        Arrays.stream(
                ReflectionUtils.getUniqueDeclaredMethods(
                    bean, ReflectionUtils.USER_DECLARED_METHODS))
            .filter(method -> method.getName().equals(name) && !method.equals(guarded))
            .filter(method -> takesArguments(method, guarded, bean))
            .sorted(Comparator.comparingInt(this::specificity).reversed())
            .toList();
    if (methods.isEmpty()) {
      throw new IllegalArgumentException(
          "the bean has no fallback %s(%s), with or without an exception as a further parameter"
              .formatted(name, parameterNames(guarded)));
    }
    for (Method method : methods) {
      requireReturnType(method, guarded, bean);
      ReflectionUtils.makeAccessible(method);
    }
  }

  static String parameterNames(Method method) {
    return Arrays.stream(method.getParameterTypes())
        .map(Class::getSimpleName)
        .collect(Collectors.joining(", "));
  }

  private boolean takesArguments(Method fallback, Method guarded, Class<?> bean) {
    Class<?>[] taken = fallback.getParameterTypes();
    boolean takesFailure =
        taken.length == parameterCount + 1
            && Throwable.class.isAssignableFrom(taken[parameterCount]);
    if (taken.length != parameterCount && !takesFailure) {
      return false;
    }
    for (int i = 0; i < parameterCount; i++) {
      if (!parameterType(fallback, i, bean).equals(parameterType(guarded, i, bean))) {
        return false;
      }
    }
    return true;
  }

  private static Class<?> parameterType(Method method, int index, Class<?> bean) {
    return ResolvableType.forMethodParameter(method, index, bean).toClass();
  }

  /** The depth of the handled exception in its hierarchy; 0 for a fallback without one. */
  private int specificity(Method fallback) {
    int depth = 0;
    if (fallback.getParameterCount() > parameterCount) {
      Class<?> handled = fallback.getParameterTypes()[parameterCount];
      for (Class<?> type = handled; type != null; type = type.getSuperclass()) {
        depth++;
      }
    }
    return depth;
  }

  private static void requireReturnType(Method fallback, Method guarded, Class<?> bean) {
    ResolvableType wanted = ResolvableType.forMethodReturnType(guarded, bean);
    ResolvableType returned = ResolvableType.forMethodReturnType(fallback, bean);
    // The type variables of two generic methods cannot be compared, nor can Kotlin's variance.
    boolean fits =
        wanted.hasUnresolvableGenerics()
                || wanted.resolve() == null
                || KotlinDetector.isKotlinType(bean)
            ? ClassUtils.isAssignable(wanted.toClass(), returned.toClass())
            : wanted.isAssignableFrom(returned);
    if (!fits) {
      throw new IllegalArgumentException(
          "the fallback "
              + fallback.getName()
              + " must return "
              + wanted
              + ", returns "
              + returned);
    }
  }

  /** Returns the answer of the fallback for {@code failure}, or throws {@code failure}. */
  Object recover(ProxyMethodInvocation call, Object[] arguments, Throwable failure)
      throws Throwable {
    for (Method method : methods) {
      if (method.getParameterCount() == parameterCount) {
        return invoke(call, method, arguments);
      }
      if (method.getParameterTypes()[parameterCount].isInstance(failure)) {
        Object[] withFailure = Arrays.copyOf(arguments, parameterCount + 1);
        withFailure[parameterCount] = failure;
        return invoke(call, method, withFailure);
      }
    }
    throw failure;
  }

  List<Method> all() {
    return methods;
  }

  private Object invoke(ProxyMethodInvocation call, Method fallback, Object[] arguments)
      throws Throwable {
    List<MethodInterceptor> own =
        advice.computeIfAbsent(fallback, unused -> adviceOf(fallback, call));
    return new AdvisedInvocation(call, fallback, arguments, own).proceed();
  }

  /**
   * Selects the advice that the fallback's own annotations ask for. A transaction of the whole
   * class would keep even a constant fallback from answering while the database is down.
   */
  private List<MethodInterceptor> adviceOf(Method fallback, ProxyMethodInvocation call) {
    Class<?> bean = call.getThis().getClass();
    List<Advisor> advisors =
        ProxyAdvice.around(fallback, bean, call.getProxy()).stream()
            .filter(advisor -> isAskedFor(ProxyAdvice.of(advisor), fallback))
            .toList();
    List<MethodInterceptor> interceptors = new ArrayList<>();
    for (Advisor advisor : advisors) {
      if (ProxyAdvice.of(advisor) == ProxyAdvice.GUARD) {
        MethodAdvice inner = MethodAdvice.of(advisors, fallback, bean);
        interceptors.add(
            next -> guardedMethods.get(fallback, bean).invoke((ProxyMethodInvocation) next, inner));
      } else {
        interceptors.add((MethodInterceptor) advisor.getAdvice());
      }
    }
    return interceptors;
  }

  private static boolean isAskedFor(ProxyAdvice kind, Method fallback) {
    return switch (kind) {
      case GUARD, ATTEMPT_END -> true;
      case TRANSACTION ->
          hasAnnotation(fallback, "org.springframework.transaction.", "jakarta.transaction.");
      case SECURITY ->
          hasAnnotation(
              fallback, "org.springframework.security.access.", "jakarta.annotation.security.");
      default -> false;
    };
  }

  private static boolean hasAnnotation(Method method, String... packages) {
    return MergedAnnotations.from(method, MergedAnnotations.SearchStrategy.TYPE_HIERARCHY).stream()
        .map(annotation -> annotation.getType().getName())
        .anyMatch(name -> Arrays.stream(packages).anyMatch(name::startsWith));
  }
}
