package io.quorate.examples;

import com.tngtech.archunit.core.domain.JavaAccess;
import java.util.regex.Pattern;

/**
 * A forbidden call.
 *
 * @param owner of the called method or constructor, fully qualified
 * @param member its name; a constructor's is {@code <init>}
 */
record Ban(Pattern owner, Pattern member, String why) {
  static Ban of(String owner, String member, String why) {
    return new Ban(Pattern.compile(owner), Pattern.compile(member), why);
  }

  boolean matches(JavaAccess<?> access) {
    return owner.matcher(access.getTargetOwner().getName()).matches()
        && member.matcher(access.getTarget().getName()).matches();
  }
}
