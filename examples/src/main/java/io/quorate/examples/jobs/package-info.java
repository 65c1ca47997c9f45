/** A job queue on three nodes that crash while they process the jobs. */
package io.quorate.examples.jobs;
