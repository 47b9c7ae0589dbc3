// SPDX-License-Identifier: Apache-2.0
package dev.stele.tests.contract;

import static dev.stele.client.Calls.await;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Proxy;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Passes each call of an API object, and of the objects that it returns, to a {@link Column}. */
record Spy(Run run, Object target) implements InvocationHandler {
  /** An intercepted call. */
  record Call(Object target, Method method, List<@Nullable Object> arguments) {
    String name() {
      return Api.name(method);
    }

    String signature() {
      return Api.signature(method);
    }

    Call with(int index, @Nullable Object argument) {
      List<@Nullable Object> changed = new ArrayList<>(arguments);
      changed.set(index, argument);
      return new Call(target, method, changed);
    }

    @Nullable Object proceed() throws Exception {
      try {
        return method.invoke(target, arguments.toArray());
      } catch (InvocationTargetException e) {
        throw e.getCause() instanceof Exception cause ? cause : e;
      }
    }

    /** Makes the call, and waits for its future if it returns one. */
    @Nullable Object complete() throws Exception {
      Object result = proceed();
      return result instanceof CompletableFuture<?> future ? await(future) : result;
    }
  }

  static @Nullable Object wrap(Run run, Type type, @Nullable Object object) {
    if (type instanceof ParameterizedType generic) {
      return object instanceof CompletableFuture<?> future
          ? future.thenApply(result -> wrap(run, generic.getActualTypeArguments()[0], result))
          : wrap(run, generic.getRawType(), object);
    }
    return object != null && type instanceof Class<?> api && Api.isImplementedByClient(api)
        ? Proxy.newProxyInstance(api.getClassLoader(), new Class<?>[] {api}, new Spy(run, object))
        : object;
  }

  @Override
  public @Nullable Object invoke(Object proxy, Method method, Object @Nullable [] arguments)
      throws Exception {
    Call call =
        new Call(
            target,
            method,
            arguments == null ? List.of() : Stream.of(arguments).map(Spy::unwrap).toList());
    if (method.getDeclaringClass() == Object.class) {
      return call.proceed();
    }
    run.calls.putIfAbsent(call.signature(), call);
    return wrap(run, method.getGenericReturnType(), run.column.call(run, call));
  }

  private static Object unwrap(Object argument) {
    return Proxy.isProxyClass(argument.getClass())
        ? ((Spy) Proxy.getInvocationHandler(argument)).target
        : argument;
  }
}
