// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import dev.stele.server.consensus.ratis.patch.CommitSignal;
import dev.stele.server.consensus.ratis.patch.RatisInternals;
import dev.stele.server.consensus.ratis.transport.InboundConnections.InboundConnection;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.Constructor;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Supplier;
import org.apache.ratis.server.leader.LogAppenderBase;
import org.jboss.byteman.objectweb.asm.ClassReader;
import org.jboss.byteman.objectweb.asm.ClassWriter;
import org.jboss.byteman.objectweb.asm.Opcodes;
import org.jboss.byteman.objectweb.asm.Type;
import org.jboss.byteman.objectweb.asm.commons.ClassRemapper;
import org.jboss.byteman.objectweb.asm.commons.SimpleRemapper;
import org.jspecify.annotations.Nullable;

/**
 * Loads a second copy of {@code consensus}, linked against models of Ratis, sockets and threads. So
 * the production code needs no hooks for the simulation. A model has those methods of the class
 * that it replaces which the simulated code calls; a missing one causes a {@link LinkageError}.
 */
final class SimLoader extends ClassLoader {
  private final @Nullable Path mutated;

  /**
   * @param mutated a directory with classes that take precedence
   */
  SimLoader(@Nullable Path mutated) {
    super(SimLoader.class.getClassLoader());
    this.mutated = mutated;
  }

  private static Map.Entry<String, String> model(Class<?> real, Class<?> model) {
    return Map.entry(Type.getInternalName(real), Type.getInternalName(model));
  }

  /** Runs the seeds, and returns how many of them reached each {@link Situation}, by name. */
  Map<String, Integer> run(long firstSeed, int seeds) throws ClassNotFoundException {
    Class<?> cluster = loadClass(SimCluster.class.getName());
    Map<String, Integer> reached = new HashMap<>();
    for (int i = 0; i < seeds; i++) {
      ((Runnable) create(cluster, firstSeed + i, reached)).run();
    }
    return reached;
  }

  /**
   * Calls the only constructor. Models of Ratis's wide interfaces are abstract, so that they can
   * omit unused methods, and this loader makes them concrete.
   */
  static <T> T create(Class<T> type, @Nullable Object... arguments) {
    try {
      Constructor<?> constructor = type.getDeclaredConstructors()[0];
      constructor.setAccessible(true);
      return type.cast(constructor.newInstance(arguments));
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("cannot create " + type, e);
    }
  }

  /** Implements an interface of which only one getter is used. */
  static <T> T returning(Class<T> type, Supplier<?> result) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(), new Class<?>[] {type}, (proxy, method, args) -> result.get()));
  }

  @Override
  protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
    if (!name.startsWith("dev.stele.server.consensus.")
        || name.equals(RaftMutant.class.getName())) {
      return super.loadClass(name, resolve);
    }
    Class<?> loaded = findLoadedClass(name);
    if (loaded != null) {
      return loaded;
    }
    String file = name.replace('.', '/') + ".class";
    try (InputStream in =
        mutated != null && Files.exists(mutated.resolve(file))
            ? Files.newInputStream(mutated.resolve(file))
            : getResourceAsStream(file)) {
      ClassWriter writer = new ClassWriter(0);
      new ClassReader(in).accept(new Linker(writer), 0);
      byte[] linked = writer.toByteArray();
      return defineClass(name, linked, 0, linked.length);
    } catch (IOException e) {
      throw new ClassNotFoundException(name, e);
    }
  }

  private static int concrete(int access) {
    return (access & Opcodes.ACC_INTERFACE) == 0 ? access & ~Opcodes.ACC_ABSTRACT : access;
  }

  private static final class Linker extends ClassRemapper {
    private static final Map<String, String> MODELS =
        Map.ofEntries(
            model(RatisInternals.class, SimInternals.class),
            model(LogAppenderBase.class, SimAppenderBase.class),
            model(RaftTransport.class, SimTransport.class),
            model(TransportThreads.class, SimTransport.class),
            model(CommitSignal.class, SimTransport.class),
            model(OutboundConnection.class, SimConnection.class),
            model(InboundConnection.class, SimConnection.Inbound.class));

    Linker(ClassWriter writer) {
      super(Opcodes.ASM9, writer, new SimpleRemapper(Opcodes.ASM9, MODELS));
    }

    @Override
    public void visit(
        int version, int access, String name, String signature, String parent, String[] types) {
      super.visit(version, concrete(access), name, signature, parent, types);
    }

    @Override
    public void visitInnerClass(String name, String outer, String inner, int access) {
      if (!MODELS.containsKey(name)) {
        super.visitInnerClass(name, outer, inner, concrete(access));
      }
    }
  }
}
