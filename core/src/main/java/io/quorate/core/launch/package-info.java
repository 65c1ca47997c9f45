/** The link from the factories of an environment to the runtime that implements them. */
package io.quorate.core.launch;
