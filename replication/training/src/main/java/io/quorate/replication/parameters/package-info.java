/**
 * Models that are too large for one machine: rows of parameters, distributed over the nodes of a
 * job. A {@link io.quorate.replication.parameters.ParameterStore} on each node holds a part of the
 * rows, fetches the rows that a batch needs, applies the gradients of each step once, and looks
 * rows up for serving.
 */
package io.quorate.replication.parameters;
