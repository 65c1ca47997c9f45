/** Reports and actions for operators, which every node serves on its transport. */
package io.quorate.core.admin;
