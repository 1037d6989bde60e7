/** What the names of files and folders say about assets: whether a name has a hash, and at which URL a folder is. */

const SCRIPT_OR_STYLE = /\.(?:m?js|css)$/
/** No HTML and no source maps: a page does not load them, and they may have been removed on purpose. */
const ASSET = /\.(?:m?js|css|wasm|json|woff2?|ttf|otf|eot|svg|png|jpe?g|gif|webp|avif|ico)$/i
const FONT = /\.(?:woff2?|ttf|otf|eot)$/i
/** webpack, Django, Sprockets and Propshaft. Digits alone may be a date, unless they have Django's form. */
const HEX_HASH = /(?:^|[.~_-])(?:(?=\d*[a-f])(?=[a-f]*\d)[\da-f]{8,}[.~_-]|(?<=\.)[\da-f]{12}\.)/
/** Applications name their users' files so. */
const UUID = /[\da-f]{8}(?:-[\da-f]{4}){3}-/
/** Vite, Rollup and esbuild: eight letters of Base64 or Base32 before the extension. */
const SHORT_HASH = /(?:^|[.-])([\w-]{8})\.\w+$/
/** As in `settings`, `html5shiv`, `myWidget` or `v20240101`. */
const WORDS = /^[A-Z]?[a-z]*\d*(?:[A-Z_-]?[a-z]{3,}|[_-][a-z]{2,}|[_-]\d+)*\d*$/
/** Next.js, SvelteKit, Nuxt and Astro put only files of one build there, whatever their names. */
const BUILD_FOLDER = /\/(?:[._]next\/static|_app\/immutable|_nuxt|_astro)(?:\/|$)/

/** Folders that web servers and frameworks serve as `/`, the likeliest first. */
const WEB_ROOTS = ['public', 'html', 'htdocs', 'wwwroot', 'client', 'browser', 'dist', 'build', 'out', 'www']
/** Django's STATIC_ROOT, which is served as `/static`. */
const STATIC_ROOT = /static/

/** A folder of a container, and the path at which its task serves it; '' for `/`. */
export interface WebRoot {
  readonly folder: string
  readonly url: string
}

export function isAsset(name: string): boolean {
  return ASSET.test(name)
}

export function isScriptOrStyle(name: string): boolean {
  return SCRIPT_OR_STYLE.test(name)
}

/** Those of a folder's files whose names change with their content. */
export function hashedNames(folder: string, names: readonly string[]): readonly string[] {
  const assets = names.filter(isAsset)
  if (BUILD_FOLDER.test(folder)) return assets
  const isRandom = (name: string): boolean => !HEX_HASH.test(name) && !WORDS.test(SHORT_HASH.exec(name)?.[1] ?? '')
  const isBundle = assets.some(name => isScriptOrStyle(name) && isRandom(name))
  return assets.filter(name => {
    if (HEX_HASH.test(name)) return !UUID.test(name)
    // A random hash sometimes reads as a word. It is recognised by its neighbours.
    if (isBundle) return isRandom(name) || /.-(?!\d{8})[\w-]{8}\.\w+$/.test(name)
    // Elsewhere such a name may be `passport-AB123456.jpg`. Angular has its images in `media`.
    return isRandom(name) && (FONT.test(name) || /\/(?:browser|html)\/media$/.test(folder))
  })
}

/**
 * The ways in which a task may serve a folder, the likeliest first.
 * @param basePath the path of the task's route, below which it may serve everything
 */
export function guessWebRoots(folder: string, basePath: string): readonly WebRoot[] {
  const parts = folder.split('/').filter(part => part !== '')
  const outward = parts.map((name, at) => ({ name, folder: `/${parts.slice(0, at + 1).join('/')}` })).reverse()
  const named = (matches: (name: string) => boolean, url: string): readonly WebRoot[] =>
    outward.filter(({ name }) => matches(name)).map(each => ({ folder: each.folder, url }))
  const roots = [
    ...named(name => name === '.next', '/_next'),
    ...WEB_ROOTS.flatMap(root => named(name => name === root, '')),
    ...named(name => STATIC_ROOT.test(name), '/static'),
    ...named(() => true, '').slice(1),
    { folder: '', url: '' },
    { folder, url: '' },
  ]
  const bases = [...new Set([basePath.replace(/\/+$/, ''), ''])]
  return roots.flatMap(root => bases.map(base => ({ ...root, url: base + root.url })))
}

/** The path of a folder's URL; undefined if the folder is outside the root. */
export function urlOf(folder: string, root: WebRoot): string | undefined {
  return `${folder}/`.startsWith(`${root.folder}/`) ? root.url + folder.slice(root.folder.length) : undefined
}
