/** Lock-free sliding windows over calls, failures and latencies. Not exported. */
package io.quorate.resilience.window;
