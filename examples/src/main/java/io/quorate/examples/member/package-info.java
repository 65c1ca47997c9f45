/** A small HTTP service on a {@code Cluster}, which the Kubernetes recipe runs. */
package io.quorate.examples.member;
