// The pages link to each other by their paths in the repository. These plugins turn that into links of the site.
import type { Root } from "mdast";
import { existsSync, globSync } from "node:fs";
import path from "node:path";
import { SKIP, visit } from "unist-util-visit";

const MANUAL = "examples/manual/";

/** The pages that the site takes from outside the manual, by their paths in the repository. */
const ADDED = new Map([
  ["README.md", "overview.md"],
  [".github/CHANGELOG.md", "changelog.md"],
]);

function inRepository(page: string): string {
  return [...ADDED].find(([, name]) => name === page)?.[0] ?? MANUAL + page;
}

function inSite(file: string): string | undefined {
  return file.startsWith(MANUAL) ? file.slice(MANUAL.length) : ADDED.get(file);
}

/** Sends a link to a file that is no page to the repository, if its address is known. */
export function linkFiles(): (tree: Root, source: { path: string }) => void {
  return (tree, source) => {
    const page = path.relative("docs", source.path);
    visit(tree, (node, index, parent) => {
      if ((node.type !== "link" && node.type !== "image") || /^([a-z]+:|#)/.test(node.url)) {
        return undefined;
      }
      const [target, anchor = ""] = node.url.split(/(?=#)/);
      const file = path.join(path.dirname(inRepository(page)), target);
      if (!existsSync(path.join(process.env.QUORATE_ROOT ?? "", file))) {
        throw new Error(`${inRepository(page)} links to ${file}, which does not exist`);
      }
      const staged = inSite(file);
      if (staged) {
        node.url = `./${path.relative(path.dirname(page), staged)}${anchor}`;
      } else if (process.env.REPOSITORY) {
        node.url = `${process.env.REPOSITORY}/${file}${anchor}`;
      } else if (node.type === "link" && parent && index !== undefined) {
        parent.children.splice(index, 1, ...node.children);
        return index;
      }
      return undefined;
    });
  };
}

/** Links the first mention of a type on each page to its Javadoc, unless several types have that name. */
export function linkTypes(): (tree: Root) => void {
  const files = globSync("api/*/io/**/[A-Z]*.html", { cwd: "static" }).filter((file) => !file.includes("class-use"));
  const types = Map.groupBy(files, (file) => path.basename(file, ".html"));
  return (tree) => {
    const linked = new Set<string>();
    visit(tree, (node, index, parent) => {
      if (node.type === "link" || node.type === "heading") {
        return SKIP;
      }
      if (node.type === "inlineCode" && parent && index !== undefined && !linked.has(node.value)) {
        const found = types.get(node.value);
        if (found?.length === 1) {
          linked.add(node.value);
          parent.children[index] = { type: "link", url: `pathname:///${found[0]}`, children: [node] };
        }
      }
      return undefined;
    });
  };
}
