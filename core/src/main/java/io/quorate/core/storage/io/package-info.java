/** Streams over the files of a storage, and the monitor of unfinished disk operations. */
package io.quorate.core.storage.io;
