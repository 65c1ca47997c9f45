/** Runs three small processes for an hour, and checks that their use of resources stays level. */
package io.quorate.examples.soak;
