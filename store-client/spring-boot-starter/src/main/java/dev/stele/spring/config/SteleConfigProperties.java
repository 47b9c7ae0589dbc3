// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.config;

import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The {@code stele.config.*} properties, for {@code spring.config.import=stele:NAME}.
 *
 * <p>A document can use {@code spring.config.activate.on-profile}, but cannot activate profiles or
 * import others. It overrides the file that imports it; a local {@code
 * application-PROFILE.properties} still overrides the imports of {@code application.properties}.
 *
 * <p>If a bean rejects a value, the previous version is applied again, and the new one is retried
 * every minute. At startup, such a value is an error. Rebinding may leave a removed property's
 * value in the bean; use {@code @RefreshScope} to return to the default. Records and other
 * constructor-bound beans can reject a value too, but change only with a restart. A plain
 * {@code @Value} is not checked until then. Spring Cloud does not decrypt {@code {cipher}} values
 * in a document.
 *
 * <p>The startup waits up to {@code stele.request-timeout} for the store, and connects with the
 * {@code stele.*} properties alone, without customizers.
 *
 * @param cacheFile File with the last good documents, from which the application starts while the
 *     store is unavailable.
 * @param refresh Whether changed documents are applied to the running application.
 * @param deferred Whether the application starts without reading the store, and gets its documents
 *     by a refresh.
 */
@ConfigurationProperties("stele.config")
public record SteleConfigProperties(
    @Nullable String cacheFile,
    @DefaultValue("true") boolean refresh,
    @DefaultValue("false") boolean deferred) {}
