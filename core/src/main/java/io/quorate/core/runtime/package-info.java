/**
 * The real environment: its clock, its threads and the watchdog of its event loops. Not exported.
 */
package io.quorate.core.runtime;
