package io.quorate.core.rights;

import io.quorate.core.transport.Handler;

/**
 * The handler of a service that is open to clients too, and checks the {@link PeerAuthorizer} of
 * each request itself. The transport keeps all other services for members.
 */
public interface ClientFacingHandler extends Handler {}
