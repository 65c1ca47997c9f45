/** A cluster's whole life in one simulation: a service, its faults, and its operator. */
package io.quorate.life;
