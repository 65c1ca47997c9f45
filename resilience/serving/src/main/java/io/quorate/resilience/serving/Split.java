package io.quorate.resilience.serving;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.DoubleSupplier;

/**
 * Divides users between the versions of a model. Immutable and thread-safe.
 *
 * <p>Each user belongs to one of 10,000 parts by a hash of the user's name, and each part has a
 * version. All callers with the same split therefore send a user to the same version. Each change
 * increments the number of the split and reassigns as few parts as possible: a larger share for one
 * version takes users from the main version only.
 *
 * <p>Store a split where all callers can follow it, such as in a {@code ConsistentStore}. The
 * encoded form has a version byte and a few KB.
 */
public final class Split {
  /** A share of one part is 0.01 %. */
  public static final int PARTS = 10_000;

  private static final int FORMAT = 1;
  private static final int MAX_VERSIONS = 100;
  private static final int MAX_NAME = 256;

  private final long number;
  private final String salt;
  private final String main;

  /**
   * Parts of the versions on trial. No part has two versions; all others belong to the main
   * version.
   */
  private final TreeMap<String, BitSet> trials;

  /** Percentage of the calls that each version receives as copies. */
  private final TreeMap<String, Double> shadows;

  private final TreeSet<String> rolledBack;

  /**
   * The number of the split in which {@link #allowing} last lifted each version's rollback. Not
   * encoded, and no part of the value: it tells a router that the change is deliberate.
   */
  private final TreeMap<String, Long> allowed = new TreeMap<>();

  private Split(
      long number,
      String salt,
      String main,
      Map<String, BitSet> trials,
      Map<String, Double> shadows,
      SortedSet<String> rolledBack) {
    this.number = number;
    this.salt = salt;
    this.main = name("main", main);
    this.trials = new TreeMap<>(trials);
    this.shadows = new TreeMap<>(shadows);
    this.rolledBack = new TreeSet<>(rolledBack);
    if (this.trials.size() + this.shadows.size() > MAX_VERSIONS) {
      throw new IllegalArgumentException("a split must have at most " + MAX_VERSIONS + " versions");
    }
  }

  /** A split that assigns all users to {@code version}. */
  public static Split all(String version) {
    return new Split(1, "", version, Map.of(), Map.of(), Collections.emptySortedSet());
  }

  private static String name(String argument, String version) {
    Objects.requireNonNull(version, argument);
    if (version.isEmpty() || version.length() > MAX_NAME) {
      throw new IllegalArgumentException(
          argument + " must have 1 to " + MAX_NAME + " characters, had " + version.length());
    }
    return version;
  }

  private static double percent(double percent) {
    if (!(percent >= 0 && percent <= 100)) {
      throw new IllegalArgumentException("percent must be 0 to 100, was " + percent);
    }
    return percent;
  }

  private Split next(
      String nextMain,
      Map<String, BitSet> nextTrials,
      Map<String, Double> nextShadows,
      SortedSet<String> nextRolledBack) {
    return derived(new Split(number + 1, salt, nextMain, nextTrials, nextShadows, nextRolledBack));
  }

  private Split derived(Split next) {
    next.allowed.putAll(allowed);
    return next;
  }

  /** Returns whether {@code version} was allowed since {@code earlier} rolled it back. */
  boolean lifts(String version, Split earlier) {
    return allowed.getOrDefault(version, 0L) > earlier.allowed.getOrDefault(version, 0L);
  }

  /**
   * Divides users differently from other splits, so that the same users do not try every new model.
   * Reassigns users; choose it before the first trial.
   */
  public Split withSalt(String salt) {
    Objects.requireNonNull(salt, "salt");
    return derived(new Split(number + 1, salt, main, trials, shadows, rolledBack));
  }

  /**
   * Gives {@code version} a share of the users. A larger share takes users from the main version, a
   * smaller one returns users to the main version.
   *
   * @param percent 0, or at least 0.01
   * @throws IllegalArgumentException if the main version has too few users, or if the version was
   *     rolled back; {@link #allowing} permits it again
   */
  public Split with(String version, double percent) {
    name("version", version);
    int wanted = (int) Math.round(percent(percent) * PARTS / 100);
    if (wanted == 0 && percent > 0) {
      throw new IllegalArgumentException("percent must be 0 or at least 0.01, was " + percent);
    }
    if (version.equals(main)) {
      throw new IllegalArgumentException(
          "version must not be the main one, " + main + ", which has all remaining users");
    }
    if (rolledBack.contains(version)) {
      throw new IllegalArgumentException("version " + version + " was rolled back");
    }
    BitSet own = (BitSet) trials.getOrDefault(version, new BitSet()).clone();
    BitSet taken = new BitSet();
    trials.values().forEach(taken::or);
    if (wanted - own.cardinality() > PARTS - taken.cardinality()) {
      throw new IllegalArgumentException(
          "percent must be at most "
              + (PARTS - taken.cardinality() + own.cardinality()) * 100.0 / PARTS
              + ", the share left by the other versions, was "
              + percent);
    }
    // The same order for every change, so that growing and shrinking affect the same users.
    int[] order = orderOf(version);
    int count = own.cardinality();
    for (int i = 0; i < PARTS && count < wanted; i++) {
      if (!taken.get(order[i])) {
        own.set(order[i]);
        count++;
      }
    }
    for (int i = PARTS - 1; count > wanted; i--) {
      count -= own.get(order[i]) ? 1 : 0;
      own.clear(order[i]);
    }
    TreeMap<String, BitSet> next = new TreeMap<>(trials);
    next.put(version, own);
    next.values().removeIf(BitSet::isEmpty);
    return next(main, next, shadows, rolledBack);
  }

  /** The parts, sorted by a hash of part and version. The hashes are distinct. */
  private static int[] orderOf(String version) {
    long[] hashes = new long[PARTS];
    Arrays.setAll(hashes, part -> mix(version.hashCode() + part * 31L));
    long[] sorted = hashes.clone();
    Arrays.sort(sorted);
    int[] order = new int[PARTS];
    for (int part = 0; part < PARTS; part++) {
      order[Arrays.binarySearch(sorted, hashes[part])] = part;
    }
    return order;
  }

  /**
   * Sends copies of some calls to {@code version}, until it is promoted. Callers never receive its
   * answers.
   *
   * @param percent percentage of the calls; 0 stops the copies
   */
  public Split shadow(String version, double percent) {
    if (version.equals(main)) {
      throw new IllegalArgumentException(
          "version must not be the main one, " + main + ", which has the calls already");
    }
    TreeMap<String, Double> next = new TreeMap<>(shadows);
    next.put(name("version", version), percent(percent));
    next.values().removeIf(share -> share == 0);
    return next(main, trials, next, rolledBack);
  }

  /** Makes {@code version} the main one; it also gets the users of the present main version. */
  public Split promote(String version) {
    if (rolledBack.contains(version)) {
      throw new IllegalArgumentException("version " + version + " was rolled back");
    }
    TreeMap<String, BitSet> next = new TreeMap<>(trials);
    next.remove(version);
    TreeMap<String, Double> nextShadows = new TreeMap<>(shadows);
    nextShadows.remove(version);
    return next(name("version", version), next, nextShadows, rolledBack);
  }

  /**
   * Rolls {@code version} back: its users return to the main version, and later changes cannot
   * assign users to it by accident.
   *
   * @throws IllegalArgumentException if {@code version} is the main version
   */
  public Split without(String version) {
    if (version.equals(main)) {
      throw new IllegalArgumentException("the main version cannot be rolled back: " + version);
    }
    TreeMap<String, BitSet> nextTrials = new TreeMap<>(trials);
    nextTrials.remove(version);
    TreeMap<String, Double> nextShadows = new TreeMap<>(shadows);
    nextShadows.remove(version);
    TreeSet<String> nextRolledBack = new TreeSet<>(rolledBack);
    nextRolledBack.add(name("version", version));
    return next(main, nextTrials, nextShadows, nextRolledBack);
  }

  /** Allows a version that was rolled back to get users again. */
  public Split allowing(String version) {
    TreeSet<String> next = new TreeSet<>(rolledBack);
    next.remove(version);
    Split lifted = next(main, trials, shadows, next);
    lifted.allowed.put(version, lifted.number);
    return lifted;
  }

  /** The number of this split; a split with a higher number replaces this one. */
  public long number() {
    return number;
  }

  /** The version of all users that are not assigned to another one. */
  public String main() {
    return main;
  }

  /** The versions that were rolled back. */
  public SortedSet<String> rolledBack() {
    return Collections.unmodifiableSortedSet(rolledBack);
  }

  /** The share of the users that a version has, in percent. */
  public double percentOf(String version) {
    int trial = trials.getOrDefault(version, new BitSet()).cardinality();
    int others = trials.values().stream().mapToInt(BitSet::cardinality).sum();
    return (version.equals(main) ? PARTS - others : trial) * 100.0 / PARTS;
  }

  /** The version for a user; always the same with the same split. */
  public String versionOf(String user) {
    Objects.requireNonNull(user, "user");
    int part = (int) Long.remainderUnsigned(mix(hash(user)), PARTS);
    for (Map.Entry<String, BitSet> trial : trials.entrySet()) {
      if (trial.getValue().get(part)) {
        return trial.getKey();
      }
    }
    return main;
  }

  /** The versions with a share of the users, without the main one. */
  public SortedSet<String> trials() {
    return Collections.unmodifiableSortedSet(trials.navigableKeySet());
  }

  boolean isShadow(String version) {
    return shadows.containsKey(version);
  }

  boolean hasShadows() {
    return !shadows.isEmpty();
  }

  /** The versions that receive a copy of a call; {@code random} yields 0 to 1 for each of them. */
  List<String> shadowsOf(DoubleSupplier random) {
    List<String> chosen = new ArrayList<>();
    for (Map.Entry<String, Double> shadow : shadows.entrySet()) {
      if (100 * random.getAsDouble() < shadow.getValue()) {
        chosen.add(shadow.getKey());
      }
    }
    return chosen;
  }

  private long hash(String user) {
    long hash = 0xcbf29ce484222325L;
    for (String text : List.of(salt, user)) {
      for (int i = 0; i < text.length(); i++) {
        hash = (hash ^ text.charAt(i)) * 0x100000001b3L;
      }
      hash *= 31;
    }
    return hash;
  }

  private static long mix(long value) {
    long mixed = (value ^ value >>> 30) * 0xbf58476d1ce4e5b9L;
    mixed = (mixed ^ mixed >>> 27) * 0x94d049bb133111ebL;
    return mixed ^ mixed >>> 31;
  }

  /** Encodes this split for a store or a message. */
  public byte[] encode() {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (DataOutputStream out = new DataOutputStream(bytes)) {
      out.writeByte(FORMAT);
      out.writeLong(number);
      out.writeUTF(salt);
      out.writeUTF(main);
      out.writeByte(trials.size());
      for (Map.Entry<String, BitSet> trial : trials.entrySet()) {
        out.writeUTF(trial.getKey());
        byte[] parts = trial.getValue().toByteArray();
        out.writeShort(parts.length);
        out.write(parts);
      }
      out.writeByte(shadows.size());
      for (Map.Entry<String, Double> shadow : shadows.entrySet()) {
        out.writeUTF(shadow.getKey());
        out.writeDouble(shadow.getValue());
      }
      out.writeShort(rolledBack.size());
      for (String version : rolledBack) {
        out.writeUTF(version);
      }
    } catch (IOException e) {
      throw new UncheckedIOException("writing to memory failed", e);
    }
    return bytes.toByteArray();
  }

  /**
   * Decodes a split written by {@link #encode}.
   *
   * @throws IllegalArgumentException if the bytes are damaged or from a newer release
   */
  public static Split decode(byte[] encoded) {
    try (DataInputStream in = new DataInputStream(new ByteArrayInputStream(encoded))) {
      int format = in.readUnsignedByte();
      if (format != FORMAT) {
        throw new IllegalArgumentException(
            "split must have format " + FORMAT + ", had " + format + ": from a newer release");
      }
      long number = in.readLong();
      String salt = in.readUTF();
      String main = in.readUTF();
      TreeMap<String, BitSet> trials = new TreeMap<>();
      for (int left = in.readUnsignedByte(); left > 0; left--) {
        trials.put(in.readUTF(), BitSet.valueOf(in.readNBytes(in.readUnsignedShort())));
      }
      TreeMap<String, Double> shadows = new TreeMap<>();
      for (int left = in.readUnsignedByte(); left > 0; left--) {
        shadows.put(in.readUTF(), percent(in.readDouble()));
      }
      TreeSet<String> rolledBack = new TreeSet<>();
      for (int left = in.readUnsignedShort(); left > 0; left--) {
        rolledBack.add(in.readUTF());
      }
      if (in.available() > 0
          || trials.values().stream().anyMatch(parts -> parts.length() > PARTS)) {
        throw new IllegalArgumentException("split is damaged");
      }
      return new Split(number, salt, main, trials, shadows, rolledBack);
    } catch (IOException e) {
      throw new IllegalArgumentException("split is damaged: " + encoded.length + " bytes", e);
    }
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Split split
        && number == split.number
        && salt.equals(split.salt)
        && main.equals(split.main)
        && trials.equals(split.trials)
        && shadows.equals(split.shadows)
        && rolledBack.equals(split.rolledBack);
  }

  @Override
  public int hashCode() {
    return Objects.hash(number, salt, main, trials, shadows, rolledBack);
  }

  @Override
  public String toString() {
    StringBuilder text =
        new StringBuilder("split " + number + ": " + main + " " + percentOf(main) + " %");
    trials
        .keySet()
        .forEach(version ->
            text.append(", ").append(version).append(' ').append(percentOf(version)).append(" %"));
    shadows.forEach((version, share) ->
        text.append(", copies to ").append(version).append(' ').append(share).append(" %"));
    return rolledBack.isEmpty()
        ? text.toString()
        : text.append(", rolled back ").append(rolledBack).toString();
  }
}
