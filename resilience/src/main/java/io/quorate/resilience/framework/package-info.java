/** Access to guards for the Spring starter. This package is not part of the public API. */
package io.quorate.resilience.framework;
