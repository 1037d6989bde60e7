import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import { dirname, join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { tarOf, type TarMember } from '../../../../support/tar-of.ts'
import { SALT, type Build, type Entry } from './build.ts'

const EPOCH_SECONDS = 1_600_000_000

export function modeOf({ type, mode }: Entry): number {
  return mode ?? { directory: 0o755, symlink: 0o777, file: 0o644, link: 0o644, fifo: 0o644 }[type]
}

async function contentsOf({ path, text = '', members }: Entry, salt: string): Promise<Buffer> {
  if (members === undefined) return Buffer.from(text.replaceAll(SALT, salt))
  const archive = await tarOf(await Promise.all(members.map(async member => memberOf(member, salt))))
  return path.endsWith('gz') ? gzipSync(archive) : archive
}

export async function memberOf(entry: Entry, salt: string): Promise<TarMember> {
  const { path, type, text = '', owner: [uid, gid] = [0, 0], attributes } = entry
  const records = Object.entries(attributes ?? {}).map(([name, value]) => [`SCHILY.xattr.${name}`, value])
  const header = {
    name: path,
    type,
    mode: modeOf(entry),
    uid,
    gid,
    mtime: new Date(EPOCH_SECONDS * 1000),
    ...(type === 'symlink' || type === 'link' ? { linkname: text } : {}),
    ...(attributes === undefined ? {} : { pax: Object.fromEntries(records) as unknown }),
  }
  return type === 'file' ? [header, await contentsOf(entry, salt)] : [header]
}

async function writeEntry(folder: string, entry: Entry, salt: string): Promise<void> {
  const path = join(folder, entry.path)
  const { type, text = '', owner, revision = 0 } = entry
  fs.mkdirSync(type === 'directory' ? path : dirname(path), { recursive: true })
  if (type === 'link') return fs.linkSync(join(folder, text), path)
  if (type === 'symlink') fs.symlinkSync(text, path)
  if (type === 'fifo') execFileSync('mkfifo', [path])
  if (type === 'file') fs.writeFileSync(path, await contentsOf(entry, salt))
  if (owner !== undefined) fs.lchownSync(path, ...owner)
  if (type !== 'symlink') fs.chmodSync(path, modeOf(entry))
  fs.lutimesSync(path, EPOCH_SECONDS, EPOCH_SECONDS + revision)
}

function writeAttributes(folder: string, files: readonly Entry[]): void {
  const sections = files.flatMap(({ path, attributes = {} }) =>
    Object.entries(attributes).map(
      ([name, value]) =>
        `# file: ${path.replaceAll('\\', '\\134')}\n${name}=0x${Buffer.from(value).toString('hex')}\n\n`,
    ),
  )
  if (sections.length > 0) execFileSync('setfattr', ['--restore=-'], { cwd: folder, input: sections.join('') })
}

/** Where the Dockerfile lies, from the folder of the context. */
export function dockerfilePath({ flags }: Pick<Build, 'flags'>): string {
  return flags.find(flag => flag.startsWith('--file='))?.slice('--file='.length) ?? 'Dockerfile'
}

/**
 * Replaces what is in `folder` by the inputs of a build.
 * @param revision of the Dockerfile
 */
export async function writeBuild(folder: string, build: Build, salt: string, revision: number): Promise<void> {
  fs.rmSync(folder, { recursive: true, force: true })
  for (const name of ['context', 'named']) fs.mkdirSync(join(folder, name), { recursive: true })
  const path = join('context', dockerfilePath(build))
  const link = build.files.find(entry => entry.path === path)
  const dockerfile: Entry = {
    path: link === undefined ? path : join(dirname(path), link.text ?? ''),
    type: 'file',
    text: `${build.dockerfile.join('\n')}\n`,
    revision,
  }
  const hardLinks = build.files.filter(({ type }) => type === 'link')
  const others = build.files.filter(({ type }) => type !== 'link')
  for (const entry of [...others, ...hardLinks, dockerfile]) await writeEntry(folder, entry, salt)
  fs.writeFileSync(join(folder, 'secret'), 'a secret')
  writeAttributes(folder, others)
}
