/** The files of a node's Raft groups: directory ids, journals and snapshots. Not exported. */
package io.quorate.consensus.raft.storage;
