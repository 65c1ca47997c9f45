/**
 * Announces new models through a message bus that loses, duplicates and reorders messages, and
 * compares versioned replicas with naive ones.
 */
package io.quorate.examples.reload;
