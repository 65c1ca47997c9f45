/** Shared parts of the command-line programs: arguments, version and temporary files. */
package io.quorate.examples.cli;
