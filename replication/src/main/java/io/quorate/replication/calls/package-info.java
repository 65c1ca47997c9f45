/**
 * The path from users' calls to the stores: {@link io.quorate.replication.calls.StoreCallRunner}
 * ensures that each future completes, {@link io.quorate.replication.calls.KeyValueConverter} limits
 * the failure of a codec to one operation. For the stores of this module.
 */
package io.quorate.replication.calls;
