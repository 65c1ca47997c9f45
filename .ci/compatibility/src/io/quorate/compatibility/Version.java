package io.quorate.compatibility;

import io.quorate.core.sim.SimNode;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassHierarchyResolver;
import java.lang.classfile.ClassTransform;
import java.lang.classfile.CodeElement;
import java.lang.classfile.CodeModel;
import java.lang.classfile.instruction.InvokeInstruction;
import java.lang.constant.ClassDesc;
import java.lang.reflect.Field;
import java.net.MalformedURLException;
import java.net.URL;
import java.net.URLClassLoader;
import java.util.Arrays;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;

/**
 * Loads the classes of one version of the library. All versions share the simulator, and therefore
 * today's core. A version uses its own {@code core.lsm}, {@code core.flow} and {@code core.remote},
 * which are not public API, and its own copy of any class that core no longer has. It uses today's
 * class if that has only {@linkplain MovedClasses moved}.
 */
final class Version {
  private static final String CARRIER = "io.quorate.core.transport.rpc.EndpointCarrier";
  private static final String FORMER_CALLBACKS = "io.quorate.compatibility.FormerCallbacks";

  /** The protocol levels of each result of {@link #opening}. */
  private static final Map<Object, Levels> LEVELS = new IdentityHashMap<>();

  private record Levels(int lowest, int newest) {}

  private Version() {}

  /**
   * Ends the process with an error if {@code main} fails. Otherwise its open nodes keep it running.
   */
  static void exitIfMainFails() {
    Thread.currentThread()
        .setUncaughtExceptionHandler((thread, failure) -> {
          failure.printStackTrace();
          Runtime.getRuntime().halt(1);
        });
  }

  /**
   * Loads consensus, replication and the class {@code user}, which uses them, from these jars and
   * folders. Returns the result of the static method {@code opening} of {@code user}.
   */
  static Object opening(String classPath, String user) {
    URL[] urls =
        Arrays.stream(classPath.split(File.pathSeparator)).map(Version::url).toArray(URL[]::new);
    try {
      ClassLoader loader = new Loader(urls, new MovedClasses(classPath), user);
      Object opening = loader.loadClass(user).getMethod("opening").invoke(null);
      LEVELS.put(opening, new Levels(level(urls, "LOWEST_LEVEL"), level(urls, "NEWEST_LEVEL")));
      return opening;
    } catch (IOException | ReflectiveOperationException e) {
      throw new IllegalStateException("cannot open " + user + " of " + classPath, e);
    }
  }

  private static final class Loader extends URLClassLoader {
    private final MovedClasses moved;
    private final List<String> ownPrefixes;

    Loader(URL[] urls, MovedClasses moved, String user) {
      super(urls, Version.class.getClassLoader());
      this.moved = moved;
      this.ownPrefixes =
          List.of(
              "io.quorate.consensus.",
              "io.quorate.replication.",
              "io.quorate.core.lsm.",
              "io.quorate.core.flow.",
              "io.quorate.core.pubsub.",
              "io.quorate.core.remote.",
              FORMER_CALLBACKS,
              user);
    }

    @Override
    protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
      synchronized (getClassLoadingLock(name)) {
        Class<?> loaded = findLoadedClass(name);
        if (loaded == null
            && ownPrefixes.stream().anyMatch(name::startsWith)
            && fileOf(name) != null) {
          loaded = findClass(name);
        }
        return loaded == null ? super.loadClass(name, resolve) : loaded;
      }
    }

    @Override
    protected Class<?> findClass(String name) throws ClassNotFoundException {
      URL file = fileOf(name);
      if (file == null) {
        throw new ClassNotFoundException(name);
      }
      try (InputStream in = file.openStream()) {
        byte[] bytes = withFormerCallbacks(moved.redirect(in.readAllBytes()));
        return defineClass(name, bytes, 0, bytes.length);
      } catch (IOException e) {
        throw new ClassNotFoundException(name, e);
      }
    }

    private byte[] withFormerCallbacks(byte[] bytes) {
      ClassHierarchyResolver types =
          ClassHierarchyResolver.ofResourceParsing(this)
              .orElse(ClassHierarchyResolver.defaultResolver());
      ClassFile files = ClassFile.of(ClassFile.ClassHierarchyResolverOption.of(types));
      return files.transformClass(
          files.parse(bytes),
          ClassTransform.transformingMethodBodies(
              method ->
                  method.code().stream().flatMap(CodeModel::elementStream).anyMatch(Loader::isGone),
              (code, element) -> {
                if (element instanceof InvokeInstruction call && isGone(call)) {
                  code.invokestatic(
                      ClassDesc.of(FORMER_CALLBACKS), call.name().stringValue(), call.typeSymbol());
                } else {
                  code.with(element);
                }
              }));
    }

    private static boolean isGone(CodeElement element) {
      return element instanceof InvokeInstruction call
          && (call.owner().asInternalName() + "." + call.name().stringValue())
              .matches("io/quorate/core/callback/(CallbackRoutes.of|ReplyFuture.(asStep|ofSteps))");
    }

    private URL fileOf(String name) {
      return findResource(name.replace('.', '/') + ".class");
    }
  }

  /** Makes a starting node announce the protocol level of {@code opening}, which is returned. */
  static <T> T startOn(SimNode<?> node, T opening) {
    try {
      // SimNode.speaks refuses a starting node.
      set(node, "lowestVersion", LEVELS.get(opening).lowest);
      set(node, "highestVersion", LEVELS.get(opening).newest);
      return opening;
    } catch (ReflectiveOperationException e) {
      throw new AssertionError("cannot set the protocol level of " + node.id(), e);
    }
  }

  private static void set(SimNode<?> node, String name, int level)
      throws ReflectiveOperationException {
    Field field = SimNode.class.getDeclaredField(name);
    field.setAccessible(true);
    field.setInt(node, level);
  }

  private static int level(URL[] urls, String name)
      throws IOException, ReflectiveOperationException {
    try (URLClassLoader own = new URLClassLoader(urls, ClassLoader.getPlatformClassLoader())) {
      return own.loadClass(CARRIER).getField(name).getInt(null);
    }
  }

  private static URL url(String path) {
    try {
      return new File(path).toURI().toURL();
    } catch (MalformedURLException e) {
      throw new IllegalArgumentException(path, e);
    }
  }
}
