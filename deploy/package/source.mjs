/**
 * node deploy/package/source.mjs FOLDER: writes the package source of a bundled checkout: all of Shoal that the
 * packages for hosts are made of, without machine code. download.mjs and assemble.sh, which are part of it, do the
 * rest. Only assemble.sh needs Linux and a compiler, so `shoal machine add` can leave that step to a server.
 */
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join, resolve } from 'node:path'
import { build } from 'esbuild'
import { FROM_SOURCES } from './esbuild-options.mjs'
import { node } from './programs.mjs'

const root = resolve(import.meta.dirname, '../..')
const folder = resolve(process.argv[2])
const read = path => readFileSync(join(root, path), 'utf8')
const { packages: locked } = JSON.parse(read('package-lock.json'))

/** The libraries with machine code, which stay outside the bundles. */
const NATIVE = ['classic-level', 'koffi']
const CPUS = { amd64: 'x64', arm64: 'arm64' }
const TOOLS = ['package.json', 'LICENSE', 'CHANGELOG.md', 'deploy/package']
const MODULE = { ...FROM_SOURCES, format: 'esm' }
/** The monitor, and the code that V8 has compiled (deploy/bin/cli.cjs). */
const MACHINE_CODE = /^shoal-monitor$|\.v\d/

function copy(paths, target) {
  const filter = path => !MACHINE_CODE.test(basename(path))
  for (const path of paths) cpSync(join(root, path), join(target, path), { recursive: true, filter })
}

/** The lock file's path of the package that `require(name)` finds from another one. */
function locate(name, from) {
  const path = `${from}/node_modules/${name}`.replace(/^\//, '')
  return path in locked || from === '' ? path : locate(name, from.replace(/\/?node_modules\/(@[^/]+\/)?[^/]+$/, ''))
}

/** The native libraries for Linux on one processor, with their dependencies. */
function modulesFor(processor) {
  const paths = new Set(NATIVE.map(name => locate(name, '')))
  for (const path of paths)
    for (const name of Object.keys({ ...locked[path].dependencies, ...locked[path].optionalDependencies })) {
      const { os = ['linux'], cpu = [processor] } = locked[locate(name, path)]
      if (os.includes('linux') && cpu.includes(processor)) paths.add(locate(name, path))
    }
  return [...paths].map(path => {
    const { version, integrity } = locked[path]
    return { path, spec: `${path.split('node_modules/').at(-1)}@${version}`, integrity }
  })
}

function downloadsFor(architecture) {
  const [, spec, integrity] = new RegExp(`^${architecture} (\\S+) (\\S+)`, 'm').exec(read('deploy/package/node.txt'))
  return [{ path: 'node', spec, integrity }, ...modulesFor(CPUS[architecture])]
}

async function describe() {
  const outdir = mkdtempSync(join(tmpdir(), 'shoal-describe-'))
  process.once('exit', () => rmSync(outdir, { recursive: true }))
  const entryPoints = ['deploy/package/describe.mjs']
  await build({
    ...MODULE,
    entryPoints,
    outdir,
    outExtension: { '.js': '.mjs' },
    splitting: true,
    packages: 'external',
  })
  // The checkout may be read-only, so the program is outside and finds its packages through a link.
  symlinkSync(join(root, 'node_modules'), join(outdir, 'node_modules'), 'junction')
  node([join(outdir, 'describe.mjs'), join(folder, 'describe')])
}

const shipped = JSON.parse(read('package.json')).files.filter(path => !path.startsWith('!'))
copy(['package.json', ...shipped], join(folder, 'lib'))
copy(TOOLS, folder)
// For fill.mjs.
await build({ ...MODULE, entryPoints: ['src/base/host-needs.ts'], outdir: join(folder, 'dist/src/base') })
await describe()
const downloads = Object.fromEntries(Object.keys(CPUS).map(architecture => [architecture, downloadsFor(architecture)]))
writeFileSync(join(folder, 'downloads.json'), JSON.stringify(downloads))
