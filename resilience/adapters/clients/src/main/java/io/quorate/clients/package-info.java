/** Adds a balancer and a guard to the JDK's HTTP client, Spring's clients and gRPC. */
package io.quorate.clients;
