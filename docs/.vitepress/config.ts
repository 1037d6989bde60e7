/** The manual's site. Its pages are the repository's Markdown files, which are written to be read on a forge too. */
import { readFileSync } from 'node:fs'
import { posix } from 'node:path'
import { fileURLToPath } from 'node:url'
import { type DefaultTheme, defineConfig, type MarkdownRenderer } from 'vitepress'
import { SEARCH, searchDialogRoles } from './search.ts'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))

/** The path of a repository's file on the site. */
const sitePath = (file: string): string => file.replace(/^docs\//, '').replace(/README\.md$/, 'index.md')

/** The table of contents of docs/index.md. */
function sidebar(): DefaultTheme.SidebarItem[] {
  const [, contents = ''] = readFileSync(`${ROOT}docs/index.md`, 'utf8').split('## Contents')
  const parts = contents
    .split('\n### ')
    .slice(1)
    .map(part => ({
      text: part.slice(0, part.indexOf('\n')),
      items: [...part.matchAll(/\[([^\]]+)\]\((.+?)\)/g)].map(([, text, file = '']) => ({
        text,
        link: `/${sitePath(posix.join('docs', file))}`,
      })),
    }))
  return [{ text: 'What is Shoal?', link: '/' }, ...parts]
}

/** Points relative links at the site's pages. The site has no source files, so a link to one becomes plain text. */
function resolveLinks(markdown: MarkdownRenderer): void {
  markdown.core.ruler.push('resolve-links', ({ tokens, env }) => {
    const { path = ROOT, realPath = path } = env as { path?: string; realPath?: string }
    const inline = tokens.flatMap(({ children }) => children ?? [])
    for (const [at, token] of inline.entries()) {
      const [, file, anchor] = /^([^:#]+)(#.*|)$/.exec(token.attrGet('href') ?? '') ?? []
      if (file === undefined) continue
      if (file.endsWith('.md'))
        token.attrSet('href', `/${sitePath(posix.relative(ROOT, posix.join(realPath, '..', file)))}${anchor}`)
      else
        for (const tag of [token, inline.slice(at).find(({ type }) => type === 'link_close') ?? token])
          tag.type = 'text'
    }
  })
}

/** Vue would evaluate the double braces of Go templates. */
function keepCodeLiteral({ renderer, utils }: MarkdownRenderer): void {
  renderer.rules.code_inline = (tokens, at) => `<code v-pre>${utils.escapeHtml(tokens[at]?.content ?? '')}</code>`
}

/** As on GitHub, so that one link works in both places. */
const slugify = (heading: string): string =>
  heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}\s_-]/gu, '')
    .replace(/\s/g, '-')

export default defineConfig({
  title: 'Shoal',
  description: 'Run containers on one host or many, with the docker command and Compose files',
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  srcDir: '..',
  srcExclude: ['README.md', '{bundle,test}/**', 'deploy/!(examples)/**'],
  rewrites: sitePath,
  outDir: '../dist/site',
  cacheDir: '../dist/site-cache',
  // Pages enter the search index in a fixed order, so that a release is reproducible.
  buildConcurrency: 1,
  markdown: {
    anchor: { slugify },
    attrs: { disable: true },
    theme: { light: 'github-light-high-contrast', dark: 'github-dark-high-contrast' },
    // With a time limit, the colours would depend on the machine's load.
    codeTransformers: [{ preprocess: (_code, options) => void (options.tokenizeTimeLimit = 0) }],
    config: markdown => void markdown.use(resolveLinks).use(keepCodeLiteral),
  },
  themeConfig: { sidebar: sidebar(), search: { provider: 'local', options: SEARCH } },
  vite: { plugins: [searchDialogRoles()], build: { chunkSizeWarningLimit: 2000 } },
})
