/**
 * An eventually consistent store in which every node has all keys and answers on its own. Start
 * with {@link io.quorate.replication.eventual.EventualStore}. A write is durable on the node that
 * accepts it, and spreads at once and by anti-entropy. Concurrent writes are merged.
 */
package io.quorate.replication.eventual;
