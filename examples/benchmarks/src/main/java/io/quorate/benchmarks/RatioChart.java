package io.quorate.benchmarks;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.DoubleSummaryStatistics;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Draws each row of the saved tables with its ratio to the best peer, on a logarithmic axis. The
 * chart has its own background, so it is legible on light and dark pages.
 */
final class RatioChart {
  private static final Pattern ROW =
      Pattern.compile(
          "\\| (.+?) \\| (\\d+) \\| [^|]+ \\| (.+?): [^|]+ \\| ([\\d.]+)"
              + " \\(([\\d.]+)–([\\d.]+)\\).*");
  private static final int WIDTH = 900;
  private static final int LEFT = 500;
  private static final int RIGHT = 840;
  private static final int TOP = 56;
  private static final int STEP = 20;

  private record Bar(String peer, ThroughputRatio ratio) {}

  private final StringBuilder svg = new StringBuilder();
  private final Map<String, Bar> bars;

  /** The ends of the axis, as powers of two. */
  private final int first;

  private final int last;

  private RatioChart(Map<String, Bar> bars) {
    this.bars = bars;
    DoubleSummaryStatistics ends =
        bars.values().stream()
            .flatMap(bar -> Stream.of(bar.ratio.low(), bar.ratio.high()))
            .mapToDouble(RatioChart::power)
            .summaryStatistics();
    first = (int) Math.floor(Math.min(-1, ends.getMin()));
    last = (int) Math.ceil(Math.max(1, ends.getMax()));
  }

  static void draw(Path directory) throws IOException {
    Map<String, Bar> bars = new LinkedHashMap<>();
    for (BenchmarkSubject subject : BenchmarkSubject.values()) {
      Path table = directory.resolve(subject.word() + ".md");
      for (String line : Files.exists(table) ? Files.readAllLines(table) : List.<String>of()) {
        Matcher row = ROW.matcher(line);
        if (row.matches()) {
          ThroughputRatio ratio =
              new ThroughputRatio(number(row, 4), number(row, 5), number(row, 6));
          bars.put(
              subject.title + ": " + row.group(1) + ", " + row.group(2) + " in flight",
              new Bar(row.group(3), ratio));
        }
      }
    }
    Files.writeString(directory.resolve("ratios.svg"), new RatioChart(bars).svg());
  }

  private static double number(Matcher row, int group) {
    return Double.parseDouble(row.group(group));
  }

  /** Tables round to 0.01, so a ratio may be printed as zero. */
  private static double power(double ratio) {
    return Math.log(Math.max(0.01, ratio)) / Math.log(2);
  }

  private String svg() {
    int bottom = TOP + STEP * bars.size();
    add("<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 %d %d'", WIDTH, bottom + 10);
    add(" font-family='sans-serif' font-size='12' fill='#1f2328'>");
    add("<rect width='100%%' height='100%%' rx='6' fill='#f6f8fa'/>");
    add("<text x='12' y='22' font-weight='bold'>Throughput of Quorate relative to the best peer:");
    add(" median and range. Left of 1, Quorate is slower.</text>");
    for (int power = first; power <= last; power++) {
      double tick = Math.pow(2, power);
      String color = power == 0 ? "#1f2328" : "#d0d7de";
      String label = power < 0 ? "1/" + (1 << -power) : "" + (1 << power);
      add("<path d='M%.1f %dV%d' stroke='%s'/>", x(tick), TOP - 6, bottom, color);
      add("<text x='%.1f' y='%d' text-anchor='middle'>%s</text>", x(tick), TOP - 10, label);
    }
    int y = TOP + STEP / 2;
    for (Map.Entry<String, Bar> bar : bars.entrySet()) {
      ThroughputRatio ratio = bar.getValue().ratio;
      String color = ratio.median() < 1 ? "#bc4c00" : "#0969da";
      add("<text x='12' y='%d'>%s</text>", y + 4, bar.getKey());
      add("<text x='%d' y='%d' text-anchor='end'>%s</text>", LEFT - 10, y + 4, bar.getValue().peer);
      add(
          "<path d='M%.1f %dH%.1f' stroke='%s' stroke-width='2'/>",
          x(ratio.low()), y, x(ratio.high()), color);
      add("<circle cx='%.1f' cy='%d' r='4' fill='%s'/>", x(ratio.median()), y, color);
      add("<text x='%d' y='%d'>%.2f</text>", RIGHT + 14, y + 4, ratio.median());
      y += STEP;
    }
    return svg + "</svg>\n";
  }

  private double x(double ratio) {
    return LEFT + (power(ratio) - first) * (RIGHT - LEFT) / (last - first);
  }

  private void add(String format, Object... values) {
    svg.append(String.format(Locale.ROOT, format, values)).append('\n');
  }
}
