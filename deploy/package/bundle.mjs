/**
 * node deploy/package/bundle.mjs: joins the sources of each program with the packages that it uses into a few files,
 * in bundle/ at the same place as in dist/. Only packages with machine code stay outside. It runs after
 * embed-scripts.mjs, stamp.mjs and page.mjs. SHOAL_RELEASE_SITE has the address and key of a release as JSON, for the
 * command line.
 */
import { createHash } from 'node:crypto'
import { cpSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { basename, dirname, join, relative, resolve, sep } from 'node:path'
import { decode, encode } from '@jridgewell/sourcemap-codec'
import { build } from 'esbuild'
import { FROM_SOURCES, generatedOrSource } from './esbuild-options.mjs'

const root = resolve(import.meta.dirname, '../..')
const PROGRAMS = [
  'src/daemon/main.ts',
  'src/daemon/manager/manager-main.ts',
  'src/daemon/resolver/resolver-main.ts',
  'src/daemon/recovery/show-log-ends-main.ts',
  'src/platform/storage/log-thread.ts',
]
/** Packages that few commands need: files of their own, which the others do not have to read. */
const APART = ['age-encryption', 'protobufjs', 're2js', 'tar-stream', 'yaml']
const CLI_MAIN = 'src/cli/main.ts'
/**
 * The parts of the command line, since a start takes time for each byte that it loads. A part has the modules that
 * match, and those that they import statically, unless an earlier part has them.
 */
const CLI_PARTS = {
  main: /cli\/main\.ts/,
  lists: /commands\/((?!machine)\w+\/(list|.*tasks|dial)|container\/exec|system\/status)|client\/.*connection/,
  compose: /commands\/(compose\/(ps|exec)|\w+\/logs)\.ts/,
  up: /cli\/(up\/|build-in-cluster)/,
  rest: /./,
}
/** Every command loads the main part, which one careless static import can make several times as large. */
const MAIN_BYTES_MAX = 200_000
/** A character that `keepAscii` escapes moves the places after it, up to the end of its line. */
const LINE_LENGTH = 500
/** As long as `import`, whose place it takes, so that the source maps stay right. */
const LOAD_PART = '$part$'
const NO_HASH = '-'.repeat(16)
const COMMON = {
  ...FROM_SOURCES,
  minifySyntax: true,
  minifyWhitespace: true,
  sourcemap: true,
  sourcesContent: false,
  metafile: true,
}
/** The sources that ask for their own place. A plugin that looked at all the others would slow esbuild down. */
const WITH_PLACE = ['agent', 'manager', 'src']
  .flatMap(folder => readdirSync(join(root, folder), { recursive: true }).map(name => join(root, folder, name)))
  .filter(file => file.endsWith('.ts') && readFileSync(file, 'utf8').includes('import.meta.url'))

/**
 * A module that runs, with what CommonJS packages inside ask for. A process holds all text that it has loaded, so
 * what the program imports on demand is in files beside it. Returns the files that went into them.
 */
async function bundleProgram(program) {
  const { metafile } = await build({
    ...COMMON,
    entryPoints: [program],
    outdir: dirname(join('bundle', program)),
    format: 'esm',
    splitting: true,
    chunkNames: 'part-[hash]',
    lineLimit: LINE_LENGTH,
    legalComments: 'none',
    external: ['koffi', 'classic-level'],
    banner: {
      js:
        `import{loadPart as ${LOAD_PART}}from'./load-part.js';` +
        "import{createRequire as shoalRequire}from'node:module';const require=shoalRequire(import.meta.url);",
    },
    plugins: [
      ...COMMON.plugins,
      { name: 'places', setup: keepPlaces(dirname(join(root, 'bundle', program))) },
      { name: 'http', setup: requireHttp },
    ],
  })
  cpSync(join(import.meta.dirname, 'load-part.mjs'), join(root, 'bundle', dirname(program), 'load-part.js'))
  for (const [file, { imports }] of Object.entries(metafile.outputs)) useLoadPart(join(root, file), imports)
  for (const file of Object.keys(metafile.outputs)) (file.endsWith('.map') ? keepLines : keepAscii)(join(root, file))
  return Object.keys(metafile.inputs)
}

/** An import of node:http reads all its exports, and `WebSocket` among them loads Node's HTTP client: over 1 MiB. */
function requireHttp(context) {
  context.onResolve({ filter: /^(node:)?http$/ }, ({ kind }) =>
    kind === 'import-statement' ? { path: 'http', namespace: 'required' } : undefined,
  )
  context.onLoad({ filter: /./, namespace: 'required' }, () => ({ contents: "module.exports = require('node:http')" }))
}

/** Lets load-part.mjs import the parts that a file loads on demand. */
function useLoadPart(file, imports) {
  let left = imports.filter(({ kind, external }) => kind === 'dynamic-import' && !external).length
  if (left === 0) return
  const text = readFileSync(file, 'utf8').replace(/\bimport(?=\(\s*"\.\/part-)/g, () => {
    left--
    return LOAD_PART
  })
  if (left !== 0) throw new Error(`${file}: ${left} imports of parts were not found`)
  writeFileSync(file, text)
}

/** One place for each line of the sources, which is enough for a stack trace and a fifth of the map. */
function keepLines(file) {
  const map = JSON.parse(readFileSync(file, 'utf8'))
  const beginsLine = (place, i, all) => place[1] !== all[i - 1]?.[1] || place[2] !== all[i - 1]?.[2]
  const lines = decode(map.mappings).map(line => line.filter(beginsLine).map(place => place.slice(0, 4)))
  writeFileSync(file, JSON.stringify({ ...map, names: [], mappings: encode(lines) }))
}

/** esbuild leaves other characters in regular expressions, and one of them makes V8 hold two bytes for each. */
function keepAscii(file) {
  const escaped = letter => `\\u${letter.charCodeAt(0).toString(16).padStart(4, '0')}`
  writeFileSync(file, readFileSync(file, 'utf8').replace(/[\u0080-\uffff]/g, escaped))
}

/** Returns the files that went into the command line. */
async function bundleCli() {
  const { metafile } = await build({
    ...COMMON,
    entryPoints: [CLI_MAIN],
    external: ['koffi', ...APART],
    sourcemap: false,
    write: false,
  })
  const partOf = assignParts(metafile.inputs)
  const shared = new Set(
    [...partOf].flatMap(([file, part]) =>
      metafile.inputs[file].imports.map(({ path }) => path).filter(path => partOf.get(path) !== part),
    ),
  )
  const parts = Object.keys(CLI_PARTS).map(part => {
    const lines = [...shared]
      .filter(file => partOf.get(file) === part)
      .map((file, at) => `let m${at}; exports['${file}'] = () => m${at} ??= require('./${file}')`)
    if (part === 'main') lines.push(`require('./${CLI_MAIN}')`)
    return bundleScript(part, lines.join('\n'), [
      { name: 'apart', setup: keepApart },
      { name: 'parts', setup: useOtherParts(part, partOf) },
      { name: 'release', setup: nameReleaseSite },
    ])
  })
  const apart = APART.map(name => bundleScript(name, `module.exports = require('${name}')`, []))
  return (await Promise.all([...parts, ...apart])).flat()
}

/** The part of each of our modules. A package goes into every part that uses it. */
function assignParts(inputs) {
  const partOf = new Map()
  const add = (file, part) => {
    if (partOf.has(file) || !/^(agent|dist|manager|src)\//.test(file)) return
    partOf.set(file, part)
    for (const { path, kind } of inputs[file].imports) if (kind !== 'dynamic-import') add(path, part)
  }
  for (const [part, pattern] of Object.entries(CLI_PARTS))
    for (const file of Object.keys(inputs)) if (pattern.test(file)) add(file, part)
  return partOf
}

/** Imports a module of another part as `./PART.cjs#MODULE`, so that no module exists twice. */
const useOtherParts = (part, partOf) => context =>
  context.onResolve({ filter: /^\./ }, ({ path, resolveDir }) => {
    const file = relative(root, generatedOrSource(resolve(resolveDir, path))).replaceAll(sep, '/')
    const home = partOf.get(file) ?? part
    return home === part ? undefined : { path: `./${home}.cjs#${file}`, external: true }
  })

/** A part of the command line as a script, not a module: of those V8 keeps compiled code (deploy/bin/cli.cjs). */
async function bundleScript(name, contents, plugins) {
  const outfile = join(root, `bundle/src/cli/${name}.cjs`)
  const { metafile } = await build({
    ...COMMON,
    format: 'cjs',
    supported: { 'dynamic-import': false },
    stdin: { contents, resolveDir: root },
    outfile,
    external: ['koffi'],
    banner: { js: `/*${NO_HASH}*/(function(exports,require,module){${name in CLI_PARTS ? '"use strict";' : ''}` },
    footer: { js: '})' },
    plugins: [...plugins, ...COMMON.plugins],
  })
  keepAscii(outfile)
  // V8 knows the text that its code belongs to by the length only.
  const text = readFileSync(outfile, 'utf8')
  if (name === 'main' && text.length > MAIN_BYTES_MAX) throw new Error(`${outfile} is too large: import more on demand`)
  const hash = createHash('sha256').update(text).digest('hex')
  writeFileSync(outfile, text.replace(NO_HASH, hash.slice(0, NO_HASH.length)))
  return Object.keys(metafile.inputs)
}

function keepApart(context) {
  context.onResolve({ filter: new RegExp(`^(${APART.join('|')})$`) }, ({ path }) => ({
    path: `./${path}.cjs`,
    external: true,
  }))
}

function nameReleaseSite(context) {
  const site = process.env.SHOAL_RELEASE_SITE
  if (!site) return
  context.onLoad({ filter: /[\\/]release[\\/]release-site\.ts$/ }, () => ({
    contents: `export const RELEASE_SITE = ${JSON.stringify(JSON.parse(site))}`,
  }))
}

/** Sources find programs beside themselves; joined into another file, they still look from their own place. */
const keepPlaces = folder => context =>
  context.onLoad({ filter: new RegExp(`(${WITH_PLACE.map(file => basename(file)).join('|')})$`) }, ({ path }) => {
    const bundled = join(root, 'bundle', relative(root, path)).replace(/\.ts$/, '.js')
    const url = `new URL(${JSON.stringify(relative(folder, bundled).replaceAll(sep, '/'))},import.meta.url)`
    return { contents: readFileSync(path, 'utf8').replaceAll('import.meta.url', url), loader: 'ts' }
  })

/** The packages whose files are inside. */
function packagesOf(files) {
  const folders = new Set(files.flatMap(file => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file)?.[0] ?? []))
  return [...folders].sort().map(folder => {
    const { name, version, license } = JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8'))
    return { folder, name, version, license }
  })
}

function licenceOf({ folder, name, version, license }) {
  const texts = readdirSync(join(root, folder)).filter(file => /^licen[cs]e/i.test(file))
  return [
    `${name} ${version} (${license})\n`,
    ...texts.map(file => readFileSync(join(root, folder, file), 'utf8')),
  ].join('\n')
}

rmSync(join(root, 'bundle'), { recursive: true, force: true })
const files = await bundleCli()
for (const program of PROGRAMS) files.push(...(await bundleProgram(program)))
cpSync(join(root, 'dist/dashboard/page'), join(root, 'bundle/dashboard/page'), { recursive: true })
files.push(...JSON.parse(readFileSync(join(root, 'dist/dashboard/inputs.json'), 'utf8')))
const packages = packagesOf(files)
writeFileSync(join(root, 'bundle/LICENSES'), packages.map(licenceOf).join(`\n${'-'.repeat(80)}\n\n`))
// For the bill of materials (deploy/release/sbom.mjs).
writeFileSync(join(root, 'bundle/packages.json'), JSON.stringify(packages, ['name', 'version', 'license']))
