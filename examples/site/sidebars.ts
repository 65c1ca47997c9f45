// The navigation has one section for each folder of the manual. Its pages have the order of the manual's index.
import { globSync, readFileSync } from "node:fs";

// The numbered paths for first readers have an order of their own.
const index = readFileSync("docs/README.md", "utf8").replaceAll(/^(\d+\.| {2}) .*/gm, "");

function position(page: string): number {
  const found = index.indexOf(`](${page})`);
  if (found < 0) {
    throw new Error(`examples/manual/README.md must link to ${page}`);
  }
  return found;
}

function section(label: string, ...patterns: string[]): { type: "category"; label: string; items: string[] } {
  const pages = globSync(patterns, { cwd: "docs" }).toSorted((a, b) => position(a) - position(b));
  return { type: "category", label, items: pages.map((page) => page.replace(/\.md$/, "")) };
}

export default {
  guide: [
    "README",
    "overview",
    section("Start", "start/*.md"),
    section("Build", "build/*.md"),
    section("Integrations", "integrations/*.md"),
    section("Operate", "operate/*.md"),
    section("Guarantees and security", "guarantees.md", "security/*.md"),
    section("Reference", "reference/*.md"),
    "changelog",
  ],
  internals: [section("Design", "understand/*.md", "understand/design/*.md"), section("Benchmarks", "understand/benchmarks/*.md")],
};
