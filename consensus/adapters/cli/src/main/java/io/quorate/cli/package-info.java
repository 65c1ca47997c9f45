/** The command line for operators of any application that embeds a node. */
package io.quorate.cli;
