/**
 * The mechanisms of concurrency limits: leased slots, and the pure core of the adaptive limit. Not
 * exported.
 */
package io.quorate.resilience.limits;
