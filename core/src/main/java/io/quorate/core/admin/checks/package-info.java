/** The work with which components prove the answer of a probe; for the other modules only. */
package io.quorate.core.admin.checks;
