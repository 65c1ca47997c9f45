/** Extended access to a Raft group, for the state machines of this library only. Not exported. */
package io.quorate.consensus.replica;
