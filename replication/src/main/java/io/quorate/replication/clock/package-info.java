/**
 * The source of tags. A {@link io.quorate.replication.clock.TagClock} gives each version of each
 * key a unique {@link io.quorate.replication.Tag}; an {@link
 * io.quorate.replication.clock.Incarnation} keeps tags unique across restarts and wiped disks.
 */
package io.quorate.replication.clock;
