/**
 * The identity that tells clusters with equal names apart.
 *
 * <p>Copies of directories that were not forked stay apart from their original for four reasons. A
 * node uses stored addresses only with the settings under which they were stored. Peers refuse a
 * copy if they have a newer record of its node. The command {@code recover} forks copied files. An
 * election among copies begins another log, and two logs that both have a leader refuse each other.
 */
package io.quorate.core.identity;
