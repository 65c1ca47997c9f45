package io.quorate.compatibility;

import java.io.File;
import java.net.MalformedURLException;
import java.net.URL;
import java.net.URLClassLoader;
import java.util.Arrays;

/**
 * Loads the classes of one version of the library. All versions share the simulator, and therefore
 * today's core. A version uses its own {@code core.lsm}, {@code core.flow} and {@code core.remote},
 * which are not public API, and its own copy of any class that core no longer has.
 */
final class Version {
  private Version() {}

  /**
   * Ends the process with an error if {@code main} fails. Otherwise its open nodes keep it running.
   */
  static void exitIfMainFails() {
    Thread.currentThread()
        .setUncaughtExceptionHandler(
            (thread, failure) -> {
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
    ClassLoader loader =
        new URLClassLoader(urls, Version.class.getClassLoader()) {
          @Override
          protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
            synchronized (getClassLoadingLock(name)) {
              Class<?> loaded = findLoadedClass(name);
              if (loaded == null
                  && (name.startsWith("io.quorate.consensus.")
                      || name.startsWith("io.quorate.replication.")
                      || name.startsWith("io.quorate.core.lsm.")
                      || name.startsWith("io.quorate.core.flow.")
                      || name.startsWith("io.quorate.core.remote.")
                      || name.startsWith(user))) {
                loaded = findClass(name);
              }
              return loaded == null ? super.loadClass(name, resolve) : loaded;
            }
          }
        };
    try {
      return loader.loadClass(user).getMethod("opening").invoke(null);
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException("cannot open " + user + " of " + classPath, e);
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
