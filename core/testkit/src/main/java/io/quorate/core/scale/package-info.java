/** Sets the number of repetitions in randomized tests by one system property. */
package io.quorate.core.scale;
