// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import io.grpc.LoadBalancer;
import io.grpc.LoadBalancer.CreateSubchannelArgs;
import io.grpc.LoadBalancer.Helper;
import io.grpc.LoadBalancer.Subchannel;
import io.grpc.LoadBalancerProvider;
import io.grpc.LoadBalancerRegistry;
import io.grpc.util.ForwardingLoadBalancerHelper;
import java.util.Objects;

/**
 * gRPC's {@code pick_first} policy without its own reconnects. A subchannel lives on for 5 s after
 * its channel has gone idle. Otherwise every failed attempt of those seconds would keep dialing,
 * and a restarted node would get dozens of unused connections from each client.
 */
final class SingleAttemptBalancer extends LoadBalancerProvider {
  /** The name of the policy, which is registered when this is first read. */
  static final String POLICY = register();

  private SingleAttemptBalancer() {}

  private static String register() {
    SingleAttemptBalancer provider = new SingleAttemptBalancer();
    LoadBalancerRegistry.getDefaultRegistry().register(provider);
    return provider.getPolicyName();
  }

  @Override
  public String getPolicyName() {
    return "stele_single_attempt";
  }

  @Override
  public boolean isAvailable() {
    return true;
  }

  @Override
  public int getPriority() {
    return 0;
  }

  @Override
  public LoadBalancer newLoadBalancer(Helper helper) {
    LoadBalancerProvider pickFirst =
        Objects.requireNonNull(LoadBalancerRegistry.getDefaultRegistry().getProvider("pick_first"));
    return pickFirst.newLoadBalancer(
        new ForwardingLoadBalancerHelper() {
          @Override
          protected Helper delegate() {
            return helper;
          }

          @Override
          public Subchannel createSubchannel(CreateSubchannelArgs args) {
            // gRPC marks this option as internal. NettyRequestTest checks its effect.
            return helper.createSubchannel(
                args.toBuilder()
                    .addOption(LoadBalancer.DISABLE_SUBCHANNEL_RECONNECT_KEY, true)
                    .build());
          }
        });
  }
}
