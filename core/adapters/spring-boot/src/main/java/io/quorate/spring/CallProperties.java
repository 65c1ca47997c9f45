package io.quorate.spring;

import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The settings for the application's calls.
 *
 * @param nonBlockingCalls whether busy stores refuse calls instead of blocking the calling thread;
 *     set this for WebFlux
 */
@ConfigurationProperties("quorate")
record CallProperties(@DefaultValue("false") boolean nonBlockingCalls) {}
