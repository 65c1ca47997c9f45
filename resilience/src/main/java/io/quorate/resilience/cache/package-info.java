/**
 * The mechanisms of {@code StaleCache}: the table of values with its eviction, and the table of
 * loads. Depends on no other package of this module. Not exported.
 */
package io.quorate.resilience.cache;
