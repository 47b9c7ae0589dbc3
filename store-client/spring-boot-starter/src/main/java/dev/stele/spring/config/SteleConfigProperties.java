// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.config;

import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The {@code stele.config.*} properties, for {@code spring.config.import=stele:NAME}.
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
