/** Builds the Debian package on a server, for a CLI that was built from a git clone and has no release to download. */
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, statSync } from 'node:fs'
import { homedir } from 'node:os'
import { basename, dirname, join, sep } from 'node:path'
import { pipeline, type Readable } from 'node:stream'
import { createGzip } from 'node:zlib'
import { variable } from '../../client/environment.ts'
import { replaceFile } from '../../system/replace-file.ts'
import { sha256Hex } from '../../system/sha256.ts'
import { packTar } from '../../system/tar.ts'
import { machineProblem, type MachineDeps } from '../machine-deps.ts'
import { packageName } from '../release/release.ts'
import { runTool } from '../ssh/run-tool.ts'
import type { SshHost } from '../ssh/ssh-host.ts'
import { withArguments } from '../ssh/with-arguments.ts'
import type { HostFacts } from './host-facts.ts'
import { TEXT as BUILD } from '../scripts/build-package.sh.js'
import { TEXT as PACKAGE_MANAGER } from '../scripts/package-manager.sh.js'

/** Disk space for the compiler, the source, and the unpacked package. */
const BUILD_MIB = 1024
/** `npm run install:cli` installs the package source with the command line. A checkout has a script that writes it. */
const [INSTALLED_SOURCE, SOURCE_SCRIPT] = ['source', 'deploy/package/source.mjs']

export interface BuildRequest {
  readonly host: SshHost
  readonly facts: HostFacts
  /**
   * Packages are cached per cluster, so that one built on a test server never reaches production. Without a cluster,
   * they are cached for the host.
   */
  readonly clusterId: string | undefined
}

/** The folder that the command line is installed in, if it has what a build needs. */
export function findBuildRoot(): string | undefined {
  const [, program = ''] = process.argv
  if (!/\.c?js$/.test(program)) return undefined
  const root = join(dirname(program), program.endsWith('.cjs') ? '../..' : '../../..')
  return [INSTALLED_SOURCE, SOURCE_SCRIPT].some(path => existsSync(join(root, path))) ? root : undefined
}

/**
 * Builds the Debian package on the host, unless it is cached. The CLI's computer downloads what the package needs from
 * npm, so the host needs only its own apt repositories.
 * @param folders `root` is the result of `findBuildRoot`, and `work` is for temporary files
 * @returns the package's file in the user's cache
 * @throws ShoalError `machine-problems`, `ssh-command-failed`
 */
export async function buildPackage(
  { host, facts: { architecture, freeMib, bootId }, clusterId }: BuildRequest,
  { root, work }: { readonly root: string; readonly work: string },
  deps: MachineDeps,
): Promise<string> {
  const source = await ensureSourceFolder(root, work, deps)
  const file = join(cacheFolder(source, deps), shortHash(clusterId ?? bootId), packageName('apt', architecture))
  if (existsSync(file)) return file
  if (freeMib < BUILD_MIB)
    throw machineProblem(
      `${host.hostname}: ${freeMib} MiB are free, and building the package needs ${BUILD_MIB}. ` +
        'Make room in /usr and /var, or name a package with --package',
    )
  const downloads = join(work, architecture)
  const report = (text: string): void => deps.report(host.hostname, 'package', text)
  report(`downloading Node.js for ${architecture} to this computer`)
  await runScript([join(source, 'deploy/package/download.mjs'), architecture, downloads], deps)
  report('uploading the sources')
  const script = withArguments(PACKAGE_MANAGER + BUILD, architecture)
  const output = await host.run(script, { input: packFolders({ source, downloads }), onStdout: forEachLine(report) })
  const encoded = output.slice(output.lastIndexOf('\n') + 1)
  mkdirSync(dirname(file), { recursive: true })
  await replaceFile(file, Buffer.from(encoded, 'base64'), { sync: true })
  return file
}

/** Moves a cached package to the cache of the cluster that its host has founded. */
export function moveToCluster(file: string, clusterId: string): void {
  const folder = join(file, '../..', shortHash(clusterId))
  mkdirSync(folder, { recursive: true })
  renameSync(file, join(folder, basename(file)))
}

/** Calls `onLine` for each line that has ended. The package is the last line, and has no line break. */
function forEachLine(onLine: (line: string) => void): (chunk: Buffer) => void {
  let rest = ''
  return chunk => {
    const [first = '', ...others] = chunk.toString().split('\n')
    const lines = [rest + first, ...others]
    rest = lines.pop() ?? ''
    for (const line of lines) onLine(line)
  }
}

async function ensureSourceFolder(root: string, work: string, deps: MachineDeps): Promise<string> {
  if (!existsSync(join(root, SOURCE_SCRIPT))) return join(root, INSTALLED_SOURCE)
  const source = join(work, 'source')
  if (existsSync(source)) return source
  await runScript([join(root, 'deploy/setup/build.mjs')], deps)
  await runScript([join(root, SOURCE_SCRIPT), source], deps)
  return source
}

async function runScript(words: readonly string[], deps: MachineDeps): Promise<void> {
  const { status, stdout, stderr } = await runTool([process.execPath, ...words], deps)
  if (status !== 0) throw machineProblem(`cannot prepare the package on this computer:\n${stdout}${stderr}`)
}

/** The cache of the packages built from this source. The version is not enough, since builds of one version differ. */
function cacheFolder(source: string, { environment }: MachineDeps): string {
  const digests = listFiles(source).map(name => `${sha256Hex(readFileSync(join(source, name)))} ${name}`)
  const cache = variable(environment, 'XDG_CACHE_HOME') ?? join(homedir(), '.cache')
  return join(cache, 'shoal/packages', shortHash(digests.join('\n')))
}

function shortHash(text: string): string {
  return sha256Hex(text).slice(0, 16)
}

/** A gzipped archive with each folder under its name. */
function packFolders(folders: Readonly<Record<string, string>>): Readable {
  const archive = packTar(async tar => {
    for (const [top, folder] of Object.entries(folders))
      for (const name of listFiles(folder)) await tar.add({ name: `${top}/${name}` }, readFileSync(join(folder, name)))
  })
  // An error reaches the reader through the returned stream.
  return pipeline(archive, createGzip({ level: 1 }), () => undefined)
}

function listFiles(folder: string): readonly string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter(name => statSync(join(folder, name)).isFile())
    .map(name => name.replaceAll(sep, '/'))
    .sort()
}
