import { lstat, readdir } from 'node:fs/promises'
import { ConfinedRoot } from '../../../../../agent/engine/files/confined-root.ts'
import type { ContainerInspectResponse } from '../../../../api/engine/engine-json.ts'
import type { AssetFolder } from '../../../../api/swarm/http/own-assets.ts'
import { hashedNames, isAsset, type WebRoot } from './asset-names.ts'

/** The search goes by depth, so a large image loses only its deepest folders. */
const SEARCHED_FOLDERS_MAX = 3_000
/** More than a version may have, since some of them will be private. */
const FOUND_FILES_MAX = 20_000
const SYSTEM_FOLDER = new RegExp(
  '^/(?:proc|sys|dev|run|boot|etc|var/(?:lib|log)|(?:usr/(?:local/)?)?(?:s?bin|lib\\w*|include|bundle|go)|' +
    'usr/(?:local/)?share/(?:doc|man|locale|i18n|zoneinfo|perl\\w*|terminfo|ca-certificates))$',
)
/** Dependencies, caches, users' files, and what bundlers build for the server. */
const PRIVATE_FOLDER = new RegExp(
  '/(?:node_modules|site-packages|__pycache__|\\.(?:git|npm|venv|bundle)|\\.?cache|tmp|uploads?|storage|' +
    '(?:\\.next|\\.?output|build|dist)/server)$',
)

/** A folder of a container with files that may be assets. */
export interface FoundFolder {
  readonly path: string
  readonly files: readonly { readonly name: string; readonly bytes: number }[]
  /** Where the label says that it is served. */
  readonly root?: WebRoot | undefined
}

interface Place {
  readonly path: string
  readonly root?: WebRoot | undefined
}

/**
 * Lists the assets of a running container: all in the named folders, or else those with a hash in their names. The
 * search leaves out volumes and host paths, whose files belong to no version.
 */
export async function findAssets(
  { State, Mounts }: ContainerInspectResponse,
  named: readonly AssetFolder[],
  signal: AbortSignal,
): Promise<readonly FoundFolder[]> {
  await using tree = await ConfinedRoot.open(`/proc/${State?.Pid ?? 0}/root`, { writable: false })
  const mounted = new Set((Mounts ?? []).flatMap(({ Type, Destination }) => (Type === 'image' ? [] : Destination)))
  const isSearch = named.length === 0
  const places: Place[] = isSearch ? [{ path: '' }] : named.map(placeOf)
  const found: FoundFolder[] = []
  let room = FOUND_FILES_MAX
  for (const [at, { path, root }] of places.entries()) {
    signal.throwIfAborted()
    if (at >= SEARCHED_FOLDERS_MAX || room === 0) break
    const listed = await listFolder(tree, path, names =>
      (isSearch ? hashedNames(path, names) : names.filter(isAsset)).slice(0, room),
    )
    room -= listed.files.length
    if (listed.files.length > 0) found.push({ path, files: listed.files, root })
    for (const inner of listed.folders.map(name => `${path}/${name}`))
      if (!mounted.has(inner) && !(isSearch && isSkipped(inner))) places.push({ path: inner, root })
  }
  return found
}

function placeOf({ path: text, url }: AssetFolder): Place {
  const path = text.replace(/\/+$/, '')
  return { path, root: url === undefined ? undefined : { folder: path, url } }
}

function isSkipped(folder: string): boolean {
  return SYSTEM_FOLDER.test(folder) || PRIVATE_FOLDER.test(folder)
}

/** A folder that is missing, or vanishes meanwhile, is empty. */
async function listFolder(
  tree: ConfinedRoot,
  path: string,
  choose: (names: readonly string[]) => readonly string[],
): Promise<Pick<FoundFolder, 'files'> & { readonly folders: readonly string[] }> {
  try {
    await using folder = await tree.find(`${path}/`, { follow: true })
    const entries = await readdir(folder.path, { withFileTypes: true })
    const names = entries.flatMap(entry => (entry.isFile() ? entry.name : [])).sort()
    const files = []
    for (const name of choose(names)) files.push({ name, bytes: (await lstat(`${folder.path}/${name}`)).size })
    // Composer and Bundler keep dependencies there. Below a web root, the same name holds assets.
    const isProject = names.includes('composer.json') || names.includes('Gemfile')
    const folders = entries.flatMap(entry => (entry.isDirectory() ? entry.name : []))
    return { files, folders: folders.filter(name => !(isProject && name === 'vendor')).sort() }
  } catch (error) {
    if (!['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error
    return { files: [], folders: [] }
  }
}
