package kotlin.internal;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Makes the Kotlin compiler prefer every other overload of a method. The compiler recognizes the
 * annotation by its name alone, so it is declared here and left out of the jar: the module needs no
 * Kotlin library. It has no effect on Java code or at run time.
 */
@Retention(RetentionPolicy.CLASS)
@Target(ElementType.METHOD)
public @interface LowPriorityInOverloadResolution {}
