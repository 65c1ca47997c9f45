/** The stream of checksummed blocks that all backups use. */
package io.quorate.core.codec.block;
