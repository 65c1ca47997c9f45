import type { Config } from "@docusaurus/types";
import { linkFiles, linkTypes } from "./links";

const home = new URL(process.env.HOME_PAGE ?? "http://localhost:3000/");

export default {
  title: "Quorate",
  url: home.origin,
  baseUrl: home.pathname,
  onBrokenLinks: "throw",
  onBrokenAnchors: "throw",
  future: { v4: { removeLegacyPostBuildHeadAttribute: true }, faster: true },
  markdown: {
    format: "md",
    mermaid: true,
    hooks: { onBrokenMarkdownLinks: "throw", onBrokenMarkdownImages: "throw" },
  },
  presets: [
    [
      "classic",
      {
        blog: false,
        pages: false,
        docs: {
          routeBasePath: "/",
          sidebarPath: "./sidebars.ts",
          beforeDefaultRemarkPlugins: [linkFiles, linkTypes],
        },
      },
    ],
  ],
  themes: [
    "@docusaurus/theme-mermaid",
    ["@easyops-cn/docusaurus-search-local", { docsRouteBasePath: "/", indexBlog: false }],
  ],
  themeConfig: {
    prism: { additionalLanguages: ["java", "bash", "properties"] },
    navbar: {
      title: "Quorate",
      items: [
        { type: "docSidebar", sidebarId: "guide", label: "Guide" },
        { type: "docSidebar", sidebarId: "internals", label: "Internals" },
        { href: "pathname:///api/index.html", label: "Javadoc" },
      ],
    },
  },
} satisfies Config;
