/** Lock-free sliding windows that count calls and failures. Not exported. */
package io.quorate.resilience.window;
