package io.quorate.resilience.judge;

import java.util.regex.Pattern;

/** Names a replica in metrics, logs and errors. */
public final class TargetName {
  private static final Pattern USER_INFO = Pattern.compile("(://)[^/?#]*@|^[^/@\\s]*:[^/@\\s]*@");
  private static final Pattern SECRET_PARAMETER =
      Pattern.compile(
          "(?i)([?&;][\\w.-]*(?:password|passwd|pwd|secret|token|key|sig|signature)=)[^&;#\\s]*");

  private TargetName() {}

  /** The text of {@code target}, without the user, passwords and tokens of its URLs. */
  public static String of(Object target) {
    String text = USER_INFO.matcher(String.valueOf(target)).replaceAll("$1");
    return SECRET_PARAMETER.matcher(text).replaceAll("$1***");
  }
}
