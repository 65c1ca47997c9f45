/** The reports, gauges and actions that operators get for a Raft group. Not exported. */
package io.quorate.consensus.raft.admin;
