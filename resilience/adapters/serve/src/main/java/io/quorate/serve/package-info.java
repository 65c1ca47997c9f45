/**
 * The program {@code quorate-serve}, and a cluster's registry as a source for an inference server.
 */
package io.quorate.serve;
