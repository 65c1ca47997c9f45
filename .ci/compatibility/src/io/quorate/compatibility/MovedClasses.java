package io.quorate.compatibility;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.File;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.jar.JarFile;
import java.util.regex.Pattern;

/**
 * Redirects the classes of a release to the classes of core that have changed their package since.
 * A copy of such a class would not share its state or its type with the simulator.
 */
final class MovedClasses {
  private static final Pattern NAME = Pattern.compile("io/quorate/core/[\\w/]+");

  private final Map<String, String> moves = new HashMap<>();

  /** Compares the jars in {@code classPath} with those of this process. */
  MovedClasses(String classPath) throws IOException {
    Set<String> former = coreClasses(classPath);
    Set<String> today = coreClasses(System.getProperty("java.class.path"));
    for (String name : former) {
      String ending = name.substring(name.lastIndexOf('/'));
      List<String> added =
          today.stream().filter(its -> its.endsWith(ending) && !former.contains(its)).toList();
      if (!today.contains(name) && added.size() == 1) {
        moves.put(name, added.get(0));
      }
    }
  }

  private static Set<String> coreClasses(String classPath) throws IOException {
    Set<String> names = new TreeSet<>();
    for (String entry : classPath.split(File.pathSeparator)) {
      if (entry.endsWith(".jar")) {
        try (JarFile jar = new JarFile(entry)) {
          jar.stream()
              .filter(file -> file.getName().endsWith(".class"))
              .map(file -> file.getName().replace(".class", ""))
              .filter(NAME.asMatchPredicate())
              .forEach(names::add);
        }
      }
    }
    return names;
  }

  /** Returns the class file with today's names in its constant pool (JVM specification, 4.4). */
  byte[] redirect(byte[] classFile) throws IOException {
    DataInputStream in = new DataInputStream(new ByteArrayInputStream(classFile));
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    DataOutputStream out = new DataOutputStream(bytes);
    out.writeLong(in.readLong());
    int count = in.readUnsignedShort();
    out.writeShort(count);
    for (int index = 1; index < count; index++) {
      int tag = in.readUnsignedByte();
      out.writeByte(tag);
      switch (tag) {
        case 1 ->
            out.writeUTF(
                NAME.matcher(in.readUTF())
                    .replaceAll(name -> moves.getOrDefault(name.group(), name.group())));
        case 7, 8, 16, 19, 20 -> out.write(in.readNBytes(2));
        case 15 -> out.write(in.readNBytes(3));
        case 3, 4, 9, 10, 11, 12, 17, 18 -> out.write(in.readNBytes(4));
        case 5, 6 -> {
          out.writeLong(in.readLong());
          index++; // A long or a double takes two entries.
        }
        default -> throw new IOException("a constant has the unknown tag " + tag);
      }
    }
    in.transferTo(out);
    return bytes.toByteArray();
  }
}
