/** Transfers of large buffers beside a transport's messages. */
package io.quorate.core.transport.bulk;
