/**
 * Lets a node maintain the stores that its application has not opened; for the other modules only.
 */
package io.quorate.core.maintenance;
