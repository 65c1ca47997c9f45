/**
 * File access. {@link io.quorate.core.storage.Storage} offers only the operations that durable code
 * needs, so that a simulated disk can lose, tear and corrupt writes as a real disk may.
 */
package io.quorate.core.storage;
