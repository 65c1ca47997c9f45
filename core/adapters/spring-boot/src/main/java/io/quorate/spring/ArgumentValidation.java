package io.quorate.spring;

import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.aopalliance.intercept.MethodInterceptor;
import org.springframework.aop.ProxyMethodInvocation;

/** Validates the arguments of a call without running its method. */
final class ArgumentValidation {
  private static final Set<String> VIOLATIONS =
      Set.of(
          "jakarta.validation.ConstraintViolationException",
          "org.springframework.validation.method.MethodValidationException");

  /** Takes the place of the method, so that no result is validated. */
  @SuppressWarnings("serial") // It never leaves this class.
  private static final class ArgumentsValid extends RuntimeException {
    ArgumentsValid() {
      super(null, null, false, false);
    }
  }

  private ArgumentValidation() {}

  /** Returns whether {@code failure} reports an invalid argument or result of any method. */
  static boolean isViolation(Throwable failure) {
    for (Class<?> type = failure.getClass(); type != null; type = type.getSuperclass()) {
      if (VIOLATIONS.contains(type.getName())) {
        return true;
      }
    }
    return false;
  }

  /** Returns the exception with which {@code validators} reject the arguments of {@code call}. */
  static Optional<Throwable> violationOf(
      ProxyMethodInvocation call, List<MethodInterceptor> validators) {
    if (validators.isEmpty()) {
      return Optional.empty();
    }
    MethodInterceptor method =
        valid -> {
          throw new ArgumentsValid();
        };
    try {
      AdvisedInvocation.around(call, validators, method).proceed();
      return Optional.empty();
    } catch (Throwable end) {
      // A validator that fails, because it needs the failing service, rejects nothing.
      return Optional.of(end).filter(ArgumentValidation::isViolation);
    }
  }
}
