/** The comparison of a target with its peers, shared by ejections, canaries and deployments. */
package io.quorate.resilience.judge;
