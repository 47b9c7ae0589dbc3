// SPDX-License-Identifier: Apache-2.0
/**
 * The controller kit. A controller calls your reconciler for each key whose facts have changed, in
 * one process at a time, until the actual state matches the desired state. Create one with {@link
 * dev.stele.client.StoreClient#controller}. {@link dev.stele.client.controller.WorkQueue} and
 * {@link dev.stele.client.controller.Elector} can also be used on their own.
 */
@NullMarked
package dev.stele.client.controller;

import org.jspecify.annotations.NullMarked;
