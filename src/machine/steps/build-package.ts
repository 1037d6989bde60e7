/** Builds the Debian package on a server, for a CLI that was built from a git clone and has no release to download. */
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { homedir } from 'node:os'
import { dirname, join, sep } from 'node:path'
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

/** Disk space for the compiler, the source, and two unpacked copies of the package. */
const BUILD_MIB = 1024
/** `npm run install:cli` installs the package source with the command line. A checkout has a script that writes it. */
const [INSTALLED_SOURCE, SOURCE_SCRIPT] = ['source', 'deploy/package/source.mjs']

export interface BuildRequest {
  readonly host: SshHost
  readonly facts: HostFacts
  /**
   * The host's cluster. Packages are cached per cluster, so that one built on a test server never reaches production.
   */
  readonly cluster: string | undefined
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
  { host, facts: { architecture, freeMib }, cluster }: BuildRequest,
  { root, work }: { readonly root: string; readonly work: string },
  deps: MachineDeps,
): Promise<string> {
  const source = await ensureSourceFolder(root, work, deps)
  const file = join(cacheFolder(cluster ?? host.hostname, source, deps), packageName('apt', architecture))
  if (existsSync(file)) return file
  if (freeMib < BUILD_MIB)
    throw machineProblem(
      `${host.hostname}: ${freeMib} MiB are free, and building the package needs ${BUILD_MIB}. ` +
        'Make room in /usr and /var, or name a package with --package',
    )
  const downloads = join(work, architecture)
  deps.report(host.hostname, 'package', `downloading Node.js for ${architecture} to this computer`)
  await runScript([join(source, 'deploy/package/download.mjs'), architecture, downloads], deps)
  deps.report(host.hostname, 'package', 'building it on the server, which can take a few minutes')
  const script = withArguments(PACKAGE_MANAGER + BUILD, architecture)
  const encoded = await host.run(script, { input: packFolders({ source, downloads }) })
  mkdirSync(dirname(file), { recursive: true })
  await replaceFile(file, Buffer.from(encoded, 'base64'), { sync: true })
  return file
}

async function ensureSourceFolder(root: string, work: string, deps: MachineDeps): Promise<string> {
  if (!existsSync(join(root, SOURCE_SCRIPT))) return join(root, INSTALLED_SOURCE)
  const source = join(work, 'source')
  if (!existsSync(source)) await runScript([join(root, SOURCE_SCRIPT), source], deps)
  return source
}

async function runScript(words: readonly string[], deps: MachineDeps): Promise<void> {
  const { status, stdout, stderr } = await runTool([process.execPath, ...words], deps)
  if (status !== 0) throw machineProblem(`cannot prepare the package on this computer:\n${stdout}${stderr}`)
}

/**
 * The cache directory of built packages, named by a hash of `owner` (a cluster or host) and the source files. The
 * version is not enough, because builds with the same version can differ.
 */
function cacheFolder(owner: string, source: string, { environment }: MachineDeps): string {
  const digests = listFiles(source).map(name => `${sha256Hex(readFileSync(join(source, name)))} ${name}`)
  const cache = variable(environment, 'XDG_CACHE_HOME') ?? join(homedir(), '.cache')
  return join(cache, 'shoal/packages', sha256Hex([owner, ...digests].join('\n')).slice(0, 16))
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
