/**
 * The registry's decisions and their values. {@link io.quorate.models.core.ReleaseCore} advances or
 * rolls back a release, without clocks, threads, files or sockets. Not exported.
 */
@NullMarked
package io.quorate.models.core;

import org.jspecify.annotations.NullMarked;
