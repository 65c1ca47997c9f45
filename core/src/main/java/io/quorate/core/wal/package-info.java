/**
 * The write-ahead log. A {@link io.quorate.core.wal.WriteAheadLog} stores many logical logs in one
 * sequence of pre-allocated segments, and one fsync covers all pending writes. Appending and
 * durability are separate steps, so callers can pipeline. Entries acknowledged as durable survive
 * every crash. Damage is reported with file and offset, never skipped.
 */
package io.quorate.core.wal;
