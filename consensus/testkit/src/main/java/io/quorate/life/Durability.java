package io.quorate.life;

/** The disks on which an acknowledged write is promised to be. */
public enum Durability {
  /** One disk, as in eventual stores and at weak levels. */
  ONE_DISK,
  /** Two disks if there are three nodes, as in quorum stores. Losing both may lose the write. */
  TWO_DISKS,
  /** A majority of a Raft group. The write is lost only if a command names the loss. */
  MAJORITY
}
